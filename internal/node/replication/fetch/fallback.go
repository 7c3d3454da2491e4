package fetch

import (
	"maps"
	"slices"

	"weir/internal/node/metadata/image"
)

// New connections can fail while established ones work, as when DNS is down or a certificate has expired. The
// partitions of a fetcher that cannot connect then fall back to a connected fetcher of the same leader. Their own
// fetcher remains their target and keeps dialing, so that they return to it (handoff.go).

// linkState is what a fetcher knows about its connection.
type linkState uint8

const (
	linkUnknown linkState = iota // it has not dialed yet, or a request has failed since
	linkUp
	linkDown // its last dial has failed
)

func (f *fetcher) getLink() linkState {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.link
}

func (f *fetcher) setLink(state linkState) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.link = state
}

// findFallbackLocked returns a connected fetcher that can replace one that cannot connect, or nil.
func (f *Fetchers) findFallbackLocked(failed *fetcher) *fetcher {
	if failed.getLink() != linkDown || failed.retired.Load() {
		return nil
	}
	var best *fetcher
	for key, x := range f.set {
		isUsable := key.leader == failed.key.leader && key.dir == failed.key.dir && x.getLink() == linkUp
		if isUsable && (best == nil || x.name < best.name) { // the map's order must not matter
			best = x
		}
	}
	return best
}

// fallBack gives away all partitions after a failed dial. Since nothing copies them, they wait for no handoff.
func (f *fetcher) fallBack() {
	f.all.mu.Lock()
	defer f.all.mu.Unlock()
	to := f.all.findFallbackLocked(f)
	if to == nil || f.hasChanges() {
		return
	}
	for _, k := range slices.SortedFunc(maps.Keys(f.parts), image.PartitionID.Compare) {
		if x := f.all.following[k]; x != nil && x.fetcher == f {
			f.giveLocked(k, x, to)
			f.all.placeLocked(k, x)
		}
	}
}
