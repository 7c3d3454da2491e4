package watchdog

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/handover"
)

const (
	controllerTimeout handover.Ticks = 8
	maxAssignments    int            = 1000 // per request; a controller limits the records of one operation
)

// requestFence sends one heartbeat, since the regular ones may be going to a former controller.
func (w *Watchdog) requestFence(ctx context.Context, controller int32, img *image.Image) error {
	conn := w.o.ConnectController(controller)
	defer conn.Close()
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.Version = 1 // later versions also replace the list of cordoned directories
	req.BrokerID, req.BrokerEpoch = w.o.NodeID, w.o.Epoch()
	req.CurrentMetadataOffset, req.WantFence = img.Provenance.Offset, true
	res, err := w.send(ctx, conn, req, controllerTimeout)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.(*kmsg.BrokerHeartbeatResponse).ErrorCode)
}

// reportLost does not wait for the replica manager, which may be stuck, to send the same. The replicas leave the ISR (KIP-858).
// An error for a single partition means that it is no longer on this broker, which needs no action.
func (w *Watchdog) reportLost(ctx context.Context, controller int32, ids []image.PartitionID) error {
	conn := w.o.ConnectController(controller)
	defer conn.Close()
	for chunk := range slices.Chunk(ids, maxAssignments) {
		var rows wire.ByTopic[kmsg.AssignReplicasToDirsRequestDirectoryTopic]
		for _, id := range chunk {
			t := rows.Of(id.Topic, kmsg.NewAssignReplicasToDirsRequestDirectoryTopic)
			t.TopicID = id.Topic
			t.Partitions = append(t.Partitions, kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{Partition: id.Partition})
		}
		req := kmsg.NewPtrAssignReplicasToDirsRequest()
		req.BrokerID, req.BrokerEpoch = w.o.NodeID, w.o.Epoch()
		req.Directories = []kmsg.AssignReplicasToDirsRequestDirectory{{ID: uuid.DirLost, Topics: rows.Topics}}
		res, err := w.send(ctx, conn, req, controllerTimeout)
		if err == nil {
			err = kerr.ErrorForCode(res.(*kmsg.AssignReplicasToDirsResponse).ErrorCode)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
