// Package delivery runs the share partitions that this broker leads (KIP-932), and the share sessions that read them.
//
//	delivery.go  the manager: sessions and share partitions by key
//	settings.go  what is read from the configuration
//	session.go   one member's partitions, epoch and acknowledgements
//	fetch.go     a fetch: turns among partitions, and waiting
//	confirm.go   the check before records are sent: the state that they come from is still the stored one
//	queue.go     one share partition: package share joined with a replica
//	read.go      from the log to acquired records
//	store.go     the goroutine that loads, stores and expires
//	exhausted.go reports records that reached the delivery limit, or keep failing without one
//
// Dead-letter queues (KIP-1191):
//
//	letters.go      when a share partition sends its dead letters, and what follows from the outcome
//	letterqueue.go  the queue's topic, and the requests that create it and write to it
//	letterbatch.go  from dead letters and the source's log to a record batch
//	resume.go       a new leader looks for dead letters, also of groups without members
//
// A share partition is loaded when a session first asks for it, and dropped when leadership ends or when it has no session, lock,
// dead letter or pending write. It has one goroutine and one timer, and only while it has locks or work.
//
// # Locks
//
// In order: Session.mu, queue.reader, Manager.mu, the replica's watchers, queue.mu. The first two are held while the log is read.
package delivery

import (
	"context"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/share"
)

// Store is the share coordinator. Each call ends with one call of done, within a timeout of the store's own.
type Store interface {
	Read(key sharestate.Key, leaderEpoch int32, done func(sharestate.Result))
	Write(u sharestate.Update, done func(sharestate.Result))
	Summary(ctx context.Context, keys []sharestate.Key) []sharestate.Result
}

// Options are the parts of a Manager.
type Options struct {
	Store       Store
	Image       func() *image.Image
	Config      func() *config.Effective
	MaxSessions int
	// Connect returns a connection to a broker, which may be this one.
	Connect    func(node int32) coordinator.Node
	Controller Controller
	Remote     wholelog.Remote // nil without tiered storage
	Buffers    *batch.Pool
	Clock      clock.Clock
	Logger     *slog.Logger
}

// Manager holds the share sessions and share partitions of a broker.
type Manager struct {
	o            Options
	logs         wholelog.Reader
	ctx          context.Context
	stop         context.CancelFunc
	warnings     *loggers.Limiter
	counters     counters
	lanes        [letterLanes]*coordinator.Outbox[*shipment]
	letterCounts letterCounts
	resumer      resumer

	mu       sync.Mutex
	sessions map[sessionKey]*Session
	queues   map[sharestate.Key]*queue
}

type sessionKey struct {
	group  string
	member string
}

type counters struct {
	acknowledged      [share.Renew + 1]atomic.Int64
	sessionPartitions atomic.Int64
	disconnects       atomic.Int64
	failedWrites      atomic.Int64
	failedLoads       atomic.Int64
	exhausted         atomic.Int64
}

// New returns a manager. It starts nothing.
func New(o Options) *Manager {
	m := &Manager{o: o, warnings: loggers.NewLimiter(10, 0.2), sessions: map[sessionKey]*Session{}, queues: map[sharestate.Key]*queue{}}
	m.logs = wholelog.OrLocal(o.Remote)
	m.ctx, m.stop = context.WithCancel(context.Background())
	for i := range m.lanes {
		m.lanes[i] = coordinator.NewOutbox(o.Clock, m.connect, shipAll)
	}
	return m
}

// Stop drops all share partitions. Acknowledgements that are not stored yet fail.
func (m *Manager) Stop() {
	m.stop()
	for _, lane := range m.lanes {
		lane.Stop()
	}
}

// Connection is where a session was opened.
type Connection interface {
	OnClose(f func()) (stop func() bool)
}

// Open starts a member's session, which ends with its connection. It replaces an earlier one, and the member keeps its records.
func (m *Manager) Open(group, member string, conn Connection) (*Session, error) {
	s := &Session{m: m, key: sessionKey{group, member}, epoch: 1, wake: make(chan struct{}, 1), byID: map[image.PartitionID]*slot{}}
	s.mu.Lock()
	m.mu.Lock()
	old := m.sessions[s.key]
	full := old == nil && len(m.sessions) >= m.o.MaxSessions
	if !full {
		m.sessions[s.key] = s
	}
	m.mu.Unlock()
	if full {
		s.mu.Unlock()
		return nil, kerr.ShareSessionLimitReached
	}
	s.unwatch = conn.OnClose(func() {
		m.counters.disconnects.Add(1)
		s.Close()
	})
	s.mu.Unlock()
	if old != nil {
		old.end(false)
	}
	return s, nil
}

// FinalEpoch is the session epoch of the request that closes a session.
const FinalEpoch = -1

// Resume returns a member's session for a request with the given epoch, and advances the epoch.
func (m *Manager) Resume(group, member string, epoch int32) (*Session, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.sessions[sessionKey{group, member}]
	switch {
	case s == nil:
		return nil, kerr.ShareSessionNotFound
	case epoch == FinalEpoch:
	case epoch != s.epoch:
		return nil, kerr.InvalidShareSessionEpoch
	default:
		s.epoch = s.epoch%math.MaxInt32 + 1
	}
	return s, nil
}

// attach connects a session's slot with the share partition of a replica that leads.
func (m *Manager) attach(sl *slot, key sharestate.Key, r *partition.Replica) (err error) {
	sl.queue, err = m.open(key, r, func(q *queue) bool { return q.attach(sl) })
	return err
}

// open finds or makes the share partition of a replica that leads. use gives it a reason to stay, or reports that it has ended.
func (m *Manager) open(key sharestate.Key, r *partition.Replica, use func(*queue) bool) (*queue, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	epoch := r.Status().LeaderEpoch
	if r.CheckEpoch(epoch) != nil || m.ctx.Err() != nil {
		return nil, kerr.NotLeaderForPartition
	}
	q := m.queues[key]
	if q == nil || q.replica != r || !q.leads() || !use(q) {
		q = newQueue(m, key, r, epoch)
		m.queues[key] = q
		r.Watch(q)
		use(q)
	}
	return q, nil
}

// showsElection reports whether img includes a replica's election, and so all settings that earlier leaders have acted on.
// A replica leads before that image is published, and a dead-letter queue that an older one lacks would seem to be removed.
func showsElection(img *image.Image, r *partition.Replica, epoch int32) bool {
	p := img.Partition(image.PartitionID{Topic: r.TopicID(), Partition: r.ID()})
	return p != nil && p.LeaderEpoch >= epoch
}

func (m *Manager) lookup(key sharestate.Key) *queue {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.queues[key]
}

func (m *Manager) remove(q *queue) {
	m.mu.Lock()
	defer m.mu.Unlock()
	q.replica.Unwatch(q)
	if m.queues[q.key] == q {
		delete(m.queues, q.key)
	}
}

// settings caches a group's settings until their sources change.
type settings struct {
	groupSettings
	broker        *config.Effective
	overrides     map[string]string
	queuesEnabled bool // by share.version
}

func (s *settings) refresh(m *Manager, group string) {
	img := m.o.Image()
	broker, overrides := m.o.Config(), img.Configs(image.ResourceGroup, group)
	if broker != s.broker || !maps.Equal(overrides, s.overrides) {
		*s = settings{groupSettings: groupSettingsOf(broker.Group(overrides)), broker: broker, overrides: overrides}
	}
	s.queuesEnabled = img.Features().DeadLetters()
}

func (s *settings) limits() share.Limits {
	l := share.Limits{
		LockMs: s.LockDuration.Milliseconds(), Deliveries: s.DeliveryLimit, Locks: int64(s.MaxLocks), Renew: s.RenewEnabled,
		DeadLetters: s.queuesEnabled && s.Queue != "",
	}
	if l.Deliveries == 0 && l.DeadLetters {
		l.Deliveries = share.UsualDeliveries
	}
	return l
}

// Stats are a manager's gauges and counters.
type Stats struct {
	Sessions          int
	SessionPartitions int64
	Disconnects       int64                  // sessions that ended with their connection
	Acknowledged      [share.Renew + 1]int64 // offsets, by type
	FailedWrites      int64
	FailedLoads       int64
	Exhausted         int64 // records given up at the delivery limit
	Partitions        []PartitionStats
	Queues            []QueueStats
}

// PartitionStats describes a share partition that is loaded.
type PartitionStats struct {
	Group     string
	Topic     string
	Partition int32
	InFlight  int64 // offsets
	Ranges    int
	Expired   int64 // records whose lock timed out
	Letters   int64 // records that wait for the dead-letter queue
}

// Stats returns the current values.
func (m *Manager) Stats() Stats {
	c := &m.counters
	s := Stats{
		SessionPartitions: c.sessionPartitions.Load(), Disconnects: c.disconnects.Load(),
		FailedWrites: c.failedWrites.Load(), FailedLoads: c.failedLoads.Load(), Exhausted: c.exhausted.Load(),
		Queues: m.letterCounts.list(m.o.Image()),
	}
	for i := range s.Acknowledged {
		s.Acknowledged[i] = c.acknowledged[i].Load()
	}
	m.mu.Lock()
	s.Sessions = len(m.sessions)
	queues := slices.Collect(maps.Values(m.queues))
	m.mu.Unlock()
	for _, q := range queues {
		q.mu.Lock()
		if q.core != nil && q.leads() {
			p := PartitionStats{Group: q.key.Group, Topic: q.replica.Topic(), Partition: q.key.Partition, Expired: q.expired}
			p.InFlight, p.Ranges = q.core.InFlight()
			p.Letters, _ = q.core.Waiting()
			s.Partitions = append(s.Partitions, p)
		}
		q.mu.Unlock()
	}
	return s
}
