package repair

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/salvage"
)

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

// Repairer repairs the replicas of one disk. Round must not run beside Run or itself; the other methods may.
type Repairer struct {
	o        Options
	wake     chan struct{}
	evidence *salvage.Store
	standing atomic.Pointer[[]salvage.DamagedSegment]

	repaired, reindexed, scrubbedBytes atomic.Int64

	// Of Round.
	jobs     []*job
	replaced map[image.PartitionID]time.Time // when setting a log aside may be tried again
}

// New returns a Repairer that does nothing before Run and RunScrub.
func New(o Options) *Repairer {
	return &Repairer{
		o: o, wake: make(chan struct{}, 1), replaced: map[image.PartitionID]time.Time{},
		evidence: &salvage.Store{FS: o.FS, Now: o.StampTime, Logger: o.Logger, Limit: evidenceLimit, Evidence: true},
	}
}

// Wake makes the next round look for suspect segments.
func (m *Repairer) Wake() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

func (m *Repairer) paced(d time.Duration) time.Duration {
	return d / time.Duration(max(m.o.Speedup, 1))
}

func (m *Repairer) after(d time.Duration) time.Time { return m.o.Clock.Now().Add(m.paced(d)) }

// job is a replica with suspect or damaged segments.
type job struct {
	replica  *partition.Replica
	log      *storage.Log
	segments map[int64]*suspectSegment // by base offset
}

// reasons leaves out damage that the others have too: no leader would serve more, and all might withdraw at once.
func (j *job) reasons() (reasons fitness.Reasons) {
	for _, s := range j.segments {
		if s.damage == nil || s.shared {
			continue
		}
		reasons |= fitness.Damaged
		// Followers cannot get past damage that is uncommitted or cannot be patched, and a coordinator cannot load its partition.
		if s.unfit || s.damage.Offset >= j.log.HighWatermark() || strings.HasPrefix(j.replica.Topic(), "__") {
			reasons |= fitness.Blocking
		}
	}
	return reasons
}

type suspectSegment struct {
	suspected bool // since the last examination began
	due       time.Time
	pause     backoff.Delay[time.Duration]

	scan   *storage.Scan
	damage *storage.Damage // nil unless confirmed
	state  error           // why the damage is not repaired yet
	shared bool            // the batches are committed, an in-sync replica cannot read them either, and none has offered them
	unfit  bool            // the batches of an in-sync replica did not fit
}

// Run repairs until ctx ends.
func (m *Repairer) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if m.Round(ctx) {
			clock.Sleep(ctx, m.o.Clock, m.paced(repairPoll))
		} else {
			clock.Select(ctx, m.o.Clock, m.wake, nil, nil)
		}
	}
}

// Round does what is due, and reports whether work is left.
func (m *Repairer) Round(ctx context.Context) bool {
	m.collectSuspects()
	for _, job := range m.jobs {
		for _, base := range slices.Sorted(maps.Keys(job.segments)) {
			switch s := job.segments[base]; {
			case !m.o.Host.IsOpen(job.replica) || job.log != job.replica.Log():
				delete(job.segments, base)
			case m.o.Clock.Now().Before(s.due):
			case s.suspected || s.damage != nil:
				m.repairSegment(ctx, job, base, s)
			default:
				delete(job.segments, base)
			}
		}
		m.o.Host.SetDamage(job.replica, job.reasons())
	}
	m.jobs = slices.DeleteFunc(m.jobs, func(j *job) bool { return len(j.segments) == 0 || !m.o.Host.IsOpen(j.replica) })
	m.publishDamage()
	return len(m.jobs) > 0
}

func (m *Repairer) collectSuspects() {
	select {
	case <-m.wake:
	default:
		if len(m.jobs) > 0 {
			return // nothing new: standing damage must not cost a walk over all replicas at every poll
		}
	}
	for _, r := range m.o.Host.Replicas() {
		log := r.Log()
		if !log.Health().HasSuspects() {
			continue
		}
		i := slices.IndexFunc(m.jobs, func(j *job) bool { return j.replica == r })
		if i < 0 {
			i, m.jobs = len(m.jobs), append(m.jobs, &job{replica: r})
		}
		job := m.jobs[i]
		if job.log != log { // it is new, or has moved to another directory
			job.log, job.segments = log, map[int64]*suspectSegment{}
		}
		for _, base := range log.Health().TakeSuspects() {
			if job.segments[base] == nil {
				job.segments[base] = &suspectSegment{}
			}
			job.segments[base].suspected = true
		}
	}
}

// repairSegment examines a segment up to its next damaged place, and tries once to repair that.
func (m *Repairer) repairSegment(ctx context.Context, job *job, base int64, s *suspectSegment) {
	known := s.damage
	err := m.examine(ctx, job, base, s)
	if errors.Is(err, storage.ErrChanged) { // withdrawing may truncate the log; returning before the repair would repeat that forever
		s.scan = nil
		err = m.examine(ctx, job, base, s)
	}
	if s.damage == nil {
		*s = suspectSegment{due: m.after(examinePause), suspected: errors.Is(err, storage.ErrChanged)}
		if err != nil && !s.suspected && ctx.Err() == nil {
			m.o.Logger.Error("cannot examine a segment or rebuild its index", "partition", job.replica.String(), "segment", base, "err", err)
			s.due = m.after(failedExaminePause)
		}
		return
	}
	if known == nil || known.Offset != s.damage.Offset {
		m.o.Logger.Error("damaged records found; they are not served", "partition", job.replica.String(), "err", s.damage.CorruptError)
		s.pause.Reset()
		s.state, s.shared = errors.New("the repair is under way"), false
		m.publishDamage()
	}
	if dropped, err := job.log.DropDamaged(base); dropped {
		m.repaired.Add(1)
		m.o.Logger.Warn("removed a damaged segment; its copy in remote storage is served instead", "partition", job.replica.String(), "segment", base)
		*s = suspectSegment{}
		return
	} else if !errors.As(err, new(*storage.CorruptError)) {
		m.o.Host.Report(job.replica, err)
	}
	gaveUp, err := m.giveUpLostEnd(ctx, job, s.damage)
	if gaveUp {
		*s = suspectSegment{suspected: true, due: m.after(examinePause)}
		return
	}
	if !errors.Is(err, storage.ErrChanged) {
		m.o.Host.Report(job.replica, err)
	}
	offered := m.askReplicas(ctx, job, s.damage)
	s.shared = !offered.helps() && (s.shared || offered.damagedToo) && s.damage.Offset < job.log.HighWatermark()
	s.unfit = s.unfit || offered.patch == nil && offered.helps()
	if m.o.Host.SetDamage(job.replica, job.reasons()) {
		m.await(ctx, func() bool { return !slices.Contains(m.partitionOf(job.replica).ISR, m.o.NodeID) })
	}
	if err = m.refetch(ctx, job, s.damage, offered); err == nil { // the next round goes on from there
		if errors.Is(s.state, errPatched) { // a disk that does not keep what is written must not cause a loop
			s.due = m.after(failedExaminePause)
		}
		s.state = errPatched
		return
	}
	previous, pause := s.pause.Last(), s.pause.Next(firstRepairPause, lastRepairPause)
	if previous < pause && pause == lastRepairPause || len(m.partitionOf(job.replica).Replicas) == 1 && previous == 0 {
		m.o.Logger.Warn("cannot repair damaged records; see docs/operate/recovery.md", "partition", job.replica.String(), "offset", s.damage.Offset, "err", err)
	}
	s.state, s.due = err, m.after(pause)
}

// examine sets s.damage. Known damage costs one batch, since its scan stands there.
func (m *Repairer) examine(ctx context.Context, job *job, base int64, s *suspectSegment) (err error) {
	if s.damage = nil; s.scan == nil {
		if s.scan = job.log.NewScan(base); s.scan == nil {
			return nil
		}
	}
	s.damage, err = s.scan.Examine(ctx, func(bad *storage.CorruptError) {
		m.reindexed.Add(1)
		m.o.Logger.Warn("rebuilt a bad index", "partition", job.replica.String(), "err", bad.Err)
	})
	return err
}

// partitionOf returns the partition in the latest image, or one without replicas if it is gone.
func (m *Repairer) partitionOf(r *partition.Replica) *image.Partition {
	if p := m.o.Host.Image().Partition(image.PartitionID{Topic: r.TopicID(), Partition: r.ID()}); p != nil {
		return p
	}
	return &image.Partition{Leader: partition.None}
}

func (m *Repairer) publishDamage() {
	var list []salvage.DamagedSegment
	for _, job := range m.jobs {
		for _, base := range slices.Sorted(maps.Keys(job.segments)) {
			if r, s := job.replica, job.segments[base]; s.damage != nil {
				d := s.damage
				list = append(list, salvage.DamagedSegment{
					Topic: r.Topic(), Partition: r.ID(), File: filepath.Join(d.Dir, d.File), Offset: d.Offset,
					Leads: r.Status().Leading, State: fmt.Sprintf("%.1000s", s.state.Error()),
					Postponed: errors.Is(s.state, errPostponed),
				})
			}
		}
	}
	m.standing.Store(&list)
}

// StandingDamage returns the damage that is not repaired yet. The caller must not change the list.
func (m *Repairer) StandingDamage() []salvage.DamagedSegment {
	if list := m.standing.Load(); list != nil {
		return *list
	}
	return nil
}

// HasDamage reports whether the log of a partition has damage that is not repaired yet.
func (m *Repairer) HasDamage(topic string, partition int32) bool {
	return slices.ContainsFunc(m.StandingDamage(), func(d salvage.DamagedSegment) bool {
		return d.Topic == topic && d.Partition == partition
	})
}

// ListEvidence returns the evidence of repairs in a log directory.
func (m *Repairer) ListEvidence(dir string) ([]salvage.Copy, error) { return m.evidence.List(dir) }

// NoteSetAside counts a log that is fetched again as a repair, and records why it is kept at path.
func (m *Repairer) NoteSetAside(path, topic string, partition int32, cause error) {
	m.repaired.Add(1)
	if err := m.evidence.NoteLog(path, topic, partition, cause); err != nil {
		m.o.Logger.Warn("cannot note why a log was set aside; weir doctor will not list it", "dir", path, "err", err)
	}
}

// ExpireEvidence deletes the damaged bytes in a log directory that have been kept long enough.
func (m *Repairer) ExpireEvidence(dir string, now time.Time) error {
	return m.evidence.Expire(dir, now)
}

// Counts is a summary for metrics. All but Damaged count from the start.
type Counts struct{ Damaged, Repaired, Reindexed, ScrubbedBytes, ScrubPasses int64 }

// Counts takes no lock. It leaves ScrubPasses to the Host.
func (m *Repairer) Counts() Counts {
	return Counts{
		Damaged:       int64(len(m.StandingDamage())),
		Repaired:      m.repaired.Load(),
		Reindexed:     m.reindexed.Load(),
		ScrubbedBytes: m.scrubbedBytes.Load(),
	}
}
