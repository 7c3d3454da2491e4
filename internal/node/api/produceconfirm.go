package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// sequenceError is a batch that was refused with OUT_OF_ORDER_SEQUENCE_NUMBER.
type sequenceError struct {
	id      image.PartitionID
	epoch   int32 // the leader epoch before the append
	replica *partition.Replica
	row     *kmsg.ProduceResponseTopicPartition
	err     error
}

// confirmSequenceErrors catches up with the controller, and replaces each OUT_OF_ORDER_SEQUENCE_NUMBER with
// NOT_LEADER_OR_FOLLOWER unless the leader epoch is still the same. A leader that was replaced without knowing it lacks
// its successor's records, and so sees gaps that do not exist. Producers would take its error for data loss, and fail
// or write records twice.
func (s *produceState) confirmSequenceErrors(ctx context.Context) {
	var err error
	if s.handler.Waits != nil {
		err = s.handler.Waits.CatchUp(ctx)
	}
	for _, e := range s.sequenceErrors {
		if now := s.handler.Images.Image().Partition(e.id); err == nil && now != nil && now.LeaderEpoch == e.epoch {
			reportAppend(s.call, e.replica, e.err)
			continue
		}
		e.row.ErrorCode, e.row.LogStartOffset = kerr.NotLeaderForPartition.Code, -1
		if err != nil {
			e.row.ErrorMessage = new("The broker cannot confirm that it still leads the partition: " + err.Error())
		}
	}
}
