package api

import (
	"context"
	"errors"
	"iter"

	"weir/internal/common/base/pace"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/producer"
)

// appendBatch appends a checked batch. It repeats an append for two reasons, once for each, and appendChecked does
// for a third. A refused append has written nothing, so a repeat cannot store a batch twice.
func (s *produceState) appendBatch(ctx context.Context, w *partitionWrite) (partition.Appended, error) {
	request := partition.AppendRequest{
		Records: w.part.Records, Version: s.req.Version, Acks: s.acks, CallerStartsSync: true,
		Guard: w.guard, Unverified: s.isUnverified, Client: s.conn.Address(),
	}
	// A producer with acks=0 may close its connection as soon as it has sent, and never sends a batch again.
	if s.acks != partition.AcksNone {
		s.turnWaits = unbilledWaits{keepTimerRunning(ctx), s.conn}
		request.Wanted = &s.turnWaits
	}
	if s.acks == partition.AcksAll {
		request.Commits = &s.commits
	}
	appended, err := s.appendChecked(ctx, w, request)
	if err == nil {
		return appended, nil
	}

	// The client may have heard of this broker's leadership before the broker has.
	mayLeadNow := s.awaitLeadership(ctx, w, err)
	if mayLeadNow {
		appended, err = s.appendChecked(ctx, w, request)
	}
	if err == nil || !s.img.HasLosses() {
		return appended, err
	}

	// The producer's previous batches may have been lost with the tail of the log.
	if err := s.allowGapAfterLoss(w, &request, err); err != nil {
		return partition.Appended{}, err
	}
	return s.appendChecked(ctx, w, request)
}

// unbilledWaits is the context in which a batch waits for its turn to be checked. It keeps that wait from counting
// against the client's request quota.
type unbilledWaits struct {
	context.Context
	pace.Pauser
}

// keepTimerRunning returns a context whose waits do not stop the request's timer, so that the costly check after one
// still counts against the client's quota.
func keepTimerRunning(ctx context.Context) context.Context {
	if timer, ok := ctx.(*network.WorkTimer); ok {
		return timer.Context
	}
	return ctx
}

// awaitLeadership holds a refused write while its leader is changing, and reports whether the replica may lead now.
func (s *produceState) awaitLeadership(ctx context.Context, w *partitionWrite, refusal error) bool {
	notLeader, ok := errors.AsType[*partition.NotLeaderError](refusal)
	if !ok {
		return false
	}
	if w.replica.TakingOver() {
		s.awaitTakeover(ctx, w.replica)
		return true
	}
	return s.awaitFailover(ctx, w.topic, notLeader.Leader)
}

// awaitTakeover waits while an elected replica fetches its predecessor's last records, before it begins to lead.
func (s *produceState) awaitTakeover(ctx context.Context, r *partition.Replica) {
	p := s.handler
	// If the disk hangs, the replica never clears TakingOver. Moving ends in that case too, so the wait checks both.
	expected := func() bool { return r.TakingOver() && p.Moving()[r.TopicID()] }
	s.img = awaitNextImage(ctx, p.Clock, p.Images, p.Images.Image(), expected)
}

// awaitFailover waits for the replacement of a leader that seems to have died, and reports whether the image has
// changed. Some clients that are sent to a dead leader do not ask again for seconds.
func (s *produceState) awaitFailover(ctx context.Context, t *image.Topic, leader int32) bool {
	p := s.handler
	if p.Doubted == nil {
		return false
	}
	if b, ok := s.img.Broker(leader); !ok || !p.Doubted(b) {
		return false
	}
	topics := func(img *image.Image) iter.Seq[*image.Topic] {
		return func(yield func(*image.Topic) bool) {
			if current, ok := img.TopicByID(t.ID); ok {
				yield(current)
			}
		}
	}
	old := s.img
	s.img = settled(ctx, p.Clock, p.Images, p.Doubted, topics)
	return s.img != old
}

// allowGapAfterLoss handles a batch that was refused for a gap in its sequence numbers. If the missing batches were
// lost in an election, the producer cannot fill the gap, so it changes the request to accept it. Otherwise it returns
// the error for the client.
func (s *produceState) allowGapAfterLoss(w *partitionWrite, request *partition.AppendRequest, refusal error) error {
	isRetry := s.handler.isRetry(w.batch)
	id := image.PartitionID{Topic: w.replica.TopicID(), Partition: w.replica.ID()}
	loss := s.img.Losses(id).Last()
	b, err := batch.Single(request.Records, request.Version)
	if err != nil || b.ProducerID() >= loss.NextProducerID || !w.replica.FollowsLostBatches(b, loss.Epoch) {
		return refusal
	}
	if !errors.Is(refusal, producer.ErrOutOfOrderSequence) {
		return refusal
	}
	if b.IsTransactional() {
		ended := w.replica.NoteTransactionGap(b)
		if !ended {
			return refusal
		}
	}
	// The first batch to arrive may have overtaken another that is still in flight. A producer retries from its oldest
	// batch, so only a retry may skip the gap.
	if !isRetry {
		return errRetryInOrder
	}
	// The refused append has written a base offset, and perhaps the append time, into the batch. A client may send
	// neither, so they are reset before the batch is validated again.
	b.SetBaseOffset(0)
	b.SetMaxTimestamp(batch.CreateTime, b.MaxTimestamp())
	request.AfterGap = true
	request.InEpoch = new(s.img.Partition(id).LeaderEpoch)
	return nil
}
