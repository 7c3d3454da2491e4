package sharestate

import (
	"fmt"
	"math"

	"weir/internal/common/base/notice"
	"weir/internal/common/base/sorted"
	"weir/internal/node/metadata/image"
)

// PartitionID returns the partition that the share partition reads.
func (k Key) PartitionID() image.PartitionID {
	return image.PartitionID{Topic: k.Topic, Partition: k.Partition}
}

func (s Step) lossesOf(k Key) image.Losses {
	if s.Image == nil {
		return nil
	}
	return s.Image.Losses(k.PartitionID())
}

func (s Step) ownLosses() image.Losses {
	if s.Image == nil {
		return nil
	}
	return s.Image.LossesOf(Topic, s.Partition)
}

// startOf returns the start offset for a leader that reads. If a loss may have taken the one that an earlier leader chose, it is
// the log start: choosing the latest offset again would skip the records in between.
func (s Step) startOf(e *entry) int64 {
	if e.StartOffset == Unset && len(s.ownLosses().Since(e.CreatedMs)) > 0 {
		return 0
	}
	return e.StartOffset
}

// unreconciled returns the losses that came after a state was stored. Every leader stores its epoch before it delivers, and
// an initialization stores that of the last loss.
func (s Step) unreconciled(k Key, e *entry) image.Losses {
	if e.StartOffset == Unset {
		return nil
	}
	losses := s.lossesOf(k)
	for len(losses) > 0 && losses[0].Epoch <= e.LeaderEpoch {
		losses = losses[1:]
	}
	return losses
}

// Reconcile returns snapshots of the share partitions whose log has had a loss, without what they say about lost offsets. logEnd
// returns where those begin, if that is known yet.
func (s Step) Reconcile(logEnd func(image.PartitionID, image.Losses) (int64, bool)) (recs []Record, lowered []notice.Event) {
	for k, e := range sorted.All(s.State.entries) {
		losses := s.unreconciled(k, e)
		if len(losses) == 0 {
			continue
		}
		end, known := logEnd(k.PartitionID(), losses)
		if !known || losses.MayBeUndone(end) {
			continue
		}
		if reach := e.reach(); reach > end {
			t, _ := s.Image.TopicByID(k.Topic)
			lowered = append(lowered, notice.New(notice.GroupPositionLowered, k.Group,
				"partition", fmt.Sprintf("%s-%d", t.Name, k.Partition), "from", reach, "to", end))
		}
		recs = s.add(recs, KindSnapshot, k, s.reconciled(e, losses, end))
	}
	return recs, lowered
}

// ReconcileUsed returns the snapshot that Reconcile has put off, once Decide has made a leader wait for it.
func (s Step) ReconcileUsed(k Key, logEnd func(image.PartitionID, image.Losses) (int64, bool)) []Record {
	e := s.State.get(k)
	losses := s.unreconciled(k, e)
	end, known := logEnd(k.PartitionID(), losses)
	if !known || !losses.MayBeUndone(end) {
		return nil
	}
	return s.add(nil, KindSnapshot, k, s.reconciled(e, losses, end))
}

// reconciled returns a state as it must be after losses that have left its log up to end.
func (s Step) reconciled(e *entry, losses image.Losses, end int64) Value {
	v := e.Value
	if v.reach() > end {
		v.truncate(end)
	}
	v.SnapshotEpoch = e.SnapshotEpoch + 1
	v.LeaderEpoch = losses.Last().Epoch
	v.WrittenMs = s.NowMs
	return v
}

// reach returns the first offset of which the state says nothing.
func (v *Value) reach() int64 {
	if n := len(v.Batches); n > 0 {
		return v.Batches[n-1].Last + 1
	}
	return v.StartOffset
}

// truncate forgets the offsets from end on.
func (v *Value) truncate(end int64) {
	var kept []Batch
	var complete int64
	for _, b := range v.Batches {
		if b.First >= end {
			break
		}
		b.Last = min(b.Last, end-1)
		kept = append(kept, b)
		if b.State == Acknowledged || b.State == Archived {
			complete += b.Last - b.First + 1
		}
	}
	v.StartOffset, v.Batches, v.DeliveryCompleteCount = min(v.StartOffset, end), kept, int32(min(complete, math.MaxInt32))
}
