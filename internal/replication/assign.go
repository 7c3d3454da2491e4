package replication

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/protocol/uuid"
	"weir/internal/protocol/wire"
	"weir/internal/storage"
	"weir/internal/storage/dirs"
)

// assignTimeout bounds one AssignReplicasToDirs; what it did not settle is sent
// again.
const assignTimeout = 5 * time.Second

// assign notes that a replica stands in a directory which the controller does
// not know it to be in (KIP-858).
func (m *Manager) assign(k key, dir uuid.UUID) {
	m.assignments.Lock()
	defer m.assignments.Unlock()
	if _, held := m.assignments.held[k]; held && dir != uuid.DirLost {
		m.assignments.held[k] = dir
		return
	}
	if m.assignments.dirs == nil {
		m.assignments.dirs = map[key]uuid.UUID{}
	}
	m.assignments.dirs[k] = dir
	poke(m.assigned)
}

// holdLost keeps a replica whose log is set aside in the LOST directory until the new log has caught up. The leader remembers how far
// the old one had fetched, and would take the empty one into the ISR at once.
func (m *Manager) holdLost(k key) {
	m.assign(k, uuid.DirLost)
	m.assignments.Lock()
	defer m.assignments.Unlock()
	if m.assignments.held == nil {
		m.assignments.held = map[key]uuid.UUID{}
	}
	m.assignments.held[k] = uuid.Zero
}

func (m *Manager) heldLost(k key) bool {
	m.assignments.Lock()
	defer m.assignments.Unlock()
	_, held := m.assignments.held[k]
	return held
}

// endHold ends holdLost, and reports the directory that was held back.
func (m *Manager) endHold(k key) {
	m.assignments.Lock()
	dir := m.assignments.held[k]
	delete(m.assignments.held, k)
	m.assignments.Unlock()
	if dir != uuid.Zero {
		m.assign(k, dir)
	}
}

// runAssignments tells the controller of directories until ctx ends. What it
// does not take is sent again, after pauses that grow.
func (m *Manager) runAssignments(ctx context.Context) error {
	const first, last = 50 * time.Millisecond, 10 * time.Second
	pause := first
	for {
		if m.sendAssignments(ctx) {
			pause = first
			select {
			case <-m.assigned:
			case <-ctx.Done():
				return nil
			}
			continue
		}
		clock.Sleep(ctx, m.o.Clock, pause)
		if ctx.Err() != nil {
			return nil
		}
		pause = min(2*pause, last)
	}
}

// sendAssignments tells the controller, and forgets what it has taken; false
// when something is left to be sent again.
func (m *Manager) sendAssignments(ctx context.Context) bool {
	m.assignments.Lock()
	pending := m.assignments.dirs
	m.assignments.dirs = nil
	m.assignments.Unlock()
	if len(pending) == 0 {
		return true
	}
	epoch := m.o.Epoch()
	if epoch < 0 || !m.image.Load().Features().Directories() {
		m.assignAgain(pending) // not registered, or the cluster does not keep directories yet
		return false
	}
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, assignTimeout)
	defer cancel()
	r, err := m.o.Controller.Do(ctx, assignRequest(m.o.NodeID, epoch, pending))
	if err != nil {
		m.o.Logger.Warn("cannot report the directories of replicas to the controller; retrying", "replicas", len(pending), "err", err)
		m.assignAgain(pending)
		return false
	}
	res := r.(*kmsg.AssignReplicasToDirsResponse)
	if res.ErrorCode != 0 {
		m.o.Logger.Warn("the controller refused the directories of replicas; retrying", "replicas", len(pending), "err", kerr.ErrorForCode(res.ErrorCode))
		m.assignAgain(pending)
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

// assignAgain gives back what was not taken, unless a replica has moved on meanwhile.
func (m *Manager) assignAgain(pending map[key]uuid.UUID) {
	m.assignments.Lock()
	defer m.assignments.Unlock()
	maps.Copy(pending, m.assignments.dirs)
	m.assignments.dirs = pending
}

func assignRequest(node int32, epoch int64, pending map[key]uuid.UUID) *kmsg.AssignReplicasToDirsRequest {
	byDir := map[uuid.UUID][]key{}
	for k, d := range pending {
		byDir[d] = append(byDir[d], k)
	}
	req := kmsg.NewPtrAssignReplicasToDirsRequest()
	req.BrokerID, req.BrokerEpoch = node, epoch
	for _, d := range slices.SortedFunc(maps.Keys(byDir), uuid.UUID.Compare) { // sorted, so that a simulation replays exactly
		slices.SortFunc(byDir[d], func(a, b key) int { return cmp.Or(a.topic.Compare(b.topic), cmp.Compare(a.partition, b.partition)) })
		var rows wire.ByTopic[kmsg.AssignReplicasToDirsRequestDirectoryTopic]
		for _, k := range byDir[d] {
			t := rows.Of(k.topic, kmsg.NewAssignReplicasToDirsRequestDirectoryTopic)
			t.TopicID = k.topic
			t.Partitions = append(t.Partitions, kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{Partition: k.partition})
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
			m.fail(r, &dirs.OfflineError{Dir: d.Path, Err: err})
		}
	}
}
