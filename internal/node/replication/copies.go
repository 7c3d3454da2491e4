package replication

import (
	"errors"
	"fmt"

	"weir/internal/common/base/notice"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

// The copy of a move may hold acknowledged records that its log has lost. So it is cut or deleted only after the log
// has been seen to hold all of it; otherwise it is kept as a stray.

// outlives reports whether a copy holds records that the log does not.
func outlives(future, log *storage.Log) bool {
	return future.Size() > 0 && min(divergence(log, future), log.LogEnd()) < future.LogEnd()
}

// adoptCopy makes the copy of an unfinished move the log of a partition that has none. A copy that cannot be opened becomes a stray.
func (mv *moves) adoptCopy(name checkpoint.TopicPartition) (adopted bool, err error) {
	future, _ := mv.o.Dirs.FutureLog(name)
	if future == nil {
		return false, mv.o.Dirs.MarkStray(name, true)
	}
	notice.Report(mv.o.Logger, notice.ReplicaPromoted, name.Topic,
		"partition", name.Partition, "dir", future.Dir(), "log_end", future.LogEnd())
	if err := future.Flush(-1); err != nil {
		return false, err
	}
	return true, mv.o.Dirs.Promote(name, future)
}

// checkCopy compares a log that is being opened with the copy that an earlier run has left. From then on the log loses
// records only by truncation, which the copy may follow.
func (mv *moves) checkCopy(name checkpoint.TopicPartition, log *storage.Log, dir *dirs.Dir) error {
	switch future, in := mv.o.Dirs.FutureLog(name); {
	case future == nil:
		return nil
	case in == dir:
		return mv.discardCopy(name)
	case outlives(future, log):
		return mv.restartCopy(name)
	}
	return nil
}

// discardCopy ends a move. It deletes the copy only if the log is intact and holds all of it.
func (mv *moves) discardCopy(name checkpoint.TopicPartition) error {
	future, _ := mv.o.Dirs.FutureLog(name)
	log, _ := mv.o.Dirs.Log(name)
	if future == nil {
		return nil
	}
	if future.Size() == 0 || log != nil && !outlives(future, log) && !mv.mayBeDamaged(log) {
		return mv.o.Dirs.Delete(name, true)
	}
	mv.o.Logger.Error("setting aside the copy of a move: it may hold records that its log has lost",
		"partition", name.String(), "dir", future.Dir(), "log_end", future.LogEnd())
	return mv.o.Dirs.MarkStray(name, true)
}

func (mv *moves) mayBeDamaged(log *storage.Log) bool {
	reasons := mv.m.ledger.get(image.PartitionID{Topic: log.TopicID(), Partition: log.Partition()}).reasons
	const harmless = fitness.HandedOver | fitness.Refilling | fitness.Stale | fitness.Lagging
	repairer := mv.m.disks.byLog(log).repairer
	return reasons&^harmless != 0 || log.Health().HasSuspects() || repairer.HasDamage(log.Topic(), log.Partition())
}

// restartCopy begins a move again with an empty copy. An error means that the old copy is still there.
func (mv *moves) restartCopy(name checkpoint.TopicPartition) error {
	future, dir := mv.o.Dirs.FutureLog(name)
	if future == nil {
		return nil
	}
	topicID := future.TopicID()
	if err := mv.discardCopy(name); err != nil {
		return fmt.Errorf("discarding the copy of a move: %w", err)
	}
	if _, _, err := mv.o.Dirs.Create(name, topicID, dir.ID, true); err != nil && !errors.Is(err, dirs.ErrExists) {
		mv.o.Logger.Error("moving a replica failed: its present log stays in use",
			"partition", name.String(), "err", err)
	}
	mv.m.disks.wakeMovers()
	return nil
}

// prepareTruncation is called before a follower removes its records from an offset on. The copy of a compacted log starts again:
// the log may be refilled from a leader that has dropped tombstones, and no epoch would show that the copy has outdated values.
func (m *Manager) prepareTruncation(r *partition.Replica, from int64, refetch bool) error {
	if err := m.disks.byLog(r.Log()).keepTruncated(r, from, refetch); err != nil {
		return err
	}
	name := checkpoint.TopicPartition{Topic: r.Topic(), Partition: r.ID()}
	if future, _ := m.o.Dirs.FutureLog(name); future != nil && r.Log().Config().CleanupCompact {
		return m.moves.restartCopy(name)
	}
	return nil
}
