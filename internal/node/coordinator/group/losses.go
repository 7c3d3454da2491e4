package group

import (
	"cmp"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
)

// OffsetsTopic holds the groups and their offsets.
const OffsetsTopic = "__consumer_offsets"

// missingGroupError returns the error for a member whose group does not exist. Clients give up on GROUP_ID_NOT_FOUND, so they
// are told to join again if a loss may have taken the group.
func (s Step) missingGroupError() *kerr.Error {
	if s.Image.SumLosses(OffsetsTopic) > 0 {
		return kerr.UnknownMemberID
	}
	return kerr.GroupIDNotFound
}

// LogEnd returns the offset below which a partition's log has survived some losses, if that is known yet.
type LogEnd func(image.PartitionID, image.Losses) (end int64, known bool)

// stampCommit returns the time of a commit at ms, by which it is later told from those before a loss.
func (s Step) stampCommit(topic uuid.UUID, partition int32, ms int64) int64 {
	if s.Image == nil {
		return ms
	}
	return s.Image.Losses(image.PartitionID{Topic: topic, Partition: partition}).Stamp(ms)
}

// lateCommitWindow is for how long after a loss a commit's leader epoch is believed. It is the default of
// max.poll.interval.ms. An application that sets a constant epoch itself must not return to the loss forever.
const lateCommitWindow = 5 * time.Minute

// checkLateCommit backdates a commit if there is evidence that its records were read before a loss. An old epoch alone
// is none: Sarama repeats the epoch that it has fetched, and kafka-go sends 0.
func (c *Core) checkLateCommit(s Step, key OffsetKey, o *Offset) {
	if s.Image == nil || !s.Image.HasLosses() {
		return
	}
	last := cmp.Or(c.soft.lowered[key], s.State.Offset(key.Group, key.TopicPartition))
	repeated := last != nil && last.Offset == o.Offset && last.LeaderEpoch == o.LeaderEpoch
	if !repeated {
		delete(c.soft.lowered, key)
	}
	switch {
	case s.TracksEpochs:
		s.backdateLateCommit(o, key.Partition, 0)
	case repeated:
		s.backdateLateCommit(o, key.Partition, last.CommitMs)
	}
}

// backdateLateCommit gives a new offset the time of the first loss after its leader epoch, so that reconcile checks it.
// Its consumer has read up to that offset before the loss. Losses before sinceMs do not count.
func (s Step) backdateLateCommit(o *Offset, partition int32, sinceMs int64) {
	if s.Image == nil || o.LeaderEpoch < 0 {
		return
	}
	losses := s.Image.Losses(image.PartitionID{Topic: o.TopicID, Partition: partition})
	for _, loss := range losses.Since(max(sinceMs, o.CommitMs-lateCommitWindow.Milliseconds())) {
		if o.LeaderEpoch < loss.Epoch && !s.Image.IsCopyByID(o.TopicID) {
			o.CommitMs = loss.TimeMs
			return
		}
	}
}

// reconcile returns the offset as it must be after the losses since its commit. That is o itself if there were none, and nil while
// the log's end is unknown. A copy gets lost records from its source again, so its offsets stay right.
func (o *Offset) reconcile(img *image.Image, tp checkpoint.TopicPartition, logEnd LogEnd) *Offset {
	t, exists := img.Topic(tp.Topic)
	if !exists || o.orphaned(img) {
		return o
	}
	id := image.PartitionID{Topic: t.ID, Partition: tp.Partition}
	losses := img.Losses(id).Since(o.CommitMs)
	if len(losses) == 0 || img.IsCopyByID(t.ID) {
		return o
	}
	end, known := logEnd(id, losses)
	if !known {
		return nil
	}
	next := &Offset{
		Offset: o.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: o.Metadata, CommitMs: losses.Stamp(o.CommitMs), ExpireMs: o.ExpireMs, TopicID: o.TopicID,
	}
	if o.Offset > end {
		next.Offset, next.LeaderEpoch = end, -1
	}
	return next
}

// Reconcile stores the offsets from before a loss again, lowered to where their logs then ended. Their new time shows that this
// is done. If a power cut takes the new records, it is done again. again reports that some offsets have to wait for a transaction.
func (c *Core) Reconcile(s Step, logEnd LogEnd) (r Result, again bool) {
	for k, o := range sorted.All(s.State.open) {
		again = again || o.reconcile(s.Image, k.TopicPartition, logEnd) != o
	}
	finalEnd := func(id image.PartitionID, losses image.Losses) (int64, bool) {
		end, known := logEnd(id, losses)
		return end, known && !losses.MayBeUndone(end)
	}
	for k, o := range sorted.All(s.State.offsets) {
		next := o.reconcile(s.Image, k.TopicPartition, finalEnd)
		switch {
		case next == o, next == nil:
			continue
		case s.State.Unstable(k.Group, k.TopicPartition): // a new record would outrank the transaction's
			again = true
			continue
		case next.Offset < o.Offset:
			c.soft.lowered[k] = o
			r.Notices = append(r.Notices, notice.New(notice.GroupPositionLowered, k.Group,
				"partition", fmt.Sprintf("%s-%d", k.Topic, k.Partition), "from", o.Offset, "to", next.Offset))
		}
		r.Records = append(r.Records, Record{Producer: noProducer, Offset: &OffsetRecord{Key: k, Value: next}})
	}
	return r, again
}

// ReconcileFetched lowers the offsets in a result of Fetch that Reconcile has not stored yet, and reports whether all were checked.
func (s *State) ReconcileFetched(res *kmsg.OffsetFetchResponseGroup, img *image.Image, logEnd LogEnd) (checked bool) {
	checked = true
	for _, t := range res.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.Offset <= 0 {
				continue
			}
			tp := checkpoint.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			if o := s.Offset(res.Group, tp).reconcile(img, tp, logEnd); o != nil {
				p.Offset, p.LeaderEpoch = o.Offset, o.LeaderEpoch
			} else {
				checked = false
			}
		}
	}
	return checked
}
