package api

import (
	"errors"

	"weir/internal/metadata/image"
	"weir/internal/protocol/batch"
	"weir/internal/replication/partition"
	"weir/internal/storage/producer"
)

// resumeAfterLoss appends a batch that was refused as out of order, if a loss explains the gap. Otherwise it returns the refusal.
func (d *produced) resumeAfterLoss(
	r *partition.Replica, q partition.AppendRequest, isRetry bool, refusal error,
) (partition.Appended, error) {
	id := image.PartitionID{Topic: r.TopicID(), Partition: r.ID()}
	loss := d.img.Losses(id).Last()
	b, err := batch.Single(q.Records, q.Version)
	if err != nil || b.ProducerID() >= loss.NextProducerID || !r.FollowsLostBatches(b, loss.Epoch) {
		return partition.Appended{}, refusal
	}
	if !errors.Is(refusal, producer.ErrOutOfOrderSequence) {
		return partition.Appended{}, refusal
	}
	if b.IsTransactional() {
		ended := r.NoteTransactionGap(b)
		if !ended {
			return partition.Appended{}, refusal
		}
	}
	// The first batch to arrive may have overtaken another, but a producer retries from its oldest one.
	if !isRetry {
		return partition.Appended{}, errRetryInOrder
	}
	// The refused append has stamped the batch in place with what a client may not send.
	b.SetBaseOffset(0)
	b.SetMaxTimestamp(batch.CreateTime, b.MaxTimestamp())
	q.AfterGap, q.InEpoch = true, new(d.img.Partition(id).LeaderEpoch)
	return r.AppendAsLeader(q)
}
