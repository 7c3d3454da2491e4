package repair

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage"
)

const (
	// controllerWait is how long a repair waits for the controller to react to a withdrawal.
	controllerWait = 5 * time.Second
	// replacePause separates attempts to set a log aside, which read all of another replica. After a success it is
	// replacedPause, so that damage that recurs does not fill the disk.
	replacePause, replacedPause = time.Minute, time.Hour
)

var errPostponed = errors.New("fetching the whole log is not tried again")

// replaceLog has a log that cannot be patched set aside, so that all of it is fetched again. A part would not do: another replica
// may have compacted away the tombstones and markers that belong to the records which would stay. The witness, an in-sync
// replica, must first show that it can serve everything.
func (m *Repairer) replaceLog(ctx context.Context, job *job, d *storage.Damage, witness int32) error {
	r, host := job.replica, m.o.Host
	if err := host.CheckReplacement(r, witness); err != nil {
		return err
	}
	id := image.PartitionID{Topic: r.TopicID(), Partition: r.ID()}
	if next := m.replaced[id]; m.o.Clock.Now().Before(next) {
		return fmt.Errorf("%w; %w before %s", storage.ErrNoFit, errPostponed, next.Format(time.RFC3339))
	}
	m.replaced[id] = m.after(replacePause)
	if err := m.readWhole(ctx, job, witness); err != nil {
		return fmt.Errorf("broker %d cannot serve the whole log: %w", witness, err)
	}
	if err := host.CheckReplacement(r, witness); err != nil { // reading may have taken hours
		return err
	}
	host.BeginReplacement(r, witness, d.CorruptError)
	m.await(ctx, func() bool { return !host.IsOpen(r) })
	if host.CancelReplacement(r); host.IsOpen(r) {
		return fmt.Errorf("the controller still counts on this replica; %w before %s",
			errPostponed, m.replaced[id].Format(time.RFC3339))
	}
	m.replaced[id] = m.after(replacedPause)
	return nil
}

// await waits for a condition, at most controllerWait.
func (m *Repairer) await(ctx context.Context, holds func() bool) {
	const poll = 10 * time.Millisecond
	for waited := time.Duration(0); waited < controllerWait && !holds() && ctx.Err() == nil; waited += poll {
		clock.Sleep(ctx, m.o.Clock, poll)
	}
}

// readWhole returns an error unless a broker serves intact batches for all that is committed here.
func (m *Repairer) readWhole(ctx context.Context, job *job, id int32) error {
	peer := m.o.Host.Connect(id)
	defer peer.Close()
	for next, end := job.log.LocalStart(), job.log.HighWatermark(); next < end; {
		raw, err := m.fetchCommitted(ctx, peer, job.replica, next)
		if errors.Is(err, errNoRecords) {
			return nil // its high watermark is behind, or compaction has left nothing
		}
		if err != nil {
			return err
		}
		from := next
		for e, rest, err := batch.NextEntry(raw); err == nil && e.CheckCRC() && e.LastOffset() >= next; e, rest, err = batch.NextEntry(rest) {
			next = e.LastOffset() + 1
		}
		if next == from {
			return fmt.Errorf("it has no intact batch at offset %d", next)
		}
	}
	return nil
}
