package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
)

// confirmTimeout limits how long a Produce request, and so its connection, waits for the controller.
const confirmTimeout = 2 * time.Second

// confirmSequenceErrors keeps OUT_OF_ORDER_SEQUENCE_NUMBER only where this broker still leads in the epoch of began, the image at the
// request's arrival. A leader that was replaced without knowing it lacks its successor's records. Producers would take its error for
// data loss, and fail or write records twice.
func (d *produced) confirmSequenceErrors(ctx context.Context, began *image.Image) {
	var caughtUp, asked bool
	for i := range d.res.Topics {
		t := &d.res.Topics[i]
		for j := range t.Partitions {
			row := &t.Partitions[j]
			if row.ErrorCode != kerr.OutOfOrderSequenceNumber.Code {
				continue
			}
			if !asked {
				caughtUp, asked = d.p.catchUp(ctx), true
			}
			if !caughtUp || d.findLeaderEpoch(began, t, row.Partition) != d.findLeaderEpoch(d.p.Images.Image(), t, row.Partition) {
				row.ErrorCode, row.LogStartOffset = kerr.NotLeaderForPartition.Code, -1
			}
		}
	}
}

// catchUp reports whether the image has everything that the controller had committed before the call.
func (p *Produce) catchUp(ctx context.Context) bool {
	if p.QuorumLeader() < 0 { // waiting for an election would hold up the connection's other writes
		return false
	}
	wait, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	return p.CatchUp(wait) == nil
}

// findLeaderEpoch returns -1 if the image lacks the partition.
func (d *produced) findLeaderEpoch(img *image.Image, t *kmsg.ProduceResponseTopic, partition int32) int32 {
	topic, ok := img.Topic(t.Topic)
	if d.req.Version >= 13 {
		topic, ok = img.TopicByID(uuid.UUID(t.TopicID))
	}
	if ok {
		if p, ok := topic.Partition(partition); ok {
			return p.LeaderEpoch
		}
	}
	return -1
}
