package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/replication/partition"
)

// confirmTimeout limits how long a Produce request, and so its connection, waits for the controller.
const confirmTimeout = 2 * time.Second

// sequenceError is a batch that was refused with OUT_OF_ORDER_SEQUENCE_NUMBER.
type sequenceError struct {
	id      image.PartitionID
	epoch   int32 // the leader epoch before the append
	replica *partition.Replica
	row     *kmsg.ProduceResponseTopicPartition
	err     error
}

// confirmSequenceErrors keeps these errors only where the leader epoch has not changed. A leader that was replaced without knowing
// it lacks its successor's records. Producers would take its error for data loss, and fail or write records twice.
func (d *produced) confirmSequenceErrors(ctx context.Context) {
	err := d.p.catchUp(ctx)
	for _, e := range d.sequenceErrors {
		if now := d.p.Images.Image().Partition(e.id); err == nil && now != nil && now.LeaderEpoch == e.epoch {
			reportAppend(d.c, e.replica, e.err)
			continue
		}
		e.row.ErrorCode, e.row.LogStartOffset = kerr.NotLeaderForPartition.Code, -1
		if err != nil {
			e.row.ErrorMessage = new("The broker cannot confirm that it still leads the partition: " + err.Error())
		}
	}
}

// catchUp returns when the image has everything that the controller had committed before the call.
func (p *Produce) catchUp(ctx context.Context) error {
	switch {
	case p.CatchUp == nil:
		return nil
	case p.QuorumLeader() < 0: // waiting for an election would hold up the connection's other writes
		return errors.New("it knows no leader of the metadata quorum")
	}
	wait, cancel := clock.WithTimeout(ctx, p.Clock, confirmTimeout)
	defer cancel()
	return p.CatchUp(wait)
}
