package sharestate

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// MaxBatches bounds the state batches of one share partition, so that its snapshot fits into a record batch of 1 MiB.
const MaxBatches = 32 << 10

// Step is what one decision depends on.
type Step struct {
	State      *State
	NowMs      int64
	NextOffset int64 // of the first record that the decision adds
	// UpdatesPerSnapshot is share.coordinator.snapshot.update.records.per.snapshot.
	UpdatesPerSnapshot int
	// Exists reports whether the cluster has a partition.
	Exists func(topic uuid.UUID, partition int32) bool
	// Image has the losses of partitions; nil means none.
	Image *image.Image
	// Partition is the one of Topic that holds State. Only Decide needs it.
	Partition int32
}

// Decide returns the records that a request adds, and its result, which holds once they are committed.
func (s Step) Decide(r *Request) ([]Record, Result) {
	e := s.State.get(r.Key)
	if refused := s.check(r, e); refused.Err != nil {
		return nil, refused
	}
	switch {
	case r.Op == OpInitialize:
		return s.initialize(r, e), Result{}
	case r.Op == OpRead:
		return s.read(r, e)
	case r.Op == OpWrite:
		return s.write(r, e)
	case r.Op == OpSummary && e == nil:
		return nil, Result{StartOffset: Unset, DeliveryCompleteCount: Unset}
	case r.Op == OpSummary:
		return nil, Result{
			StateEpoch: e.StateEpoch, LeaderEpoch: e.LeaderEpoch, StartOffset: e.StartOffset, DeliveryCompleteCount: e.DeliveryCompleteCount,
		}
	case e == nil:
		return nil, Result{} // deleted already
	}
	return s.add(nil, KindTombstone, r.Key, Value{}), Result{}
}

// check tests a request in Apache Kafka's order. An epoch of Unset is never fenced.
func (s Step) check(r *Request, e *entry) Result {
	fromLeader, changes := r.Op == OpRead || r.Op == OpWrite, r.Op == OpInitialize || r.Op == OpWrite
	switch {
	case r.Key.Partition < 0:
		return refusal(kerr.InvalidRequest, "The partition id cannot be a negative number.")
	case e == nil && r.Op == OpRead:
		return refusal(kerr.InvalidRequest, "Read operation on uninitialized share partition not allowed.")
	case e == nil && r.Op == OpWrite:
		return refusal(kerr.InvalidRequest, "Write operation on uninitialized share partition not allowed.")
	case fromLeader && r.LeaderEpoch != Unset && r.LeaderEpoch < e.leaderFence:
		return Failure(kerr.FencedLeaderEpoch)
	case changes && e != nil && r.StateEpoch != Unset && r.StateEpoch < e.stateFence:
		return Failure(kerr.FencedStateEpoch)
	case !s.Exists(r.Key.Topic, r.Key.Partition):
		return Failure(kerr.UnknownTopicOrPartition)
	case fromLeader && len(s.unreconciled(r.Key, e)) > 0:
		return Failure(kerr.CoordinatorLoadInProgress)
	}
	return Result{}
}

func (s Step) initialize(r *Request, e *entry) []Record {
	v := Value{StateEpoch: r.StateEpoch, StartOffset: r.StartOffset, CreatedMs: s.ownLosses().Stamp(s.NowMs), WrittenMs: s.NowMs}
	v.LeaderEpoch = s.lossesOf(r.Key).Last().Epoch
	if r.StartOffset == Unset {
		v.DeliveryCompleteCount = Unset
	}
	if e != nil {
		v.SnapshotEpoch = e.SnapshotEpoch + 1
	}
	return s.add(nil, KindSnapshot, r.Key, v)
}

// read stores a new leader's epoch, which fences the writes of earlier leaders. A write never raises that epoch.
// After an initialization it is stored again, because the records that held it can then be pruned.
func (s Step) read(r *Request, e *entry) (recs []Record, _ Result) {
	start := s.startOf(e)
	if r.LeaderEpoch != Unset && r.LeaderEpoch > e.LeaderEpoch {
		recs = s.change(r.Key, e, Value{LeaderEpoch: r.LeaderEpoch, StartOffset: start, DeliveryCompleteCount: e.DeliveryCompleteCount})
	}
	return recs, Result{StateEpoch: e.StateEpoch, StartOffset: start, Batches: e.Batches}
}

func (s Step) write(r *Request, e *entry) ([]Record, Result) {
	u := Value{LeaderEpoch: e.LeaderEpoch, StartOffset: r.StartOffset, DeliveryCompleteCount: r.DeliveryCompleteCount}
	if r.StartOffset != Unset && r.StartOffset < e.StartOffset {
		// A later write has overtaken this one. Lowering the start offset would deliver acknowledged records again.
		u.StartOffset, u.DeliveryCompleteCount = e.StartOffset, e.DeliveryCompleteCount
	}
	if len(r.Batches) > MaxBatches {
		return nil, tooManyBatches(len(r.Batches))
	}
	u.Batches = merge(nil, r.Batches, u.StartOffset)
	if len(e.Batches)+2*len(u.Batches) > MaxBatches { // each new batch can split a stored one
		if n := len(e.updated(&u).Batches); n > MaxBatches && n > len(e.Batches) {
			return nil, tooManyBatches(n)
		}
	}
	return s.change(r.Key, e, u), Result{}
}

// tooManyBatches uses the code that Apache Kafka returns for a record that is too large.
func tooManyBatches(n int) Result {
	return refusal(kerr.UnknownServerError, fmt.Sprintf("The share partition would have %d state batches; the limit is %d.", n, MaxBatches))
}

// change returns the record of an update: the update itself, or a snapshot that includes it.
func (s Step) change(k Key, e *entry, u Value) []Record {
	if e.updates < s.UpdatesPerSnapshot {
		u.SnapshotEpoch = e.SnapshotEpoch
		return s.add(nil, KindUpdate, k, u)
	}
	v := e.updated(&u)
	v.SnapshotEpoch, v.CreatedMs, v.WrittenMs = e.SnapshotEpoch+1, s.ownLosses().Stamp(s.NowMs), s.NowMs
	return s.add(nil, KindSnapshot, k, v)
}

// SnapshotCold returns new snapshots of the share partitions whose latest one is at least age old, so that they do not
// prevent pruning. It returns none if the needed part of the log holds nothing but the latest snapshots.
func (s Step) SnapshotCold(age time.Duration) (recs []Record) {
	if s.State.end-s.State.RedundantBelow() == int64(s.State.Len()) {
		return nil
	}
	for k, e := range sorted.All(s.State.entries) {
		// A timestamp in the future comes from a wrong clock, and must not keep the log.
		if e.WrittenMs > s.NowMs || s.NowMs-e.WrittenMs >= age.Milliseconds() {
			v := e.Value
			v.SnapshotEpoch, v.WrittenMs = e.SnapshotEpoch+1, s.NowMs
			recs = s.add(recs, KindSnapshot, k, v)
		}
	}
	return recs
}

// DeleteTopics returns tombstones for all share partitions of the topics.
func (s Step) DeleteTopics(deleted map[uuid.UUID]bool) []Record {
	return s.deleteWhere(func(k Key) bool { return deleted[k.Topic] })
}

// DeleteOrphans returns tombstones for the share partitions whose partition does not exist. Exists must be at least as
// recent as all records.
func (s Step) DeleteOrphans() []Record {
	return s.deleteWhere(func(k Key) bool { return !s.Exists(k.Topic, k.Partition) })
}

func (s Step) deleteWhere(gone func(Key) bool) (recs []Record) {
	for k := range sorted.All(s.State.entries) {
		if gone(k) {
			recs = s.add(recs, KindTombstone, k, Value{})
		}
	}
	return recs
}

func (s Step) add(recs []Record, kind Kind, k Key, v Value) []Record {
	return append(recs, Record{Kind: kind, Key: k, Offset: s.NextOffset + int64(len(recs)), Value: v})
}
