package liveness

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/detector"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/racks"
)

// Quorum is what a Monitor needs of this node's quorum.Node.
type Quorum interface {
	Leader() kraft.LeaderAndEpoch
	Active() bool
	LeaderChanged() <-chan struct{}
	ReportSilence(kraft.Silence)
	FenceSilent(brokers []controller.SilentBroker, done func(error))
}

// MonitorOptions configures a Monitor.
type MonitorOptions struct {
	NodeID       int32
	Timing       detector.Timing
	FenceBrokers bool // this node is a controller that may fence before the session timeout
	DeposeLeader bool // it may give up the quorum leader before the fetch timeout
	// Ask sends the request of a probe, on a connection that carries nothing else.
	Ask func(ctx context.Context, p detector.Probe, req kmsg.Request) (kmsg.Response, error)
	// Heartbeat makes this node's broker send a heartbeat, without blocking. It may be nil.
	Heartbeat func()
	Clock     clock.Clock
	Logger    *slog.Logger
}

// Verdicts counts what a Monitor has decided.
type Verdicts struct {
	Brokers  atomic.Int64
	Leaders  atomic.Int64
	Withheld atomic.Int64
	Wrong    atomic.Int64
}

// Monitor drives a detector.Core. It never waits for a disk. Its methods may be called from any goroutine.
type Monitor struct {
	Verdicts Verdicts

	o         MonitorOptions
	wake      chan struct{}
	alarm     *clock.Alarm
	reporting atomic.Bool // a ReportSilence is under way

	mu      sync.Mutex
	core    *detector.Core
	brokers []detector.Target
	racks   map[int32]string

	// Used by Run alone.
	leader  *detector.Target
	silence kraft.Silence // the last one reported
}

// NewMonitor returns a Monitor. Nothing is judged before Run.
func NewMonitor(o MonitorOptions) *Monitor {
	return &Monitor{o: o, wake: make(chan struct{}, 1), alarm: clock.NewAlarm(o.Clock, 0), core: detector.New(o.NodeID, o.Timing)}
}

func (m *Monitor) nowMs() int64 { return clock.Millis(m.o.Clock.Now()) }

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

func (m *Monitor) scheduleAndUnlock() {
	if waitMs, ok := m.core.Schedule(); ok {
		m.alarm.Set(millis(waitMs))
	}
	m.mu.Unlock()
}

// Apply implements quorum.Subscriber.
func (m *Monitor) Apply(img *image.Image, d *image.Delta) {
	if !m.o.FenceBrokers || len(d.ChangedBrokers()) == 0 {
		return
	}
	var brokers []detector.Target
	for b := range img.Brokers() {
		if !b.Fenced {
			brokers = append(brokers, detector.Target{Peer: detector.Peer{Role: detector.Broker, ID: b.ID}, Epoch: b.Epoch})
		}
	}
	m.mu.Lock()
	m.brokers, m.racks = brokers, racks.ByBroker(img)
	m.mu.Unlock()
	wake.Signal(m.wake)
}

// ControllerResponded implements quorum.Contacts.
func (m *Monitor) ControllerResponded(id int32) {
	m.mu.Lock()
	defer m.scheduleAndUnlock()
	m.core.Heard(m.nowMs(), detector.Peer{Role: detector.Leader, ID: id})
}

// HeartbeatArrived implements quorum.Contacts.
func (m *Monitor) HeartbeatArrived(broker int32) (completed func()) {
	m.mu.Lock()
	defer m.scheduleAndUnlock()
	m.core.HeartbeatArrived(m.nowMs(), broker)
	return func() {
		m.mu.Lock()
		defer m.scheduleAndUnlock()
		m.core.HeartbeatCompleted(m.nowMs(), broker)
	}
}

// Run steps the detector until ctx ends.
func (m *Monitor) Run(ctx context.Context, q Quorum) {
	if !m.o.FenceBrokers && !m.o.DeposeLeader && m.o.Heartbeat == nil {
		return
	}
	defer m.alarm.Stop()
	for changed := q.LeaderChanged(); clock.Select(ctx, m.o.Clock, m.alarm.C, m.wake, changed) != nil; {
		changed = q.LeaderChanged()
		out := m.step(q)
		for _, p := range out.Probes {
			clock.Go(m.o.Clock, func() { m.probe(ctx, p) })
		}
		if out.Heartbeat && m.o.Heartbeat != nil {
			m.o.Heartbeat()
		}
		if m.o.DeposeLeader {
			m.reportLeader(q, out.Leader)
		}
		if len(out.Fence) > 0 {
			m.fence(q, out.Fence, out.Failing)
		}
		m.logExceptions(out)
	}
}

func (m *Monitor) step(q Quorum) detector.Output {
	active := q.Active()
	switch l := q.Leader(); {
	case active:
		m.leader = nil
	case l.ID != kraft.None && l.ID != m.o.NodeID:
		m.leader = &detector.Target{Peer: detector.Peer{Role: detector.Leader, ID: l.ID}, Epoch: int64(l.Epoch)}
	}
	m.mu.Lock()
	defer m.scheduleAndUnlock()
	return m.core.Step(m.nowMs(), detector.View{Leader: m.leader, Brokers: m.brokers, Active: active, Racks: m.racks})
}

// MayBeFenced reports whether this node's settings let a controller fence its broker before its session ends.
// What the present controller would do does not count: this node may be unable to ask it, and another may take over.
func (m *Monitor) MayBeFenced() bool { return m.o.Heartbeat != nil }

// ShortestTimeout returns for how long a node must fail to respond at least, before it is declared silent.
func (m *Monitor) ShortestTimeout() time.Duration { return millis(m.o.Timing.TimeoutMs) }

// reportLeader repeats the verdict on the leader while it stands, and reports its end once.
func (m *Monitor) reportLeader(q Quorum, v *detector.Verdict) {
	if v == nil && !m.silence.Silent || !m.reporting.CompareAndSwap(false, true) {
		return
	}
	s := kraft.Silence{Leader: m.silence.Leader}
	if v != nil {
		s = kraft.Silence{Leader: kraft.LeaderAndEpoch{ID: v.ID, Epoch: int32(v.Epoch)}, Silent: true, TimeoutMs: v.TimeoutMs}
		if !m.silence.Silent {
			m.Verdicts.Leaders.Add(1)
			m.o.Logger.Warn("quorum leader is silent; looking for a new one",
				"leader", v.ID, "epoch", v.Epoch, "silence", millis(v.SilenceMs))
		}
	}
	m.silence = s
	clock.Go(m.o.Clock, func() { // the metadata log may be waiting for its disk
		defer m.reporting.Store(false)
		q.ReportSilence(s)
	})
}

func (m *Monitor) fence(q Quorum, verdicts []detector.Verdict, failing []int32) {
	var brokers []controller.SilentBroker
	for _, v := range verdicts {
		ref := controller.BrokerRef{ID: v.ID, Epoch: v.Epoch}
		brokers = append(brokers, controller.SilentBroker{BrokerRef: ref, SilenceMs: v.SilenceMs, AtMs: m.nowMs(), Failing: failing})
	}
	m.Verdicts.Brokers.Add(int64(len(brokers)))
	q.FenceSilent(brokers, func(err error) {
		if err == nil {
			return
		}
		m.o.Logger.Info("fencing of silent brokers was not committed", "err", err)
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, v := range verdicts {
			m.core.Retry(v.Target)
		}
	})
}

func (m *Monitor) logExceptions(out detector.Output) {
	for _, v := range out.Withheld {
		m.Verdicts.Withheld.Add(1)
		m.o.Logger.Warn("too many brokers are silent at once; not fencing early", "broker", v.ID, "silence", millis(v.SilenceMs))
	}
	for _, v := range out.Wrong {
		if v.Role == detector.Leader && !m.o.DeposeLeader {
			continue
		}
		m.Verdicts.Wrong.Add(1)
		m.o.Logger.Warn("node responded right after it was declared silent; raising its timeout",
			"node", v.ID, "role", v.Role, "silence", millis(v.SilenceMs), "timeout", millis(v.TimeoutMs))
	}
}
