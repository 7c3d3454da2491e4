package replication

import (
	"errors"
	"time"

	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/dirs"
)

// report takes an error of a log: a shortage of space or descriptors is waited out, a failed disk
// takes the directory offline, a missing file its partition, and a damaged segment is repaired.
func (m *Manager) report(r *partition.Replica, err error) {
	if err == nil {
		return // before the variables below, which are allocated
	}
	var disk *storage.DiskError
	var corrupt *storage.CorruptError
	switch {
	case errors.Is(err, storage.ErrClosed):
	case storage.Transient(err):
		m.full(r, err)
	case errors.As(err, &corrupt) && !storage.Unusable(err) && r.Log().Health().Suspect(corrupt):
		m.disks.byLog(r.Log()).repairer.Wake()
	case corrupt != nil:
		m.withdraw(r, err)
	case storage.DiskFailed(err):
		m.fail(r, err, fitness.Unavailable)
		m.o.Dirs.Report(err)
	case errors.As(err, &disk):
		m.withdraw(r, err)
	default:
		m.o.Logger.Error("log maintenance failed", "topic", r.Topic(), "partition", r.ID(), "err", err)
	}
}

// offline records why there is no replica to use, and logs that unless it is no news.
func (m *Manager) offline(k image.PartitionID, topic string, err error) {
	if storage.Transient(err) {
		m.ledger.retryLater(k)
	}
	m.mu.Lock()
	old := m.replicas[k]
	m.replicas[k] = &entry{offline: &OfflineError{Topic: topic, Partition: k.Partition, Err: err}}
	m.mu.Unlock()
	repeated := false
	if old != nil && old.offline != nil {
		stillShort := storage.Transient(old.offline) && storage.Transient(err)
		repeated = stillShort || old.offline.Err.Error() == err.Error()
	}
	if !repeated && !errors.Is(err, ErrRecovering) {
		m.o.Logger.Error("replica is offline", "topic", topic, "partition", k.Partition, "err", err)
	}
}

// fail closes a replica and adds reasons to its state, unless it went meanwhile.
func (m *Manager) fail(r *partition.Replica, err error, reasons fitness.Reasons) {
	m.ledger.updateOpen(r, func(s *state) {
		s.replica = nil
		s.reasons = s.reasons&^(fitness.Damaged|fitness.Blocking|fitness.Unpatchable) | reasons
	})
	k := replicaKey(r)
	e := &OfflineError{Topic: r.Topic(), Partition: r.ID(), Err: err}
	m.mu.Lock()
	present := m.replicas[k] != nil && m.replicas[k].replica == r
	if present {
		m.replicas[k] = &entry{offline: e}
	}
	m.mu.Unlock()
	if present {
		m.o.Logger.Error("replica is offline", "topic", r.Topic(), "partition", r.ID(), "err", err)
		r.Retire(e)
		m.leadsNot(r)
		m.fetchers.Stop(r)
	}
}

// withdraw closes a replica whose log has failed while in use.
func (m *Manager) withdraw(r *partition.Replica, err error) {
	s := state{reasons: fitness.Broken, cause: err}
	if storage.Unusable(err) && errors.As(err, new(*storage.CorruptError)) {
		s.reasons = fitness.Unreadable
	}
	m.ledger.updateOpen(r, func(open *state) { open.reasons, open.cause = open.reasons|s.reasons, err })
	m.fail(r, s.explain(), 0)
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

// fullEvery is how often a full disk is logged, since every write to it fails.
const fullEvery = 10 * time.Second

func (m *Manager) full(r *partition.Replica, err error) {
	if _, ok := m.fullLines.Admit(m.o.Clock.Now()); ok {
		msg := "disk is full: produce requests are refused until space is freed; reads and deletions continue"
		if !errors.Is(err, storage.ErrNoSpace) {
			msg = "out of file descriptors: requests that open a file fail; raise the limit (ulimit -n)"
		}
		m.o.Logger.Error(msg, "topic", r.Topic(), "partition", r.ID(), "err", err)
	}
}
