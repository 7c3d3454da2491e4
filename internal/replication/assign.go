package replication

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/backoff"
	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
	"weir/internal/protocol/wire"
	"weir/internal/replication/fitness"
	"weir/internal/storage"
	"weir/internal/storage/dirs"
)

// assignTimeout bounds one AssignReplicasToDirs; what it did not settle is sent
// again.
const assignTimeout = 5 * time.Second

// maxAssignments bounds a request, since a controller limits the records of one operation.
const maxAssignments = 1000

// runAssignments reports the directories of replicas to the controller until ctx ends, and retries what it does not accept.
func (m *Manager) runAssignments(ctx context.Context) {
	var retry backoff.Delay[time.Duration]
	for ctx.Err() == nil {
		if m.sendAssignments(ctx) {
			retry.Reset()
			clock.Wait(ctx, m.o.Clock, m.ledger.assigned)
		} else {
			clock.Sleep(ctx, m.o.Clock, retry.Next(50*time.Millisecond, m.paced(10*time.Second)))
		}
	}
}

// sendAssignments reports the directories in which the verdicts differ from the image (KIP-858); false
// when something is left to be sent again.
func (m *Manager) sendAssignments(ctx context.Context) bool {
	for {
		pending := m.takeUnsent(maxAssignments)
		if len(pending) > 0 && !m.assign(ctx, pending) {
			m.ledger.markUnsent(pending)
			return false
		}
		if len(pending) < maxAssignments {
			return true
		}
	}
}

// assign sends one request, and reports whether the controller has taken it.
func (m *Manager) assign(ctx context.Context, pending map[image.PartitionID]uuid.UUID) bool {
	epoch := m.o.Epoch()
	if epoch < 0 || !m.image.Load().Features().Directories() {
		return false // not registered, or the cluster does not keep directories yet
	}
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, assignTimeout)
	defer cancel()
	r, err := m.o.Controller.Do(ctx, assignRequest(m.o.NodeID, epoch, pending))
	if err != nil {
		m.o.Logger.Warn("cannot report the directories of replicas to the controller; retrying", "replicas", len(pending), "err", err)
		return false
	}
	res := r.(*kmsg.AssignReplicasToDirsResponse)
	if res.ErrorCode != 0 {
		m.o.Logger.Warn("the controller refused the directories of replicas; retrying", "replicas", len(pending), "err", kerr.ErrorForCode(res.ErrorCode))
		return false
	}
	for _, d := range res.Directories {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 { // the partition went, or moved away, meanwhile
					m.o.Logger.Warn("the controller refused the directory of a replica", "topic", uuid.UUID(t.TopicID), "partition", p.Partition,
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

// DirOffline takes the replicas of a directory that has failed offline. It is
// storage/dirs' Offline.
func (m *Manager) DirOffline(d *dirs.Dir, logs []*storage.Log, err error) {
	gone := make(map[*storage.Log]bool, len(logs))
	for _, l := range logs {
		gone[l] = true
	}
	for _, r := range m.list() {
		if gone[r.Log()] {
			m.fail(r, &dirs.OfflineError{Dir: d.Path, Err: err}, fitness.Unavailable)
		}
	}
}
