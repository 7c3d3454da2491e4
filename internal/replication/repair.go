package replication

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/replication/partition"
	"weir/internal/storage"
	"weir/internal/storage/salvage"
)

// One goroutine examines the segments that reads and the scrub suspect. It rebuilds bad indexes, and overwrites damaged
// batches with another replica's (refetch.go). Meanwhile the replica stays open and keeps following, and only reads of the
// damaged place fail. So replicas that are damaged in different places repair each other. See resign.go for its role.

const (
	// A repair that has failed is tried again after pauses that grow between these two.
	firstRepairPause, lastRepairPause = 100 * time.Millisecond, 10 * time.Second
	// examinePause separates two examinations of a segment, and failedExaminePause does after one that failed.
	examinePause, failedExaminePause = time.Second, time.Minute
	// repairPoll is how often the goroutine looks for due work while it knows of damage.
	repairPoll = 100 * time.Millisecond
	// evidenceLimit bounds the damaged bytes that are kept in a log directory.
	evidenceLimit = 1 << 30
)

var errPatched = errors.New("it was overwritten and is yet to be verified")

type repairs struct {
	wake     chan struct{}
	evidence *salvage.Store
	standing atomic.Pointer[[]salvage.DamagedSegment]

	repaired, reindexed, scrubbedBytes, scrubPasses atomic.Int64

	// Of the goroutine.
	jobs     map[*partition.Replica]*repairJob
	replaced map[key]time.Time // when setting a log aside may be tried again
}

// repairJob is a replica with suspect or damaged segments.
type repairJob struct {
	replica  *partition.Replica
	log      *storage.Log
	segments map[int64]*suspectSegment // by base offset
	resigned bool                      // the controller was told that the replica is offline
	unfit    bool                      // another replica's batches did not fit
	forced   bool                      // it has resigned once although the partition could not spare it
}

type suspectSegment struct {
	suspected bool // since the last examination began
	due       time.Time
	pause     time.Duration

	scan   *storage.Scan
	damage *storage.Damage // nil unless confirmed
	state  error           // why the damage is not repaired yet
	shared bool            // the batches are committed, an in-sync replica cannot read them either, and none has offered them
}

func (m *Manager) runRepairs(ctx context.Context) {
	for ctx.Err() == nil {
		if m.repairRound(ctx) {
			clock.Sleep(ctx, m.o.Clock, m.paced(repairPoll))
			continue
		}
		clock.Select(ctx, m.o.Clock, m.repairs.wake, nil, nil)
	}
}

// repairRound does what is due, and reports whether work is left.
func (m *Manager) repairRound(ctx context.Context) bool {
	m.collectSuspects()
	for _, r := range m.ordered(slices.Collect(maps.Keys(m.repairs.jobs))) {
		job := m.repairs.jobs[r]
		if !m.isCurrent(r) {
			delete(m.repairs.jobs, r)
			continue
		}
		if job.log != r.Log() { // it has moved to another directory
			job.log = r.Log()
			clear(job.segments)
		}
		for _, base := range slices.Sorted(maps.Keys(job.segments)) {
			switch s := job.segments[base]; {
			case s == nil || m.o.Clock.Now().Before(s.due): // nil: the log was set aside
			case s.suspected || s.damage != nil:
				m.repairSegment(ctx, job, base, s)
			default:
				delete(job.segments, base)
			}
		}
		m.adjustRole(job)
		if len(job.segments) == 0 {
			delete(m.repairs.jobs, r)
		}
	}
	m.publishDamage()
	return len(m.repairs.jobs) > 0
}

func (m *Manager) collectSuspects() {
	select {
	case <-m.repairs.wake:
	default:
		if len(m.repairs.jobs) > 0 {
			return // nothing new: standing damage must not cost a walk over all replicas at every poll
		}
	}
	if m.repairs.jobs == nil {
		m.repairs.jobs, m.repairs.replaced = map[*partition.Replica]*repairJob{}, map[key]time.Time{}
	}
	m.Each(func(r *partition.Replica) {
		log := r.Log()
		if !log.HasSuspects() {
			return
		}
		job := m.repairs.jobs[r]
		if job == nil {
			job = &repairJob{replica: r, log: log, segments: map[int64]*suspectSegment{}}
			m.repairs.jobs[r] = job
		}
		for _, base := range log.TakeSuspects() {
			if job.segments[base] == nil {
				job.segments[base] = &suspectSegment{}
			}
			job.segments[base].suspected = true
		}
	})
}

// repairSegment examines a segment up to its next damaged place, and tries once to repair that.
func (m *Manager) repairSegment(ctx context.Context, job *repairJob, base int64, s *suspectSegment) {
	known := s.damage
	err := m.examine(ctx, job, base, s)
	if errors.Is(err, storage.ErrChanged) { // resigning may truncate the log; returning before the repair would repeat that forever
		s.scan = nil
		err = m.examine(ctx, job, base, s)
	}
	if s.damage == nil {
		*s = suspectSegment{due: m.o.Clock.Now().Add(m.paced(examinePause)), suspected: errors.Is(err, storage.ErrChanged)}
		if err != nil && !s.suspected && ctx.Err() == nil {
			m.o.Logger.Error("cannot examine a segment or rebuild its index", "partition", job.replica.String(), "segment", base, "err", err)
			s.due = m.o.Clock.Now().Add(m.paced(failedExaminePause))
		}
		return
	}
	if known == nil || known.Offset != s.damage.Offset {
		m.o.Logger.Error("damaged records found; they are not served", "partition", job.replica.String(), "err", s.damage.CorruptError)
		s.state, s.pause, s.shared = errors.New("the repair is under way"), 0, false
		m.publishDamage()
	}
	offered := m.askReplicas(ctx, job, s.damage)
	s.shared = !offered.helps() && (s.shared || offered.damagedToo) && s.damage.Offset < job.log.HighWatermark()
	if m.adjustRole(job) {
		m.awaitPartition(ctx, job.key(), func(p *image.Partition) bool { return !slices.Contains(p.ISR, m.o.NodeID) })
	}
	if err = m.refetch(ctx, job, s.damage, offered); err == nil { // the next round goes on from there
		if errors.Is(s.state, errPatched) { // a disk that does not keep what is written must not cause a loop
			s.due = m.o.Clock.Now().Add(m.paced(failedExaminePause))
		}
		s.state = errPatched
		return
	}
	if s.pause < lastRepairPause && 2*s.pause >= lastRepairPause || len(m.partitionOf(job.key()).Replicas) == 1 && s.pause == 0 {
		m.o.Logger.Warn("cannot repair damaged records; see docs/operate/recovery.md", "partition", job.replica.String(), "offset", s.damage.Offset, "err", err)
	}
	s.state, s.pause = err, min(max(2*s.pause, firstRepairPause), lastRepairPause)
	s.due = m.o.Clock.Now().Add(m.paced(s.pause))
}

// examine sets s.damage. Known damage costs one batch, since its scan stands there.
func (m *Manager) examine(ctx context.Context, job *repairJob, base int64, s *suspectSegment) (err error) {
	if s.damage = nil; s.scan == nil {
		if s.scan = job.log.NewScan(base); s.scan == nil {
			return nil
		}
	}
	s.damage, err = s.scan.Examine(ctx, func(bad *storage.CorruptError) {
		m.repairs.reindexed.Add(1)
		m.o.Logger.Warn("rebuilt a bad index", "partition", job.replica.String(), "err", bad.Err)
	})
	return err
}

// isCurrent reports whether a replica is still the one that this broker serves.
func (m *Manager) isCurrent(r *partition.Replica) bool {
	current, err := m.Replica(r.TopicID(), r.ID())
	return err == nil && current == r
}

func (j *repairJob) key() key { return key{j.replica.TopicID(), j.replica.ID()} }

// partitionOf returns the partition in the latest image, or one without replicas if it is gone.
func (m *Manager) partitionOf(k key) *image.Partition {
	if p := m.image.Load().Partition(image.PartitionID{Topic: k.topic, Partition: k.partition}); p != nil {
		return p
	}
	return &image.Partition{Leader: partition.None}
}

func (m *Manager) publishDamage() {
	var list []salvage.DamagedSegment
	for r, job := range m.repairs.jobs {
		for _, s := range job.segments {
			if d := s.damage; d != nil {
				list = append(list, salvage.DamagedSegment{
					Topic: r.Topic(), Partition: r.ID(), File: filepath.Join(d.Dir, d.File), Offset: d.Offset,
					Leads: r.Status().Leading, State: fmt.Sprintf("%.1000s", s.state.Error()),
				})
			}
		}
	}
	m.repairs.standing.Store(&list)
}

func (m *Manager) standingDamage() []salvage.DamagedSegment {
	if list := m.repairs.standing.Load(); list != nil {
		return *list
	}
	return nil
}

// Damage reports the damage that is not repaired yet, and the evidence of repairs.
func (m *Manager) Damage() (salvage.DamageReport, error) {
	var evidence []salvage.Copy
	for _, d := range m.o.Dirs.Dirs() {
		copies, err := m.repairs.evidence.List(d.Path)
		if err != nil {
			return salvage.DamageReport{}, err
		}
		evidence = append(evidence, copies...)
	}
	return salvage.NewDamageReport(slices.Clone(m.standingDamage()), evidence), nil
}

// RepairCounts is a summary for metrics. All but Damaged count from the start.
type RepairCounts struct{ Damaged, Repaired, Reindexed, ScrubbedBytes, ScrubPasses int64 }

// RepairCounts takes no lock.
func (m *Manager) RepairCounts() RepairCounts {
	r := &m.repairs
	return RepairCounts{int64(len(m.standingDamage())), r.repaired.Load(), r.reindexed.Load(), r.scrubbedBytes.Load(), r.scrubPasses.Load()}
}
