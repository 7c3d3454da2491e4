package kraft

import "slices"

// search is the state of a joining controller whose disk names it as the only voter. It has no witness to ask, but may
// have been one of several voters before. So it fetches from the bootstrap servers, and stays out of elections.
type search struct {
	unaskedSeeds int
}

func (c *Core) beginSearch(seeds int) {
	if seeds > 0 && c.version > 0 && c.set.IsOnly(c.self) {
		c.joining.search = &search{unaskedSeeds: seeds}
	}
}

func (c *Core) isSearching() bool { return c.joining != nil && c.joining.search != nil }

// noteSeedAsked counts a fetch that has ended, with or without a response.
func (c *Core) noteSeedAsked() {
	if c.isSearching() {
		c.joining.search.unaskedSeeds--
	}
}

// mayFoundCluster reports whether the search has no evidence of another leader. A later epoch is evidence, and so are
// records, because a sole voter stores its QuorumState before it writes any. A snapshot is none: tools write them too.
func (c *Core) mayFoundCluster() bool {
	return c.isSearching() && c.log.End == c.log.Start.Offset && c.state.Epoch == c.log.lastEpoch()
}

// finishSearch lets this node lead if it has asked every bootstrap server in vain.
func (c *Core) finishSearch() {
	if c.mayFoundCluster() && c.joining.search.unaskedSeeds <= 0 {
		c.joining.search = nil
		c.electionAt = c.now
	}
}

// abandonOwnCluster ends the search at a leader. The voters of 0-0.checkpoint are then void.
func (c *Core) abandonOwnCluster() {
	if !c.isSearching() {
		return
	}
	c.joining.search, c.joining.wasAlone = nil, true
	c.members.Log = slices.DeleteFunc(c.members.Log, func(record Control) bool { return record.Offset < 0 })
	c.refreshMembers()
}
