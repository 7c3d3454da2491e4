package api

import (
	"context"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
)

// Reads below the local log (KIP-405). The reader never waits for the store: it wakes the session when it has the records, so
// the other partitions of a fetch are served as if there were no store.

// maxHeldMemory ends a response whose regions hold this much memory.
const maxHeldMemory = 64 << 20

// readTiers reads a partition from the local log or the remote store.
func (f *consumerFetch) readTiers(p *fetchPart, q partition.ReadRequest) (partition.Read, error) {
	got, err := wholelog.OrLocal(f.handler.Remote).Read(p.replica, q)
	if held := wholelog.Held(got.Regions); held > 0 {
		if err := f.holdMemory(held); err != nil {
			got.Release()
			return partition.Read{}, err
		}
	}
	return got, err
}

// holdMemory charges the response for memory that its regions keep alive.
func (f *consumerFetch) holdMemory(bytes int64) error {
	if err := f.call.Conn.Reserve(bytes); err != nil {
		return err
	}
	f.memory += bytes
	return nil
}

// failWithoutHurry puts an error of the store into a row, but lets the fetch wait. Otherwise clients would retry at
// once, for as long as the store is down.
func (f *consumerFetch) failWithoutHurry(p *fetchPart, err error) {
	wasUrgent := f.isUrgent
	f.fail(p, err)
	f.isUrgent = wasUrgent
	f.storeFailed = true
}

// shortenForStore applies remote.fetch.max.wait.ms to the wait of a fetch that needs the store.
func (f *consumerFetch) shortenForStore(wait time.Duration) time.Duration {
	if f.handler.Remote == nil || !f.isLoading && !f.storeFailed {
		return wait
	}
	return min(wait, f.handler.Remote.MaxWait())
}

// awaitStore lets a fetch that has nothing to return wait out remote.fetch.max.wait.ms, however short its own limit is.
func (f *consumerFetch) awaitStore(ctx context.Context, waited time.Duration) {
	needsStore := func() bool { return f.isLoading && f.size == 0 && !f.isUrgent }
	if !needsStore() {
		return
	}
	left := f.handler.Remote.MaxWait() - waited
	if left <= 0 {
		return
	}
	timeout, stop := clock.After(f.handler.Clock, left)
	defer stop()
	for needsStore() {
		ready := clock.Select(ctx, f.handler.Clock, f.session.wake, timeout, nil)
		if ready != f.session.wake {
			return
		}
		f.readAfterWake(ctx)
	}
}
