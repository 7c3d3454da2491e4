package replication

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
)

// assignTimeout bounds one AssignReplicasToDirs; what it did not settle is sent
// again.
const assignTimeout = 5 * time.Second

// maxAssignments bounds a request, since a controller limits the records of one operation.
const maxAssignments = 1000

// runAssignments reports the directories of replicas to the controller until ctx ends, and retries what it does not accept.
func (l *ledger) runAssignments(ctx context.Context) {
	var retry backoff.Delay[time.Duration]
	for ctx.Err() == nil {
		if l.sendAssignments(ctx) {
			retry.Reset()
			clock.Wait(ctx, l.o.Clock, l.assigned)
		} else {
			clock.Sleep(ctx, l.o.Clock, retry.Next(50*time.Millisecond, l.m.paced(10*time.Second)))
		}
	}
}

// sendAssignments reports the directories in which the verdicts differ from the image (KIP-858); false
// when something is left to be sent again.
func (l *ledger) sendAssignments(ctx context.Context) bool {
	for {
		pending := l.takeUnsent(maxAssignments)
		if len(pending) > 0 && !l.assign(ctx, pending) {
			l.markUnsent(pending)
			return false
		}
		if len(pending) < maxAssignments {
			return true
		}
	}
}

// assign sends one request, and reports whether the controller has taken it.
func (l *ledger) assign(ctx context.Context, pending map[image.PartitionID]uuid.UUID) bool {
	epoch := l.o.Epoch()
	if epoch < 0 || !l.m.image.Load().Features().Directories() {
		return false // not registered, or the cluster does not keep directories yet
	}
	ctx, cancel := clock.WithTimeout(ctx, l.o.Clock, assignTimeout)
	defer cancel()
	r, err := l.o.Controller.Do(ctx, assignRequest(l.o.NodeID, epoch, pending))
	if err != nil {
		l.o.Logger.Warn("cannot report the directories of replicas to the controller; retrying",
			"replicas", len(pending), "err", err)
		return false
	}
	res := r.(*kmsg.AssignReplicasToDirsResponse)
	if res.ErrorCode != 0 {
		l.o.Logger.Warn("the controller refused the directories of replicas; retrying",
			"replicas", len(pending), "err", kerr.ErrorForCode(res.ErrorCode))
		return false
	}
	for _, d := range res.Directories {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 { // the partition went, or moved away, meanwhile
					l.o.Logger.Warn("the controller refused the directory of a replica",
						"topic", uuid.UUID(t.TopicID), "partition", p.Partition,
						"directory", uuid.UUID(d.ID), "err", kerr.ErrorForCode(p.ErrorCode))
				}
			}
		}
	}
	return true
}

func assignRequest(node int32, epoch int64, pending map[image.PartitionID]uuid.UUID) *kmsg.AssignReplicasToDirsRequest {
	byDir := map[uuid.UUID][]image.PartitionID{}
	for k, d := range pending {
		byDir[d] = append(byDir[d], k)
	}
	req := kmsg.NewPtrAssignReplicasToDirsRequest()
	req.BrokerID, req.BrokerEpoch = node, epoch
	for _, d := range slices.SortedFunc(maps.Keys(byDir), uuid.UUID.Compare) { // sorted, so that a simulation replays exactly
		slices.SortFunc(byDir[d], image.PartitionID.Compare)
		var rows wire.ByTopic[kmsg.AssignReplicasToDirsRequestDirectoryTopic]
		for _, k := range byDir[d] {
			t := rows.Of(k.Topic, kmsg.NewAssignReplicasToDirsRequestDirectoryTopic)
			t.TopicID = k.Topic
			t.Partitions = append(t.Partitions, kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{Partition: k.Partition})
		}
		req.Directories = append(req.Directories, kmsg.AssignReplicasToDirsRequestDirectory{ID: d, Topics: rows.Topics})
	}
	return req
}
