package replication

import (
	"sync"

	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// measurement is the reach of a closed replica's files, which do not change during a leader epoch without a leader.
type measurement struct {
	leaderEpoch int32
	result      func() (logend.End, error)
}

// DamagedReach returns how far the files of a replica reach that damage keeps from leading, if that is known and the partition
// has no leader in leaderEpoch. The first call reads a whole segment.
func (m *Manager) DamagedReach(topic uuid.UUID, partition, leaderEpoch int32) (logend.End, bool) {
	k := image.PartitionID{Topic: topic, Partition: partition}
	if p := m.image.Load().Partition(k); p == nil || p.Leader != image.NoLeader || p.LeaderEpoch != leaderEpoch {
		return logend.End{}, false
	}
	if reach, blocked := m.drops.reachAfterDrop(k); blocked {
		return reach, true
	}
	if m.ledger.mayBeInOfflineDir(k) { // what can be measured may be an old copy
		return logend.End{}, false
	}
	var measure func() (logend.End, error)
	m.ledger.update(k, func(s *state) {
		if s.replica != nil || !s.reasons.Has(fitness.Broken|fitness.Unreadable|fitness.Incomplete) {
			return
		}
		if s.reach.result == nil || s.reach.leaderEpoch != leaderEpoch {
			name := checkpoint.TopicPartition{Topic: s.topic, Partition: partition}
			s.reach = measurement{leaderEpoch, sync.OnceValues(func() (logend.End, error) {
				return m.ledger.measureReach(name)
			})}
		}
		measure = s.reach.result
	})
	if measure == nil {
		return logend.End{}, false
	}
	reach, err := measure()
	if storage.Transient(err) {
		m.ledger.update(k, func(s *state) { s.reach = measurement{} })
	}
	return reach, err == nil
}

// mayBeInOfflineDir reports whether the controller lists a replica in a directory that may be one of the failed ones.
func (l *ledger) mayBeInOfflineDir(k image.PartitionID) bool {
	img := l.m.image.Load()
	self, registered := img.Broker(l.o.NodeID)
	p := img.Partition(k)
	if !registered || p == nil {
		return false
	}
	dir := p.Directory(self.ID)
	return dir != uuid.DirLost && !self.HasOnlineDir(dir) && len(l.o.Dirs.OfflineDirs()) > 0
}

// reachAfterDrop returns what a reversal will leave of a replica that takes no role, because it has failed to drop its records.
func (s *drops) reachAfterDrop(k image.PartitionID) (reach logend.End, blocked bool) {
	s.mu.Lock()
	d := s.pending[k]
	blocked = d != nil && d.err != nil
	s.mu.Unlock()
	if !blocked || !s.m.isOpen(d.replica) {
		return reach, false
	}
	log := d.replica.Log()
	if reach.Epoch = -1; log.Config().CleanupCompact { // it is emptied
		return reach, true
	}
	reach.Offset = min(log.LogEnd(), d.start.Offset)
	if epoch, known := log.EpochAt(reach.Offset - 1); known {
		reach.Epoch = epoch
	}
	return reach, true
}

// measureReach covers every folder of the partition: the copy of a move may hold what the log has lost.
func (l *ledger) measureReach(name checkpoint.TopicPartition) (logend.End, error) {
	var folders []string
	if log, _ := l.o.Dirs.Log(name); log != nil {
		folders = append(folders, log.Dir())
	}
	for _, f := range l.o.Dirs.Failures() {
		if f.Partition == name {
			folders = append(folders, f.Path)
		}
	}
	if len(folders) == 0 { // its log directory has failed
		return logend.End{}, storage.ErrClosed
	}
	if future, _ := l.o.Dirs.FutureLog(name); future != nil {
		folders = append(folders, future.Dir())
	}
	all := logend.End{Epoch: -1}
	for _, dir := range folders {
		reach, err := storage.MeasureReach(l.o.FS, dir)
		if err != nil {
			l.o.Logger.Error("cannot find the end of a damaged log; the election waits for it",
				"partition", name.String(), "err", err)
			return logend.End{}, err
		}
		all = logend.End{Epoch: max(all.Epoch, reach.Epoch), Offset: max(all.Offset, reach.Offset)}
	}
	return all, nil
}
