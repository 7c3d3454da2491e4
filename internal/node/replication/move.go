package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
	"weir/internal/node/storage/producer"
)

// A replica moves to another log directory (AlterReplicaLogDirs, KIP-113) by a
// copy in a `-future` directory there, which follows the present log while that
// goes on being used, retention included, and takes its place when it has
// caught up.

// moveChunk is how much is copied at a time.
const moveChunk = 1 << 20

// throttledPause is how long a move that is ahead of its throttle waits before it looks again.
const throttledPause = 50 * time.Millisecond

// resumePause is how long a move whose log cannot be read waits before it tries again.
const resumePause = time.Second

// moves starts and cancels moves. The disk that a replica leaves does the copying.
type moves struct {
	m *Manager
	o *Options

	mu sync.Mutex
	// preferred is where AlterReplicaLogDirs wants partitions to be created.
	preferred map[checkpoint.TopicPartition]uuid.UUID
}

// Move starts to move a replica into dir, or back: naming the present directory
// cancels a move. For a partition that is not here yet it notes where to create
// it. Errors are Kafka's: LOG_DIR_NOT_FOUND, KAFKA_STORAGE_ERROR, INVALID_TOPIC_EXCEPTION for a name that is too long, and
// INVALID_REPLICA_ASSIGNMENT for a cordoned directory.
func (m *Manager) Move(topic string, p int32, dir string) error {
	name := checkpoint.TopicPartition{Topic: topic, Partition: p}
	if !storage.FutureNameFits(topic, p) {
		return kerr.InvalidTopicException
	}
	d := m.o.Dirs.ByPath(dir)
	if d == nil {
		return kerr.LogDirNotFound
	}
	if m.o.Dirs.ByID(d.ID) != d {
		return kerr.KafkaStorageError
	}
	if slices.Contains(m.o.Dirs.Cordoned(), d.ID) { // even where the replica lies already
		return kerr.InvalidReplicaAssignment
	}
	// Its log is in a directory that may come back: a second, empty one would be taken for it.
	if m.moves.isOffline(name) {
		return kerr.KafkaStorageError
	}
	current, at := m.o.Dirs.Log(name)
	if at != d && d.Faulty() { // the move would begin long after its request has timed out
		return kerr.KafkaStorageError
	}
	if current == nil {
		if err := m.moves.prefer(name, d.ID); err != nil {
			return err
		}
		return m.moves.followLatePreference(name)
	}
	if future, in := m.o.Dirs.FutureLog(name); future != nil && in != d {
		if err := m.moves.discardCopy(name); err != nil {
			return err
		}
	}
	if at == d {
		return nil
	}
	if _, _, err := m.o.Dirs.Create(name, current.TopicID(), d.ID, true); err != nil && !errors.Is(err, dirs.ErrExists) {
		return err
	}
	m.o.Logger.Info("moving a replica to another log directory", "partition", name.String(), "from", at.Path, "to", d.Path)
	m.disks.wakeMovers()
	return nil
}

// Moving says that a partition is being copied to another log directory. Its log must not be compacted then: a tombstone or
// an abort marker could go before it is copied, and the records that it cancels would live again in the copy.
func (m *Manager) Moving(p checkpoint.TopicPartition) bool {
	future, _ := m.o.Dirs.FutureLog(p)
	return future != nil
}

func (mv *moves) isOffline(p checkpoint.TopicPartition) bool {
	mv.m.mu.RLock()
	defer mv.m.mu.RUnlock()
	for _, e := range mv.m.replicas {
		if e.offline != nil && e.offline.Topic == p.Topic && e.offline.Partition == p.Partition {
			return true
		}
	}
	return false
}

// prefer notes the directory that a partition shall be created in.
func (mv *moves) prefer(p checkpoint.TopicPartition, dir uuid.UUID) error {
	const maxPreferences = 100_000 // the partitions may never be created
	if config.InvalidTopicName(p.Topic) != "" {
		return kerr.UnknownTopicOrPartition
	}
	mv.mu.Lock()
	defer mv.mu.Unlock()
	if _, known := mv.preferred[p]; !known && len(mv.preferred) >= maxPreferences {
		return kerr.PolicyViolation
	}
	if mv.preferred == nil {
		mv.preferred = map[checkpoint.TopicPartition]uuid.UUID{}
	}
	mv.preferred[p] = dir
	return nil
}

// peekPreference returns zero if there is none.
func (mv *moves) peekPreference(p checkpoint.TopicPartition) uuid.UUID {
	mv.mu.Lock()
	defer mv.mu.Unlock()
	return mv.preferred[p]
}

// preference takes what prefer has noted; it holds for one creation.
func (mv *moves) preference(p checkpoint.TopicPartition) (uuid.UUID, bool) {
	mv.mu.Lock()
	defer mv.mu.Unlock()
	d, ok := mv.preferred[p]
	delete(mv.preferred, p)
	return d, ok
}

// followLatePreference moves a log whose directory was asked for while it was being created. Both the request and the creation
// call it, so the later one sees the other.
func (mv *moves) followLatePreference(p checkpoint.TopicPartition) error {
	if log, _ := mv.o.Dirs.Log(p); log == nil {
		return nil
	}
	id, asked := mv.preference(p)
	if !asked {
		return nil
	}
	d := mv.o.Dirs.ByID(id)
	if d == nil {
		return kerr.KafkaStorageError
	}
	return mv.m.Move(p.Topic, p.Partition, d.Path)
}

// runMoves moves replicas away from this disk, one after another, until ctx ends.
func (d *disk) runMoves(ctx context.Context) {
	for ctx.Err() == nil {
		for _, p := range d.listMoves() {
			copied, _ := d.o.Dirs.FutureLog(p)
			if err := d.move(ctx, p); err != nil && ctx.Err() == nil {
				d.moveFailed(p, copied, err)
			}
		}
		maps.DeleteFunc(d.pausedMoves, func(p checkpoint.TopicPartition, _ string) bool { return !d.m.Moving(p) })
		if len(d.pausedMoves) == 0 {
			clock.Select(ctx, d.o.Clock, d.moveBegun, nil, nil)
			continue
		}
		due, stop := clock.After(d.o.Clock, d.m.paced(resumePause))
		clock.Select(ctx, d.o.Clock, d.moveBegun, due, nil)
		stop()
	}
}

// sourceError is a failure of the log that is being moved, rather than of its copy.
type sourceError struct{ error }

func (e sourceError) Unwrap() error { return e.error }

// moveFailed pauses a move whose log cannot be read, and ends one whose copy cannot be written. A copy that is not there any
// more was given up on purpose: the move was cancelled, went elsewhere, or its topic was deleted.
func (d *disk) moveFailed(p checkpoint.TopicPartition, copied *storage.Log, err error) {
	if now, _ := d.o.Dirs.FutureLog(p); now == nil || now != copied {
		d.o.Logger.Info("the move of a replica was cancelled", "partition", p.String(), "because", err)
		d.m.disks.wakeMovers() // to where it goes instead
		return
	}
	r := d.find(p)
	if r != nil && !errors.As(err, new(sourceError)) {
		d.o.Logger.Error("moving a replica failed: its present log stays in use", "partition", p.String(), "err", err)
		if err := d.m.moves.discardCopy(p); err != nil {
			d.o.Logger.Error("cannot remove the failed copy", "partition", p.String(), "err", err)
		}
		return
	}
	if r != nil && errors.As(err, new(*storage.CorruptError)) {
		d.m.report(r, err)
	}
	if d.pausedMoves[p] != err.Error() {
		d.pausedMoves[p] = err.Error()
		d.o.Logger.Warn("the move of a replica waits until its log can be read", "partition", p.String(), "err", err)
	}
}

// listMoves returns the partitions that are moving away from this disk.
func (d *disk) listMoves() []checkpoint.TopicPartition {
	var leaving []checkpoint.TopicPartition
	for _, target := range d.m.disks {
		for _, p := range target.dir.ListCopies() {
			if _, source := d.o.Dirs.Log(p); source == d.dir {
				leaving = append(leaving, p)
			}
		}
	}
	return leaving
}

// find looks up one of the disk's open replicas by name.
func (d *disk) find(p checkpoint.TopicPartition) *partition.Replica {
	for _, r := range d.listReplicas() {
		if replicaName(r) == p {
			return r
		}
	}
	return nil
}

// move copies one partition until the copy has taken the place of its log.
func (d *disk) move(ctx context.Context, p checkpoint.TopicPartition) error {
	future, target := d.o.Dirs.FutureLog(p)
	r := d.find(p)
	if future == nil || r == nil {
		return nil // cancelled; or not placed yet: its turn comes when it is
	}
	if id := future.TopicID(); id != r.Log().TopicID() {
		return fmt.Errorf("the copy is of topic %s, the log of topic %s", id, r.Log().TopicID())
	}
	if s := d.m.ledger.get(replicaKey(r)); s.reasons.Has(fitness.Partial) { // nothing would show that in the copy
		return sourceError{s.cause}
	}
	if !r.Log().Prefix().Tiers().Settled { // nor would the copy's prefix be compared with the remote segments
		return sourceError{errors.New("the metadata of its remote segments is not loaded yet")}
	}
	r.Log().AbortCompaction() // see Moving
	future.Start(r.Log().Config(), d.o.Remote)
	// Swapping nothing waits for the end of a truncation that has just restarted the copy.
	if _, err := r.SwapLog(func(*storage.Log) (*storage.Log, error) { return nil, nil }); err != nil {
		return err
	}
	buf := make([]byte, 0, cmp.Or(d.o.Pace.MoveChunk, moveChunk))
	for ctx.Err() == nil {
		if now, _ := d.o.Dirs.FutureLog(p); now != future || !d.m.isOpen(r) {
			return nil // cancelled, deleted or offline; a new copy or replica has its own turn
		}
		if d.m.throttles.logDirs.Exceeded() && future.LogEnd() < r.Log().LogEnd() {
			clock.Sleep(ctx, d.o.Clock, throttledPause)
			continue
		}
		buf = buf[:0]
		more, err := copyChunk(r.Log(), future, &buf)
		if err != nil {
			return err
		}
		// Nothing else flushes a copy, and the start after a crash would read all of it.
		if err := future.Flush(future.Local().ActiveBase()); err != nil {
			return err
		}
		d.m.throttles.logDirs.Record(int64(len(buf)))
		clock.Sleep(ctx, d.o.Clock, d.o.Pace.MovePause)
		if more {
			continue
		}
		// The log that goes away may have been on the disk for long: the copy must not be less durable.
		if err := future.Flush(-1); err != nil {
			return err
		}
		swapped, err := r.SwapLog(func(old *storage.Log) (*storage.Log, error) {
			return d.promote(r, old, future, &buf)
		})
		if err != nil {
			return err
		}
		if swapped {
			d.m.disks.byDir(target).adopt(r)
			return nil
		}
	}
	return context.Cause(ctx)
}

// adopt takes over a replica whose log has just moved here.
func (d *disk) adopt(r *partition.Replica) {
	d.m.ledger.updateOpen(r, func(s *state) {
		s.home = d.dir.ID
		s.set(fitness.HandedOver, 0) // that was about the old disk
	})
	k := replicaKey(r)
	d.m.mu.Lock()
	if e := d.m.replicas[k]; e != nil && e.replica == r {
		d.m.replicas[k] = &entry{replica: r, disk: d}
	}
	d.m.mu.Unlock()
	d.m.disks.watch(r.Log())
	d.proposals.waiting.addUnsettled(r) // the old disk may never check its ISR again
	wake.Signal(d.moveBegun)            // the next move may have been requested already
}

// promote makes a copy the log while nothing can be appended. It returns nil if the copy has fallen behind or the replica is closed.
func (d *disk) promote(r *partition.Replica, old, future *storage.Log, buf *[]byte) (*storage.Log, error) {
	if done, err := finishCopy(old, future, buf); !done || err != nil || !d.m.isOpen(r) {
		return nil, err
	}
	if err := future.Inherit(old); err != nil {
		return nil, err
	}
	if err := d.o.Dirs.Promote(checkpoint.TopicPartition{Topic: r.Topic(), Partition: r.ID()}, future); err != nil {
		return nil, err
	}
	future.Succeed(old)
	return future, nil
}

// lastChunks is how many chunks may be copied while producers wait.
const lastChunks = 4

// finishCopy makes the copy equal to its log while nothing can be appended; false
// when too much is missing for that. Under load a copy would else be behind again
// each time it has caught up.
func finishCopy(old, future *storage.Log, buf *[]byte) (done bool, err error) {
	for range lastChunks {
		more, err := copyChunk(old, future, buf)
		if err != nil {
			return false, err
		}
		if !more {
			break
		}
	}
	if future.LogEnd() != old.LogEnd() {
		return false, nil
	}
	if future.RecoveryPoint() < old.RecoveryPoint() || future.AwaitsFlush() { // producers that wait here wait for fsyncs anyway
		if err := future.Flush(-1); err != nil {
			return false, err
		}
	}
	future.SetHighWatermark(old.HighWatermark())
	_, err = future.SetLogStart(old.NextLogStart())
	return true, err
}

// agree cuts off what the copy holds of a history that its log has left since: a
// follower is truncated when its leader has another one (KIP-101).
func agree(from, to *storage.Log) error {
	for cut := divergence(from, to); cut < to.LogEnd(); cut = divergence(from, to) {
		if err := cutCopy(to, cut); err != nil {
			return err
		}
	}
	return nil
}

// divergence returns an offset from which the copy differs from its log, or at least the copy's end if there is none.
// They are compared by leader epochs, as the logs of a leader and a follower are.
func divergence(from, to *storage.Log) int64 {
	epoch, known := to.LatestEpoch()
	if !known {
		return to.LogEnd()
	}
	theirs := from.EndOffsetForEpoch(epoch)
	if theirs.Epoch == partition.None { // all of theirs are older
		theirs.Epoch, _ = from.LatestEpoch()
		theirs.EndOffset = from.LogEnd()
	}
	if theirs.Epoch < epoch {
		if ours := to.EndOffsetForEpoch(theirs.Epoch); ours.EndOffset >= 0 {
			return min(theirs.EndOffset, ours.EndOffset)
		}
	}
	return theirs.EndOffset
}

// cutCopy cuts a copy at offset, or where the batch that holds it begins: else
// the records before offset in it would be missing.
func cutCopy(to *storage.Log, offset int64) error {
	got, err := to.Read(max(offset, to.LocalStart()), 1, to.LogEnd(), true)
	if err != nil {
		return err
	}
	got.Release()
	_, err = to.Truncate(min(offset, got.FirstBatchOffset))
	return err
}

// holdsOtherEpoch reports whether the copy has records and its last epoch is not the log's. If the log starts at the copy's end,
// agree cannot tell whether those records are from another history.
func holdsOtherEpoch(from, to *storage.Log) bool {
	theirs, known := from.LatestEpoch()
	ours, _ := to.LatestEpoch()
	return to.LogStart() < to.LogEnd() && (!known || ours != theirs)
}

// copyChunk copies what follows the end of the copy. more is false when the copy
// has caught up.
func copyChunk(from, to *storage.Log, buf *[]byte) (more bool, err error) {
	cfg := from.Config()
	if to.Config() != cfg { // the copy rolls as its topic asks
		to.SetConfig(cfg)
	}
	if err := agree(from, to); err != nil {
		return false, err
	}
	start, end := from.LocalStart(), from.LogEnd()
	at := to.LogEnd()
	if at > end { // it was truncated, and knows no leader epochs
		return true, cutCopy(to, end)
	}
	if start > from.LogStart() && (at < start || to.LogStart() > from.LogStart()) {
		return true, copyPrefix(from, to)
	}
	if at < start || at == start && start == from.LogStart() && holdsOtherEpoch(from, to) {
		if err := to.RestartAt(start); err != nil {
			return false, err
		}
		at = start
	}
	if at == end {
		return false, nil
	}
	got, err := from.Read(at, min(cmp.Or(cap(*buf), moveChunk), int(cfg.SegmentBytes)), end, true)
	if err != nil && from.LocalStart() > at {
		return true, nil // retention or DeleteRecords was faster
	}
	if err != nil {
		return false, sourceError{err}
	}
	defer got.Release()
	b := (*buf)[:0]
	for _, g := range got.Regions {
		if b, err = g.AppendTo(b); err != nil {
			return false, sourceError{err}
		}
	}
	*buf = b
	arrival := got.FindArrival()
	a, err := appendCopy(to, b, arrival)
	if early := new(storage.UnexpectedOffsetError); errors.As(err, &early) && early.First < at && to.LogStart() == at {
		// The log starts inside this batch, as it may after DeleteRecords: the copy begins with the whole of it (KAFKA-6975).
		if err := to.RestartAt(early.First); err != nil {
			return false, err
		}
		a, err = appendCopy(to, b, arrival)
	}
	if err == nil && a.LastOffset < at {
		err = sourceError{fmt.Errorf("no whole batch at offset %d of %s", at, from.Dir())}
	}
	return true, err
}

// copyPrefix restarts a copy at the local start of a tiered log.
func copyPrefix(from, to *storage.Log) error {
	prefix, err := from.Prefix().State()
	switch {
	case errors.Is(err, storage.ErrChanged):
		return nil
	case err != nil:
		return sourceError{err}
	}
	return to.RestartAfter(prefix)
}

// appendCopy appends batches of the present log, which are believed whatever
// their epoch; one that the read cut off is left for the next time.
func appendCopy(to *storage.Log, b []byte, arrival storage.Arrival) (storage.Appended, error) {
	return to.Append(b, storage.Append{
		LeaderEpoch: math.MaxInt32, Origin: producer.OriginReplication, TxnVersion: -1, Arrival: arrival,
	})
}
