package fetch

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/invariant"
	"weir/internal/common/base/wake"
	"weir/internal/node/metadata/image"
)

// A handoff moves a partition between two fetchers of one leader, while writes may be waiting for it.
//
// The leader may hold the target's fetch for replica.fetch.wait.max.ms, and no partition can be added to that fetch.
// So the old fetcher goes on copying until the target is connected and has switched to short waits. It then hands the
// partition off between two of its own fetches, so that the partition is never in two at once.

const (
	// handOffWait is how long the leader may hold the fetch of a target.
	handOffWait = 10 * time.Millisecond
	// handOffRetry is how often a fetcher that has nothing to fetch looks whether its targets are ready.
	handOffRetry = 100 * time.Millisecond
)

// placeLocked begins the handoff of a partition that is on the wrong fetcher, or cancels one that is no longer needed.
func (f *Fetchers) placeLocked(k image.PartitionID, x *following) {
	key := f.keyLocked(k, x.fetcher.key.leader, f.chooseLane(x))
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

// dialAsTarget connects a fetcher that has no partition yet. It returns when to try again.
func (f *fetcher) dialAsTarget(ctx context.Context) (atMs int64) {
	if f.getLink() == linkUp {
		return math.MaxInt64
	}
	if !f.core.Paused(f.nowMs()) {
		f.dial(ctx)
	}
	if f.getLink() == linkUp {
		f.all.wakeSources(f.key.leader)
	}
	return f.nowMs() + handOffRetry.Milliseconds()
}

// wakeSources makes the fetchers of a leader look whether their targets are ready.
func (f *Fetchers) wakeSources(leader int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, x := range f.listLocked() {
		if x.key.leader == leader && x.hasOutgoing.Load() {
			wake.Signal(x.wake)
		}
	}
}

// planPause gives a new target a moment to connect. Writes would otherwise wait for another large response.
func (f *fetcher) planPause(isTargetDialing bool) {
	switch {
	case !isTargetDialing || f.key.lane != catchUpLane:
		f.pauseEndMs = 0
	case f.pauseEndMs == 0:
		f.pauseEndMs = f.nowMs() + handOffWait.Milliseconds()
	}
}

// canTakeOver reports whether a partition that is handed to this fetcher would be fetched at once.
func (f *fetcher) canTakeOver() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.link == linkUp && !f.occupied
}

func (f *fetcher) hasChanges() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.changes) > 0
}

// handOff gives away the partitions whose targets are ready. The fetcher calls it between two fetches.
func (f *fetcher) handOff() (isTargetDialing bool) {
	if !f.hasOutgoing.Load() || f.nowMs() < f.nextHandOffMs {
		return false
	}
	f.all.mu.Lock()
	defer f.all.mu.Unlock()
	if f.hasChanges() { // one of them could add a partition again
		return false
	}
	unreachable := 0
	for _, k := range slices.SortedFunc(maps.Keys(f.outgoing), image.PartitionID.Compare) {
		x := f.outgoing[k]
		f.all.placeLocked(k, x) // the target may have been retired
		switch {
		case x.target == nil:
		case x.target.canTakeOver():
			f.giveLocked(k, x, x.target)
		case x.target.getLink() == linkUnknown:
			isTargetDialing = true
		case x.target.getLink() == linkDown:
			unreachable++
		}
	}
	// That can last, as at a connection limit, and a pass over thousands of partitions takes milliseconds.
	if unreachable > 0 && unreachable == len(f.outgoing) {
		f.nextHandOffMs = f.nowMs() + handOffRetry.Milliseconds()
	}
	return isTargetDialing
}

// giveLocked moves a partition to another fetcher, which continues where this one has stopped.
func (f *fetcher) giveLocked(k image.PartitionID, x *following, to *fetcher) {
	invariant.Check(x.fetcher == f && to != f && to.key.leader == f.key.leader,
		"%s: a fetcher of leader %d gives it to one of leader %d", x.replica, f.key.leader, to.key.leader)
	previous := f.parts[k]
	f.remove(k)
	to.change(change{key: k, replica: x.replica, epoch: x.epoch, previous: previous})
	to.apply() // while it is still the target, or it could begin a long wait
	x.setTargetLocked(nil)
	x.fetcher = to
	x.refused = false
}
