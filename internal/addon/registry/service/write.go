package service

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/registry"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

var errForeignWriter = errors.New("another program writes to topic " + registry.Topic)

// Write implements rest.Store. After an error with the code NoLeader, nothing was stored.
func (s *Service) Write(ctx context.Context, decide func(*registry.State) ([]registry.Record, error)) error {
	ctx, end, err := s.takeTurn(ctx, s.writing, operationTimeout)
	if err != nil {
		return withCode(registry.Timeout, err)
	}
	defer end()
	if err := s.retry(ctx, func() error { return s.tryWrite(ctx, decide) }); err != nil {
		return withCode(registry.Timeout, err)
	}
	// A client that has deleted the last schema may delete the topic next. The write has succeeded either way.
	if err := s.updateDeclaration(ctx); err != nil {
		s.logDeclarationFailure(err)
	}
	return nil
}

// tryWrite returns an error without a code only if it has appended nothing.
func (s *Service) tryWrite(ctx context.Context, decide func(*registry.State) ([]registry.Record, error)) error {
	img := s.o.Images.Image()
	l := leadershipOf(img)
	if l.node != s.o.NodeID {
		return withCode(registry.NoLeader, errLeaderChanged)
	}
	leading, cancel := s.during(ctx, l)
	defer cancel()
	if err := s.takeOver(leading, img); err != nil {
		return err
	}
	replica, err := s.o.Replica(l.topic, 0)
	if err != nil {
		return err
	}
	if err := s.checkFlushing(leading, img.Partition(image.PartitionID{Topic: l.topic}).ISR); err != nil {
		return err
	}
	end := replica.Log().LogEnd() // includes what an earlier leader or a failed write left uncommitted
	if end == 0 {
		if err := s.checkFirstWrite(leading, img); err != nil {
			return err
		}
	}
	state, err := s.awaitOffset(leading, l, end)
	if err != nil {
		return err
	}
	records, state, err := skipLostIDs(state, img)
	if err != nil {
		return withCode(registry.StoreFailed, err)
	}
	decided, err := decide(state)
	records = append(records, decided...)
	if err != nil || len(records) == 0 {
		return withCode(registry.StoreFailed, err)
	}
	// Only a controller that ignores the declaration demands more rights for it than a broker has.
	err = s.declareEmpty(leading, l, false)
	if err != nil && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return err
	}
	last, err := s.appendAt(replica, l.epoch, end, records)
	if err != nil {
		return err
	}
	err = s.awaitCommit(ctx, replica, last)
	if errors.As(err, new(*partition.NotLeaderError)) {
		err = s.retry(ctx, func() error { return s.findOutcome(ctx, l, end, last.LastOffset) })
	}
	if err != nil && !errors.As(err, new(*registry.Error)) {
		return unknownOutcome(err)
	}
	return err
}

// findOutcome asks the next leader about records that a deposed one appended. It returns nil if they are committed.
func (s *Service) findOutcome(ctx context.Context, old leadership, first, last int64) error {
	if err := s.readToEnd(ctx); err != nil {
		return err
	}
	v := s.view.Load()
	if v.leadership == old || v.leadership.topic != old.topic {
		return errLeaderChanged
	}
	node := s.o.Connect(v.leadership.node)
	defer node.Close()
	row, err := s.fetch(ctx, node, v.leadership, position{next: last + 1, lastEpoch: old.epoch}, 0)
	if err != nil {
		return err
	}
	switch common := row.DivergingEpoch.EndOffset; {
	case common < 0 && v.next > last:
		return nil
	case common >= 0 && common <= first && v.next > first: // other records are committed in their place
		return withCode(registry.NoLeader, errLeaderChanged)
	}
	return unknownOutcome(errLeaderChanged)
}

func unknownOutcome(err error) error {
	return registry.Errorf(registry.StoreFailed, "The write may or may not have been stored: %v", err)
}

// checkFlushing confirms that the followers sync before they acknowledge. They may learn of a new setting after the leader.
func (s *Service) checkFlushing(ctx context.Context, isr []int32) error {
	for _, node := range isr {
		if node == s.o.NodeID {
			continue
		}
		value, err := s.describeConfig(ctx, node, kmsg.ConfigResourceTypeTopic, registry.Topic, flushKey)
		if err != nil {
			return err
		}
		if value != "1" {
			return fmt.Errorf("broker %d has not applied %s=1 to topic %s", node, flushKey, registry.Topic)
		}
	}
	return nil
}

// appendAt appends records at the offset end. Each has its own batch, so that their number is not limited. They share fsyncs.
func (s *Service) appendAt(replica *partition.Replica, epoch int32, end int64, records []registry.Record) (last partition.Appended, err error) {
	batches := make([][]byte, len(records))
	for i, r := range records {
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(s.o.Clock.Now().UnixMilli(), r.Key, r.Value, nil)
		batches[i] = b.Build()
		if limit := int(replica.Log().Config().MaxMessageBytes); len(batches[i]) > limit {
			return last, registry.Errorf(registry.SchemaTooLarge,
				"The record has %d bytes, but max.message.bytes of topic %s is %d", len(batches[i]), registry.Topic, limit)
		}
	}
	if replica.Log().LogEnd() != end {
		return last, errForeignWriter
	}
	for i, data := range batches {
		last, err = replica.AppendAsLeader(partition.AppendRequest{
			Records: data, Version: new(kmsg.ProduceRequest).MaxVersion(), Acks: partition.AcksAll, InEpoch: &epoch,
		})
		switch {
		case err != nil && i == 0:
			return last, err
		case err != nil:
			return last, unknownOutcome(err)
		case last.FirstOffset != end+int64(i):
			return last, unknownOutcome(errForeignWriter)
		}
	}
	return last, nil
}

// awaitCommit returns once an append is committed and part of the state.
func (s *Service) awaitCommit(ctx context.Context, replica *partition.Replica, a partition.Appended) error {
	commit, err := replica.WaitCommitted(a)
	if commit != nil {
		if !clock.Wait(ctx, s.o.Clock, commit.Done()) {
			replica.Forget(commit)
			return context.Cause(ctx)
		}
		err = commit.Err()
	}
	if err == nil {
		_, err = s.await(ctx, func(v *view) bool { return v.next > a.LastOffset })
	}
	return err
}
