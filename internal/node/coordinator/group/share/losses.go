package share

import (
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/sharestate"
)

// After a loss, the ledger and the share coordinator may disagree on which partitions have state. Surviving state always stays,
// because share.auto.offset.reset could skip records that the group has not had.

// restoreState gives state to the initialized partitions that have lost theirs. Where they stood is unknown, so they begin at the
// log start.
func (s *Step) restoreState() {
	losses := s.Image.SumLosses(sharestate.Topic)
	if losses == s.Soft.restoredLosses || s.Soft.change != nil || s.Now.Before(s.Soft.retryAt) {
		return
	}
	c := &Change{losses: losses}
	for topic, ps := range s.Group.ledger.initialized.sorted() {
		for _, p := range ps {
			c.Initialize = append(c.Initialize, s.initAt(topic, p, 0))
		}
	}
	s.begin(c, s.Group.ledger)
}

// SparesState reports whether Initialize applies only to the partitions for which Replaces holds. groupLost says that the
// group's own log has had a loss. An operator's change replaces any state.
func (c *Change) SparesState(groupLost bool) bool { return c.losses > 0 || groupLost && !c.exclusive }

// Replaces reports whether to initialize a partition of which the share coordinator has returned a summary.
func Replaces(in sharestate.Init, stored sharestate.Result) bool {
	if stored.Err != nil || stored.StartOffset != sharestate.Unset {
		return false
	}
	// The unused state of an earlier attempt gets the higher epoch, which fences that attempt's late requests.
	return stored.StateEpoch == 0 || in.StartOffset == sharestate.Unset && stored.StateEpoch < in.StateEpoch
}

// adoptState raises the group epoch to that of the state that was spared, which would otherwise fence later changes.
func (s *Step) adoptState(c *Change) {
	if c.Failure() == nil {
		s.Soft.restoredLosses = max(s.Soft.restoredLosses, c.losses)
	}
	for _, r := range c.Results {
		if r.StateEpoch > s.Group.Epoch {
			s.write(KindGroup, "", &records.ShareGroupMetadataValue{Epoch: r.StateEpoch, MetadataHash: s.Group.metadataHash})
		}
	}
}
