package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/base/clock"
	"weir/internal/replication/partition"
	"weir/internal/tier/reader"
)

// Reads below the local log (KIP-405). The reader never waits for the store: it wakes the session when it has the records, so
// the other partitions of a fetch are served as if there were no store.

// maxHeldMemory ends a response whose regions hold this much memory.
const maxHeldMemory = 64 << 20

// remoteFetch is what a request has met below the local log.
type remoteFetch struct {
	pending bool // in the latest pass
	failed  bool
	waited  time.Duration // if the request's own limit has passed
}

// readTiers reads a partition from the tiers that the client may use. A follower copies only the local one.
func (d *fetching) readTiers(p *fetchPart, q partition.ReadRequest) (partition.Read, error) {
	if d.follower >= 0 {
		return p.replica.ReadForFollower(d.follower, q)
	}
	got, err := d.f.Remote.Read(p.replica, q)
	if held := reader.Held(got.Regions); held > 0 {
		if err := d.holdMemory(held); err != nil {
			got.Release()
			return partition.Read{}, err
		}
	}
	return got, err
}

// holdMemory charges the response for memory that its regions keep alive.
func (d *fetching) holdMemory(bytes int64) error {
	if err := d.c.Conn.Reserve(bytes); err != nil {
		return err
	}
	d.memory += bytes
	return nil
}

// readFailed handles an error of readTiers.
func (d *fetching) readFailed(p *fetchPart, got partition.Read, err error) readOutcome {
	switch {
	case errors.Is(err, reader.ErrPending):
		d.remote.pending = true
		d.note(p, d.results[p])
		return readNoBudget
	case d.early(p, err):
		return readEnd
	}
	urgent := d.urgent
	d.fail(p, err)
	if kind(err) == kerr.OffsetMovedToTieredStorage { // Kafka's follower takes its log start from this row
		fp := d.results[p]
		fp.HighWatermark, fp.LogStartOffset = got.HighWatermark, got.LogStart
	} else if reader.Unavailable(err) { // clients would retry at once, for as long as the store is down
		d.urgent, d.remote.failed = urgent, true
	}
	return readMore
}

// limitWait applies remote.fetch.max.wait.ms to the wait of a fetch that needs the store.
func (d *fetching) limitWait(wait time.Duration) time.Duration {
	if d.f.Remote == nil || !d.remote.pending && !d.remote.failed {
		return wait
	}
	return min(wait, d.f.Remote.MaxWait())
}

// awaitStore lets a fetch that has nothing to return wait out remote.fetch.max.wait.ms, however short its own limit is.
func (d *fetching) awaitStore(ctx context.Context) {
	empty := func() bool { return d.remote.pending && d.size == 0 && !d.urgent }
	if !empty() {
		return
	}
	left := d.f.Remote.MaxWait() - d.remote.waited
	if left <= 0 {
		return
	}
	late, stop := clock.After(d.f.Clock, left)
	defer stop()
	for empty() && clock.Select(ctx, d.f.Clock, d.s.wake, late, nil) == d.s.wake {
		d.img, d.waited = d.settled(ctx), true
		d.readNews()
	}
}
