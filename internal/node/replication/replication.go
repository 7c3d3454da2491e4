// Package replication holds every partition replica of this broker and keeps
// them as the cluster image says: logs are created, replicas become leaders or
// followers, deleted topics go away, configurations take effect.
//
//	image delta ─▶ apply.go ─▶ transfer.go: a planned change of leader waits for the last records
//	                       │       └─▶ undecided.go: a former leader asks what became of its last writes
//	                       └─▶ plan.go, dispatch.go: which disk has to do what
//	each disk (disk.go):
//	  batch.go, place.go ─▶ storage/dirs (create, delete), partition.Replica (Lead, Follow, Retire, SetConfig)
//	                    ├─▶ verdicts.go, ledger.go ─▶ fitness: may it serve? ─▶ assign.go: to the controller
//	                    ├─▶ package fetch: which leader to copy each partition from
//	                    └─▶ mirror*.go ─▶ package mirrored: how a mirror differs from a follower
//	  upkeep.go: flushes, retention and checkpoints; shortage.go: early retention
//	  runaways.go ─▶ package runaway: which topics a nearly full disk refuses
//	  isr.go: ISR changes, to the controller
//	  move.go: copies to other disks
//	  repairhost.go ─▶ package repair: the scrub and repairs
//	leaders ─────▶ package fetch ─▶ partition.Replica (append, truncate), fetchhost.go
//	followers ───▶ starts.go: their waiting fetches end when they have more to ask for
//
// The Manager applies images and looks replicas up. Whatever may wait for a disk runs in that disk's goroutines.
package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/tally"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
	"weir/internal/node/network/window"
	"weir/internal/node/replication/fetch"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

// NotHostedError says that this broker has no replica of the partition.
type NotHostedError struct {
	Topic     uuid.UUID
	Partition int32
}

func (e *NotHostedError) Error() string {
	return fmt.Sprintf("this broker holds no replica of partition %d of topic %s", e.Partition, e.Topic)
}

// OfflineError says that this broker's replica cannot be used, and why.
type OfflineError struct {
	Topic     string
	Partition int32
	Err       error
}

func (e *OfflineError) Error() string {
	return fmt.Sprintf("the replica of %s-%d is offline: %v", e.Topic, e.Partition, e.Err)
}
func (e *OfflineError) Unwrap() error { return e.Err }

// ErrRecovering is why a replica is offline whose log is still being recovered: it will be back by itself.
var ErrRecovering = errors.New("its log is being recovered")

// Options is what a Manager is made of.
type Options struct {
	NodeID  int32
	FS      vfs.FS
	Dirs    *dirs.Set
	Clock   clock.Clock
	Logger  *slog.Logger
	Buffers *batch.Pool
	Static  *config.Static

	Intervals Intervals
	MaxLag    time.Duration // replica.lag.time.max.ms
	// Controller takes the directories that new replicas were put in.
	Controller Controller
	// Leaderships is told which replicas lead and which do not; nil: nobody is.
	Leaderships Leaderships
	// Epoch is this broker's registered epoch, negative before its registration.
	Epoch func() int64
	// Connect makes a connection to the leader with that id, named for logs by who.
	Connect func(leader int32, who string) Peer
	Fetch   fetch.Settings
	// Cores is how many cores the default number of fetchers is sized for; 0: one fetcher for each leader.
	Cores int
	// Window is the memory by which fetches over long links may grow; nil: they keep their configured sizes.
	Window *window.Budget
	// Contact reports how recently a follower has fetched; nil: only MaxLag applies.
	Contact func(broker int32) isr.Contact
	// Waited is partition.Options.Waited for all replicas.
	Waited func(follower int32, w isr.Wait)
	// DeletionTime returns the wall time by which records, producers and kept copies expire; nil: the Clock's.
	DeletionTime func() time.Time
	// StampTime returns the wall time from which a kept copy's age counts; nil: the Clock's.
	StampTime func() time.Time
	Pace      Pace

	// Remote knows the remote segments. Without it the replicas of tiered topics stay offline.
	Remote storage.Remote
}

// Pace fits background work into the short runs of a simulation. A broker uses the zero value.
type Pace struct {
	ApplyDelay func()        // called before a disk takes its work from an image
	ApplyWait  time.Duration // for such a disk; 0: maxApplyWait

	Tick      time.Duration // between two rounds of periodic tasks; 0: 500 ms
	Speedup   int           // divides the pauses and timeouts of the repair and the scrub; 0 counts as 1
	MoveChunk int           // bytes that a move copies at a time; 0: 1 MiB
	MovePause time.Duration // after each chunk, and before the copy replaces its log
	SyncDelay func()        // see partition.Syncer

	WriteBehindChunk int64         // see storage.WriteBehindOptions
	WriteBehindDelay time.Duration // 0: Intervals.RecoveryPoints

	TransferSpeedup int // divides the timeouts of a leadership transfer; 0 counts as 1

	FollowerDelay func(*partition.Replica) // called with no lock held, before a fetcher writes to a log
}

// paced shortens a pause as Options.Pace asks.
func (m *Manager) paced(d time.Duration) time.Duration {
	return d / time.Duration(max(m.o.Pace.Speedup, 1))
}

// Intervals are how often the logs are looked after.
type Intervals struct {
	InitialDelay   time.Duration // log.initial.task.delay.ms: before the first retention check
	Retention      time.Duration // log.retention.check.interval.ms
	HighWatermarks time.Duration // replica.high.watermark.checkpoint.interval.ms
	RecoveryPoints time.Duration // log.flush.offset.checkpoint.interval.ms
	LogStarts      time.Duration // log.flush.start.offset.checkpoint.interval.ms
	Producers      time.Duration // producer.id.expiration.check.interval.ms
}

// Controller carries a request to the active controller.
type Controller interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
}

// Leaderships follows which replicas of this broker lead. It is told after the
// replica has taken its role, and again when nothing changed; it must not block.
// Calls for different partitions may overlap. LeadsNot comes early if the replica's disk hangs.
type Leaderships interface {
	Leads(r *partition.Replica, leaderEpoch int32)
	LeadsNot(r *partition.Replica)
}

// AllLeaderships passes each call on to all its elements, in order.
type AllLeaderships []Leaderships

// Leads implements Leaderships.
func (all AllLeaderships) Leads(r *partition.Replica, leaderEpoch int32) {
	for _, l := range all {
		l.Leads(r, leaderEpoch)
	}
}

// LeadsNot implements Leaderships.
func (all AllLeaderships) LeadsNot(r *partition.Replica) {
	for _, l := range all {
		l.LeadsNot(r)
	}
}

// Manager is all replicas of a broker.
type Manager struct {
	o     Options
	began time.Time
	// common are the options that all replicas share, so that their method values are allocated once.
	common partition.Options

	mu       stripedLock
	replicas map[image.PartitionID]*entry
	sorted   atomic.Pointer[replicaList] // see snapshot

	disks       disks
	dispatcher  dispatcher
	startup     startup
	ledger      ledger
	isrs        isrChecks
	fetchers    *fetch.Fetchers
	transfers   transfers
	undecided   undecidedWrites
	moves       moves
	refills     refills
	leaderSizes *leaderSizes
	drops       drops
	starts      starts
	stalls      stalls
	racks       rackState
	scrubPasses scrubPasses

	// throttles bound what is copied while replicas catch up.
	throttles struct{ leader, follower, logDirs *Throttle }
	image     atomic.Pointer[image.Image]

	stats struct {
		Shrinks, Expands, Refused atomic.Int64 // ISR changes
		Truncated                 atomic.Int64 // records that followers gave up
	}

	effective atomic.Pointer[config.Effective]
	defaults  atomic.Pointer[config.Topic] // by effective
	fullLines *loggers.Limiter             // about a full disk

	joined atomic.Bool // the replicas follow the image; see startup.join
}

// entry is a replica, or the reason why there is none to use.
type entry struct {
	replica *partition.Replica
	disk    *disk // of replica
	offline *OfflineError
}

// New makes a Manager that has seen no image.
func New(o Options) *Manager {
	if o.DeletionTime == nil {
		o.DeletionTime = o.Clock.Now
	}
	if o.StampTime == nil {
		o.StampTime = o.Clock.Now
	}
	m := &Manager{o: o, began: o.Clock.Now(), replicas: map[image.PartitionID]*entry{}}
	m.fullLines = loggers.NewLimiter(1, 1/fullEvery.Seconds())
	m.dispatcher.m = m
	m.startup = startup{m: m, o: &m.o, removed: map[checkpoint.TopicPartition][]uuid.UUID{}}
	m.ledger = ledger{
		m:        m,
		o:        &m.o,
		states:   map[image.PartitionID]*state{},
		unsent:   map[image.PartitionID]struct{}{},
		retry:    map[image.PartitionID]struct{}{},
		assigned: make(chan struct{}, 1),
	}
	m.isrs = isrChecks{m}
	m.transfers = transfers{m: m, o: &m.o, skipped: map[int32]time.Time{}}
	m.undecided = undecidedWrites{m: m, o: &m.o, byLeader: map[int32][]formerLeader{}}
	m.moves = moves{m: m, o: &m.o}
	m.refills.m = m
	m.leaderSizes = newLeaderSizes(&m.o)
	m.drops = drops{m: m, o: &m.o, running: map[*disk]bool{}}
	m.racks = rackState{m: m, o: &m.o}
	m.stalls.queue = storage.NewChanges(storage.Stalls)
	for _, dir := range o.Dirs.AllDirs() {
		m.disks = append(m.disks, newDisk(m, dir))
	}
	samples, sampleMs := int(o.Static.Int("replication.quota.window.num")), int64(o.Static.Int("replication.quota.window.size.seconds"))*1000
	m.throttles.leader, m.throttles.follower = newThrottle(o.Clock, samples, sampleMs), newThrottle(o.Clock, samples, sampleMs)
	m.throttles.logDirs = newThrottle(o.Clock, int(o.Static.Int("alter.log.dirs.replication.quota.window.num")),
		1000*int64(o.Static.Int("alter.log.dirs.replication.quota.window.size.seconds")))
	m.fetchers = newFetchers(m)
	m.image.Store(image.New())
	m.setEffective(config.NewEffective(o.Static, nil, nil))
	m.dispatcher.view.Store(&view{
		image:        m.image.Load(),
		settings:     m.Effective(),
		inherited:    policy.Inherit(m.image.Load(), m.Effective()),
		flushed:      findFlushedTopics(m.image.Load(), m.Effective()),
		flushChanges: 1,
	})
	m.common = partition.Options{
		Self: o.NodeID, Clock: o.Clock, Buffers: o.Buffers, Failed: m.report, Due: m.isrs.add,
		Truncating: m.prepareTruncation, AllowRefetch: m.ledger.allowRefetch,
		InISR: m.inISRAt, Unsettled: m.isrs.addUnsettled, Syncer: &partition.Syncer{Delay: o.Pace.SyncDelay},
		Waited: m.o.Waited,
	}
	return m
}

func (m *Manager) setEffective(e *config.Effective) {
	defaults, _ := e.StoredTopic(nil) // topicConfig logs what is skipped
	m.defaults.Store(defaults)
	m.effective.Store(e)
}

// Effective is the broker's configuration with its dynamic values.
func (m *Manager) Effective() *config.Effective { return m.effective.Load() }

// Replica finds a replica. *NotHostedError, *OfflineError.
func (m *Manager) Replica(topic uuid.UUID, p int32) (*partition.Replica, error) {
	e := m.lookUp(image.PartitionID{Topic: topic, Partition: p})
	switch {
	case e == nil:
		return nil, &NotHostedError{topic, p}
	case e.offline != nil:
		return nil, e.offline
	}
	return e.replica, nil
}

func (m *Manager) lookUp(k image.PartitionID) *entry {
	stripe := m.mu.stripeOf(k)
	stripe.RLock()
	e := m.replicas[k]
	stripe.RUnlock()
	return e
}

// diskOf returns nil unless the replica is open.
func (m *Manager) diskOf(r *partition.Replica) *disk {
	if e := m.lookUp(replicaKey(r)); e != nil && e.replica == r {
		return e.disk
	}
	return nil
}

// isOpen reports whether a replica is still the one that this broker serves.
func (m *Manager) isOpen(r *partition.Replica) bool { return m.diskOf(r) != nil }

// Each calls f for every usable replica, in the order of their names.
func (m *Manager) Each(f func(r *partition.Replica)) {
	for _, r := range m.list() {
		f(r)
	}
}

// replicaList is the usable replicas as they were after so many writes under Manager.mu.
type replicaList struct {
	writes   uint64
	replicas []*partition.Replica
	byDisk   map[*disk][]*partition.Replica
}

// list returns the usable replicas.
func (m *Manager) list() []*partition.Replica { return slices.Clone(m.snapshot().replicas) }

// snapshot sorts the replicas only after a change. The caller must not change the result.
func (m *Manager) snapshot() *replicaList {
	m.mu.RLock()
	if l := m.sorted.Load(); l != nil && l.writes == m.mu.writes {
		m.mu.RUnlock()
		return l
	}
	l := &replicaList{writes: m.mu.writes, byDisk: map[*disk][]*partition.Replica{}}
	var open []entry
	for _, e := range m.replicas {
		if e.replica != nil {
			open = append(open, *e)
		}
	}
	m.mu.RUnlock()

	slices.SortFunc(open, func(a, b entry) int { return compareNames(a.replica, b.replica) })
	for _, e := range open {
		l.replicas = append(l.replicas, e.replica)
		l.byDisk[e.disk] = append(l.byDisk[e.disk], e.replica)
	}
	m.sorted.Store(l)
	return l
}

// compareNames orders replicas, so that no behaviour depends on the order of a map.
func compareNames(a, b *partition.Replica) int {
	return cmp.Or(strings.Compare(a.Topic(), b.Topic()), cmp.Compare(a.ID(), b.ID()))
}

// Counts is a summary for metrics.
type Counts struct {
	Partitions, Leaders, Offline, UnderReplicated, UnderMinISR, AtMinISR, Reassigning int
	// ISR changes since the start, and those that the controller refused.
	ISRShrinks, ISRExpands, ISRRefused int64
	// Truncated are the records that were cut from logs since the start because their leaders did not have them.
	Truncated int64
}

// Counts walks all replicas.
func (m *Manager) Counts() Counts {
	var c Counts
	img := m.image.Load()
	m.mu.RLock()
	for _, e := range m.replicas {
		if e.offline != nil {
			c.Offline++
		}
	}
	m.mu.RUnlock()
	m.Each(func(r *partition.Replica) {
		c.Partitions++
		h, leads := r.Health()
		if !leads {
			return
		}
		c.Leaders++
		c.UnderReplicated += tally.OneIf(m.UnderReplicated(r, h))
		c.UnderMinISR += tally.OneIf(h.InSync < h.Need)
		c.AtMinISR += tally.OneIf(h.InSync == h.Need)
		p := img.Partition(image.PartitionID{Topic: r.TopicID(), Partition: r.ID()})
		c.Reassigning += tally.OneIf(p != nil && len(p.Adding)+len(p.Removing) > 0)
	})
	c.ISRShrinks, c.ISRExpands, c.ISRRefused = m.stats.Shrinks.Load(), m.stats.Expands.Load(), m.stats.Refused.Load()
	c.Truncated = m.stats.Truncated.Load()
	return c
}

// UnderReplicated reports whether a led partition has fewer replicas in sync than it had before any reassignment (KIP-352).
func (m *Manager) UnderReplicated(r *partition.Replica, h partition.Health) bool {
	p := m.image.Load().Partition(replicaKey(r))
	return p != nil && h.InSync < h.Replicas-len(p.Adding)
}

// TopicDefaults is the configuration of a topic without its own, for logs whose
// topic is not known, as the broker's dynamic values make it.
func (m *Manager) TopicDefaults() *config.Topic { return m.defaults.Load() }

// topicConfig resolves a topic's stored configuration and logs what had to be skipped.
func (v *view) topicConfig(topic string, logger *slog.Logger) *config.Topic {
	img := v.image
	overrides, reprieve := v.inherited.ApplyFloors(img, topic)
	reportReprieve(logger, topic, reprieve)
	c, skipped := v.settings.StoredTopic(overrides)
	for _, w := range skipped {
		logger.Warn("ignoring a stored setting", "topic", topic, "key", w.Key, "reason", w.Message)
	}
	for _, w := range c.ProtectState(topic) {
		logger.Warn("ignoring a destructive setting of an internal topic",
			"topic", topic, "key", w.Key, "reason", w.Message,
			"fix", config.SafeStateSettings(topic))
	}
	c.Requirement = config.ReadRequirement(topic, overrides)
	c.IsCopy = img.IsCopy(topic)
	c.HoldsTombstones = img.HoldsTombstones(topic)
	if c.CleanupSuspended {
		notice.Report(logger, notice.CleanupSuspended, topic)
	} else {
		notice.Forget(logger, notice.CleanupSuspended, topic)
	}
	return c
}

// reportReprieve says that only removed settings keep a topic's records, or withdraws that if r is nil.
func reportReprieve(logger *slog.Logger, topic string, r *policy.Reprieve) {
	if r == nil {
		notice.Forget(logger, notice.SettingsLost, topic)
		return
	}
	notice.Report(logger, notice.SettingsLost, topic, "owner", r.Owner, "former", strings.Join(r.Settings, " "),
		"restore", notice.LogOnly(r.Command(topic)))
}
