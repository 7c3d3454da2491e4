package replication

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/mirrored"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/salvage"
)

// A replica whose topic has become a mirror takes no role until it has dropped the records that the source lacks; see
// mirrored/reversal.go. Their copy can take long, so a task makes it and not the goroutine that applies images.

// dropPause is how long a replica that could not drop its records waits, unless its topic's state changes.
const dropPause = 10 * time.Second

// drops are the replicas that have yet to drop records.
type drops struct {
	m *Manager
	o *Options

	mu      sync.Mutex
	pending map[image.PartitionID]*drop // nil until the first
	running map[*disk]bool              // the disks whose task is at work
}

// drop is one replica's work. The task alone notes what is kept; drops.mu guards the fields below that.
type drop struct {
	replica *partition.Replica
	start   mirror.Cut

	keptTail, keptWhole bool

	taken   bool          // by a task
	tried   *mirror.Topic // the state of the last attempt
	retryAt time.Time
	err     error
}

// holdForDrop reports whether a replica must not take its role yet, and notes the work. It ends a role from before the start.
func (s *drops) holdForDrop(r *partition.Replica) bool {
	start, ok := mirrored.Of(r).Start()
	if !ok || r.Status().LeaderEpoch >= start.Epoch {
		return false
	}
	k := replicaKey(r)
	s.mu.Lock()
	d := s.pending[k]
	s.mu.Unlock()
	if d != nil && d.replica == r {
		return true
	}
	r.Retire(&partition.NotLeaderError{Topic: r.Topic(), Partition: r.ID(), Leader: partition.None, LeaderEpoch: r.Status().LeaderEpoch})
	s.m.leadsNot(r)
	s.m.fetchers.Stop(r)
	if !mirrored.Of(r).MustDrop() {
		return false
	}
	s.mu.Lock()
	if s.pending == nil {
		s.pending = map[image.PartitionID]*drop{}
	}
	s.pending[k] = &drop{replica: r, start: start}
	s.mu.Unlock()
	return true
}

// start starts a disk's task if some of its work is due.
func (s *drops) start(on *disk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running[on] || len(s.pending) == 0 {
		return
	}
	now := s.o.Clock.Now()
	var due []*drop
	for _, k := range slices.SortedFunc(maps.Keys(s.pending), image.PartitionID.Compare) {
		d := s.pending[k]
		owner := cmp.Or(s.m.diskOf(d.replica), on) // any disk may clear the entry of a closed replica
		isDue := d.tried != mirrored.Of(d.replica).Topic() || !now.Before(d.retryAt)
		if owner == on && isDue && !d.taken {
			d.taken = true
			due = append(due, d)
		}
	}
	if len(due) > 0 {
		s.running[on] = true
		clock.Go(s.o.Clock, func() { s.runDrops(on, due) })
	}
}

// runDrops ends early by the errors of closed logs. The next Tick gives the replicas that are done their roles.
func (s *drops) runDrops(on *disk, due []*drop) {
	var done []*drop
	for _, d := range due {
		if s.attemptDrop(d) {
			done = append(done, d)
		}
	}
	// A crash must not bring back a high watermark that covers other records.
	for _, disk := range s.m.disks {
		if slices.ContainsFunc(done, func(d *drop) bool { return s.m.disks.byLog(d.replica.Log()) == disk }) {
			disk.saveHighWatermarks()
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range done {
		if k := replicaKey(d.replica); s.pending[k] == d {
			delete(s.pending, k)
			s.m.ledger.retryLater(k)
		}
	}
	for _, d := range due {
		d.taken = false
	}
	delete(s.running, on)
}

// attemptDrop reports whether the work is done, or no longer needed.
func (s *drops) attemptDrop(d *drop) bool {
	r := d.replica
	t := mirrored.Of(r).Topic()
	if start, _ := mirrored.Of(r).Start(); start != d.start || t == nil || !s.m.isOpen(r) {
		return true
	}
	err := s.dropRecords(d, t.DropWithoutCopy)
	if err == nil || errors.Is(err, storage.ErrClosed) && !s.m.isOpen(r) {
		return true
	}
	pause, cleaning := s.m.paced(dropPause), errors.Is(err, storage.ErrCleaning)
	if cleaning { // it stops within moments
		pause = 0
	}
	s.mu.Lock()
	repeated := d.err != nil && d.tried == t && !errors.Is(d.err, storage.ErrCleaning)
	d.tried, d.retryAt, d.err = t, s.o.Clock.Now().Add(pause), err
	s.mu.Unlock()
	if !repeated && !cleaning && !errors.Is(err, storage.ErrClosed) {
		s.o.Logger.Error("the replica is unavailable until it can drop the records that its mirror's source lacks; "+
			"see weir mirror --describe",
			"partition", r.String(), "from", d.start.Offset, "err", err)
	}
	return false
}

func (s *drops) dropRecords(d *drop, withoutCopy bool) error {
	r, from := d.replica, d.start.Offset
	end := r.Log().LogEnd()
	if !d.keptTail {
		dropped, err := s.keepDropped(r, from, dropCause(r, d.start), withoutCopy)
		if err != nil {
			return fmt.Errorf("the records from offset %d on cannot be kept aside: %w", from, err)
		}
		if d.keptTail = true; dropped.Offsets > 0 {
			mirrored.Of(r).SetDropped(d.start, dropped)
		}
	}
	// A compacted log is emptied: the dropped records may have replaced older values, here or on a leader from which this replica
	// has copied the log. The source has the rest, but may be lost before it is copied. The tail has the first claim on space.
	scope := partition.DropTail
	if r.Log().Config().CleanupCompact {
		scope = partition.DropAll
	} else if withoutCopy {
		scope = partition.DropTailOrAll
	}
	if scope == partition.DropAll && !d.keptWhole && r.Log().LogStart() < from {
		_, err := s.keepDropped(r, 0, dropCause(r, d.start)+", and its compacted log was emptied", withoutCopy)
		if err != nil {
			return fmt.Errorf("the compacted log, which must be emptied, cannot be kept aside: %w", err)
		}
		d.keptWhole = true
	}
	if err := r.Drop(from, scope); err != nil {
		return err
	}
	notice.Report(s.o.Logger, notice.MirrorRecordsDropped, r.Topic(),
		"partition", r.ID(), "from", min(from, end), "to", end-1, "log_end", r.Log().LogEnd())
	return nil
}

// keepDropped copies the log from an offset on.
func (s *drops) keepDropped(
	r *partition.Replica, from int64, cause string, withoutCopy bool,
) (dropped mirrored.Dropped, err error) {
	log := r.Log()
	from = max(from, log.LogStart())
	if from >= log.LogEnd() {
		return dropped, nil
	}
	c, err := s.m.disks.byLog(r.Log()).salvage.KeepDropped(log, from, cause, withoutCopy)
	if err != nil {
		return dropped, err
	}
	dropped.Offsets = c.End - from
	if c.Bytes > 0 {
		dropped.Path = c.Path
		s.o.Logger.Info("kept a copy of the records to be dropped; "+
			"read its files with weir dump-log --print-data-log --files FILE",
			"partition", r.String(), "from", c.From, "to", c.KeptEnd-1, "dir", c.Path, "kept_for", salvage.Retention)
	}
	if withoutCopy && (from < c.From || c.KeptEnd < c.End) {
		s.o.Logger.Warn("dropping records without a whole copy, as the operator has accepted",
			"partition", r.String(), "from", from, "to", c.End-1)
	}
	return dropped, nil
}

// dropCause marks the copies that one reversal has made of a topic.
func dropCause(r *partition.Replica, start mirror.Cut) string {
	return fmt.Sprintf("topic id %s became a mirror in leader epoch %d", r.TopicID(), start.Epoch)
}

// recallDropped finds what a replica has dropped in an earlier run.
func (s *drops) recallDropped(r *partition.Replica) {
	start, ok := mirrored.Of(r).Start()
	if !ok {
		return
	}
	c, err := s.m.disks.byLog(r.Log()).salvage.FindDropped(r.Log(), dropCause(r, start))
	if err != nil {
		s.o.Logger.Warn("cannot list the copies of dropped records", "partition", r.String(), "err", err)
	}
	dropped := mirrored.Dropped{Offsets: c.End - c.From}
	if c.Bytes > 0 {
		dropped.Path = c.Path
	}
	mirrored.Of(r).SetDropped(start, dropped)
}

// MirrorBlocked reports the partitions of a topic that this broker should lead, but that have records to drop first.
func (m *Manager) MirrorBlocked(topic uuid.UUID) (list []mirror.Status) {
	img, s := m.image.Load(), &m.drops
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, d := range s.pending {
		p, t := img.Partition(k), mirrored.Of(d.replica).Topic()
		if k.Topic != topic || p == nil || t == nil || p.Leader != m.o.NodeID || !m.isOpen(d.replica) {
			continue
		}
		status := mirror.Status{
			Topic: d.replica.Topic(), TopicID: topic, Partition: k.Partition, LeaderEpoch: p.LeaderEpoch, Counter: t.Counter, State: t.State,
			End: min(d.start.Offset, d.replica.Log().HighWatermark()), SourceStart: -1, SourceEnd: -1, ContactAgeMs: -1,
		}
		if errors.Is(d.err, storage.ErrCleaning) {
			status.Retry = mirror.Problem{Cause: mirror.Failed, Message: d.err.Error()}
		} else if d.err != nil && d.tried == t {
			status.Stop = mirror.Problem{Cause: mirror.Failed, Message: d.err.Error()}
		}
		list = append(list, status)
	}
	slices.SortFunc(list, func(a, b mirror.Status) int { return int(a.Partition - b.Partition) })
	return list
}
