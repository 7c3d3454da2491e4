package replication

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/wake"
	"weir/internal/metadata/image"
)

// A handoff moves a partition between two fetchers of one leader, while writes may be waiting for it.
//
// The leader may hold the target's fetch for replica.fetch.wait.max.ms, and no partition can be added to that fetch.
// So the old fetcher goes on copying until the target has switched to short waits. It then hands the partition off
// between two of its own fetches, so that the partition is never in two at once.

const (
	// handOffWait is how long the leader may hold the fetch of a target.
	handOffWait = 10 * time.Millisecond
	// handOffRetry is how often a fetcher that has nothing to fetch looks whether its targets are ready.
	handOffRetry = 100 * time.Millisecond
)

// placeLocked begins the handoff of a partition that is on the wrong fetcher, or cancels one that is no longer needed.
func (f *fetchers) placeLocked(k image.PartitionID, x *following) {
	key := f.keyLocked(k, x.fetcher.key.leader, x.behind)
	if f.closed || key == x.fetcher.key || x.fetcher.retired.Load() {
		x.setTargetLocked(nil)
		return
	}
	x.setTargetLocked(f.fetcherLocked(key))
}

// setTargetLocked records a handoff with both fetchers. Nil ends it.
func (x *following) setTargetLocked(target *fetcher) {
	if target == x.target {
		return
	}
	from, k := x.fetcher, replicaKey(x.replica)
	if x.target != nil {
		delete(from.outgoing, k)
		x.target.incoming.Add(-1)
		wake.Signal(x.target.wake) // it may have nothing left to do
	}
	if target != nil {
		from.outgoing[k] = x
		target.incoming.Add(1)
	}
	x.target = target
	from.hasOutgoing.Store(len(from.outgoing) > 0)
	wake.Signal(from.wake)
}

// limitWait shortens the next fetch, which may be nil, if partitions are about to arrive.
func (f *fetcher) limitWait(req *kmsg.FetchRequest) {
	f.mu.Lock()
	defer f.mu.Unlock()
	expectsMore := f.incoming.Load() > 0 || f.ready
	if req != nil && expectsMore {
		req.MaxWaitMillis = min(req.MaxWaitMillis, int32(handOffWait.Milliseconds()))
	}
	mayBeHeld := req != nil && !expectsMore
	retries := f.failing.Load() && len(f.parts) > 0
	f.occupied = mayBeHeld || retries
}

func (f *fetcher) isOccupied() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.occupied
}

func (f *fetcher) hasChanges() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.changes) > 0
}

// handOff gives away the partitions whose targets are ready. The fetcher calls it between two fetches.
func (f *fetcher) handOff() {
	if !f.hasOutgoing.Load() {
		return
	}
	f.all.mu.Lock()
	defer f.all.mu.Unlock()
	if f.hasChanges() { // one of them could add a partition again
		return
	}
	for _, k := range slices.SortedFunc(maps.Keys(f.outgoing), image.PartitionID.Compare) {
		x := f.outgoing[k]
		f.all.placeLocked(k, x) // the target may have been retired
		target := x.target
		if target == nil || target.isOccupied() {
			continue
		}
		previous := f.parts[k]
		f.remove(k)
		target.change(change{key: k, replica: x.replica, epoch: x.epoch, previous: previous})
		target.apply() // while it is still the target, or it could begin a long wait
		x.setTargetLocked(nil)
		x.fetcher = target
		x.refused = false
	}
}
