// Package groupruntime is the group coordinator of a broker: it runs the core of package group over the partitions of
// __consumer_offsets that the broker leads, on the runtime of package coordinator.
package groupruntime

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/limit"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/statemachine"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// OffsetsTopic is where groups and committed offsets are kept.
const OffsetsTopic = group.OffsetsTopic

// Options is what Groups is made of.
type Options struct {
	NodeID     int32
	Config     *group.Config
	Partitions int32 // offsets.topic.num.partitions: until the topic exists
	// Timeout is offsets.commit.timeout.ms: how long a write may wait for its commit.
	Timeout     time.Duration
	LoadBuffer  int         // offsets.load.buffer.size
	Compression batch.Codec // offsets.topic.compression.codec
	Image       func() *image.Image
	Txns        Verifier
	ShareState  ShareState
	Buffers     *batch.Pool
	Clock       clock.Clock
	Rand        *rng.Source
	Logger      *slog.Logger

	FencedItself func() bool // see coordinator.Options
	// Connect returns a connection to a broker, which may be this one.
	Connect func(node int32) coordinator.Node
	// CatchUp waits until Image has all that the controller had committed before the call; nil if Image never lags.
	CatchUp func(context.Context) error
	// ClockGuard bounds the times by which offsets and groups expire; nil trusts Clock.
	ClockGuard *clockguard.Guard
	// Pool limits the bytes of all groups and offsets; nil is unlimited.
	Pool   *limit.Pool
	Limits *limit.Set // may be nil
	// DisconnectTimeout returns weir.group.disconnect.timeout.ms. With 0 or nil, closed connections evict nobody.
	DisconnectTimeout func() time.Duration
}

// Groups is the group coordinator of this broker: the groups whose partition of
// __consumer_offsets it leads.
type Groups struct {
	o  Options
	rt *coordinator.Runtime[*member, *group.State, group.Record]
	// seen is the image that Apply was given last.
	seen    atomic.Pointer[topicView]
	matcher *matcher

	reconciler *coordinator.Reconciler
	skips      *skipFinder
	surveyor   *surveyor
}

// New makes a coordinator that leads nothing yet.
func New(o Options) *Groups {
	g := &Groups{o: o, matcher: newMatcher(o.Clock, o.Limits)}
	g.reconciler = coordinator.NewReconciler(coordinator.ReconcilerOptions{
		Reconcile: g.reconcileOffsets, Image: g.image, Connect: o.Connect, Timeout: o.Timeout, Clock: o.Clock, Logger: o.Logger,
	})
	g.skips = newSkipFinder(o, g.image)
	g.surveyor = newSurveyor(o, g.image)
	dice := make(chan *rng.Source, 1) // whoever starts a partition takes its own dice out of it
	dice <- o.Rand
	g.rt = coordinator.New(coordinator.Options[*member, *group.State, group.Record]{
		Topic: OffsetsTopic, Codec: groupCodec{}, LoadBuffer: o.LoadBuffer, Compression: o.Compression,
		Buffers: o.Buffers, Clock: o.Clock, Logger: o.Logger, FencedItself: o.FencedItself,
		Program: func(id int32, post func(string, groupWrite)) coordinator.Program[*member, *group.State, group.Record] {
			source := <-dice
			own := source.Split()
			dice <- source
			m := &member{core: group.New(o.Config, own), partition: id, post: post}
			m.presence.groups = map[string]*groupPresence{}
			m.ledger = limit.NewLedger(o.Pool, func(id string) int64 { return m.core.GroupBytes(m.newest, id) })
			m.leading, m.resign = context.WithCancel(context.Background())
			return g.program(m)
		},
	})
	return g
}

// member is the core of one partition.
type member struct {
	core      *group.Core
	partition int32
	swept     bool // the state holds nothing of topics that were deleted earlier
	post      func(name string, w groupWrite)
	// waiting are the writes that are not known to be committed, oldest first.
	// Those that have been told of their fate may stand in it, too.
	waiting []*awaited
	// leading ends when the partition is lost.
	leading context.Context
	resign  context.CancelFunc
	ledger  *limit.Ledger
	newest  *group.State // for the ledger

	presence presence
}

// awaited is a write that waits for its commit, for offsets.commit.timeout.ms at
// most. What it has appended stays: it may be committed yet (Kafka's
// CoordinatorRuntime does the same).
type awaited struct {
	until time.Time
	told  bool
	fate  func(err error)
}

func (w *awaited) end(err error) {
	if !w.told {
		w.told = true
		w.fate(err)
	}
}

// await has fate called once: when the write is committed (nil), has failed, or
// has waited for too long. What it returns is the write's Done.
func (g *Groups) await(m *member, v groupView, fate func(err error)) func(error) {
	w := &awaited{until: v.Now.Add(g.o.Timeout), fate: fate}
	m.waiting = append(m.waiting, w)
	return w.end
}

// next is when the oldest write will have waited for too long, zero when none waits.
func (m *member) next() time.Time {
	for len(m.waiting) > 0 && m.waiting[0].told {
		m.waiting = statemachine.DropFirst(m.waiting)
	}
	if len(m.waiting) == 0 {
		return time.Time{}
	}
	return m.waiting[0].until
}

// giveUp ends the writes that have waited for too long.
func (m *member) giveUp(now time.Time) {
	for !m.next().IsZero() && !m.next().After(now) {
		m.waiting[0].end(coordinator.ErrNotCommitted)
	}
}

type (
	groupWrite  = statemachine.Write[*group.State, group.Record]
	groupView   = statemachine.View[*group.State]
	groupResult = statemachine.Result[group.Record]
)

func (g *Groups) program(m *member) coordinator.Program[*member, *group.State, group.Record] {
	timeout := func(v groupView) (groupResult, error) { m.giveUp(v.Now); return groupResult{}, nil }
	deadline := func(v groupView) (groupResult, error) { return g.decide(m, v, m.core.Due) }
	reviewStarts := func(v groupView) (groupResult, error) { return g.reviewStarts(m, v) }
	checkPresence := func(v groupView) (groupResult, error) { return g.checkPresence(m, v) }
	return coordinator.Program[*member, *group.State, group.Record]{
		Core: m, Initial: group.NewState(),
		Apply: func(s *group.State, b statemachine.Batch[group.Record]) (*group.State, error) {
			s = s.Apply(b.Base, b.Records)
			m.count(s)
			return s, nil
		},
		Activate: func(v groupView) (groupResult, error) {
			m.post("open the ledger", m.openLedger)
			m.post(deleteOffsetsWrite, func(v groupView) (groupResult, error) { return g.deleteOrphans(m, v) })
			if g.image().HasLosses() {
				g.reconciler.Wake()
			}
			return g.decide(m, v, func(s group.Step) group.Result {
				r := m.core.Activate(s)
				m.core.AddStarts(s, g.topics().recentGrowths(), false)
				return r
			})
		},
		Lost: func() {
			m.resign()
			m.ledger.Close()
			m.presence.forgetAll()
			give(m.core.Lost())
		},
		Due: func() (time.Time, string, groupWrite) {
			at, name, write := m.core.Next(), "deadline", deadline
			if w := m.next(); isSooner(w, at) {
				at, name, write = w, "commit timeout", timeout
			}
			if w := m.core.NextStartReview(); isSooner(w, at) {
				at, name, write = w, "review where a group starts", reviewStarts
			}
			if w := m.presence.checks.Next(); isSooner(w, at) {
				at, name, write = w, "check a member's connections", checkPresence
			}
			if w := m.ledger.Next(); isSooner(w, at) {
				return w, "settle the ledger", m.settleLedger
			}
			return at, name, write
		},
	}
}

// isSooner compares two deadlines, of which zero is never.
func isSooner(a, b time.Time) bool { return !a.IsZero() && (b.IsZero() || a.Before(b)) }

// decide takes one step of a core. When its records are committed, or are not in
// time, the answers are given and the step that follows is taken.
func (g *Groups) decide(m *member, v groupView, step func(group.Step) group.Result) (groupResult, error) {
	s := g.step(v)
	r := step(s)
	m.core.WatchStarts(s, r.Records)
	m.count(v.State)
	g.log(&r)
	g.watchProgress(v.State, r.Records)
	for i := range r.Records {
		r.Records[i].Delta = int32(i)
	}
	if len(r.Records) == 0 {
		r.Answers = giveImmediate(r.Answers)
	}
	answers, then, lookup := r.Answers, r.Then, r.Resolve
	return groupResult{Records: r.Records, Atomic: r.Atomic, Done: g.await(m, v, func(err error) {
		if lookup != nil { // only now does the committed state have its patterns
			clock.Go(g.o.Clock, func() { g.resolve(m, lookup) })
		}
		refused := coordinator.KindOf(err)
		for _, a := range answers {
			if refused != nil {
				a = group.Refuse(a, refused)
			}
			a.To(a.Response)
		}
		if then == nil {
			return
		}
		m.post("follow-up", func(v groupView) (groupResult, error) {
			return g.decide(m, v, func(s group.Step) group.Result {
				out := then(s, refused)
				if refused != nil {
					// What tells of a failure has nothing to wait for.
					give(out.Answers)
					out.Answers = nil
				}
				return out
			})
		})
	})}, nil
}

// step is the moment of a view.
func (g *Groups) step(v groupView) group.Step {
	t := g.topics()
	return group.Step{
		Now: v.Now, Wall: g.o.ClockGuard.Bounds(), State: v.State,
		Image: t.image, TopicsAt: t.changedAt, NewTopicsAt: t.createdAt,
	}
}

// log writes what a step has to say.
func (g *Groups) log(r *group.Result) {
	for _, line := range r.Notes {
		g.o.Logger.Info("group coordinator: " + line)
	}
	for _, w := range r.Waits {
		g.logWaiting(w)
	}
	for _, e := range r.Notices {
		e.Report(g.o.Logger)
	}
	for _, id := range r.NotExpiring {
		notice.Forget(g.o.Logger, notice.GroupOffsetsExpiring, id)
	}
}

// logWaiting says whom a rebalance waits for, since when and until when.
func (g *Groups) logWaiting(w *classic.Missing) {
	attrs := []any{"group", w.Group, "state", w.State.String(), "generation", w.Generation, "members", w.Names(), "since", w.Since, "for", w.For.Round(time.Millisecond)}
	if !w.Until.IsZero() {
		attrs = append(attrs, "until", w.Until)
	}
	if w.Why != "" {
		attrs = append(attrs, "reason", w.Why)
	}
	g.o.Logger.Info("group coordinator: a rebalance waits for members", attrs...)
}

func give(answers []classic.Answer) {
	for _, a := range answers {
		a.To(a.Response)
	}
}

// giveImmediate gives the answers that do not wait for the commits of other requests, and returns the rest.
func giveImmediate(answers []classic.Answer) []classic.Answer {
	for _, a := range answers {
		if a.IsImmediate() {
			a.To(a.Response)
		}
	}
	return slices.DeleteFunc(answers, classic.Answer.IsImmediate)
}

// Leads and LeadsNot follow the leaderships of __consumer_offsets.
func (g *Groups) Leads(r *partition.Replica, epoch int32) { g.rt.Leads(r, epoch) }

// LeadsNot ends what Leads began.
func (g *Groups) LeadsNot(r *partition.Replica) { g.rt.LeadsNot(r) }

// Stop ends everything.
func (g *Groups) Stop() {
	g.reconciler.Stop()
	g.skips.job.Stop()
	g.surveyor.job.Stop()
	g.rt.Stop()
}

// Partition is the partition of __consumer_offsets that a group belongs to.
func (g *Groups) Partition(id string) int32 {
	n := g.o.Partitions
	if t, ok := g.o.Image().Topic(OffsetsTopic); ok {
		n = int32(t.NumPartitions())
	}
	return coordinator.PartitionOf(id, n)
}

// ask has a group's partition take a step, and waits for the answer to it. A
// request that is parked in the group is answered whenever its time comes. An answer in
// the shape of the request is given before an error of the same step, and counts.
func (g *Groups) ask(
	ctx context.Context, id string, q kmsg.Request, name string, step func(c *group.Core, s group.Step, to classic.Waiter) group.Result,
) (kmsg.Response, *kerr.Error) {
	out := make(answers[kmsg.Response], 1)
	to := func(r kmsg.Response) { out.give(r, nil) }
	g.rt.SubmitInline(g.Partition(id), name, func(m *member, v groupView) (groupResult, error) {
		if err := g.admit(ctx, m, v, id, q); err != nil {
			out.give(nil, err)
			return groupResult{}, nil
		}
		return g.decide(m, v, func(s group.Step) group.Result {
			r := step(m.core, s, to)
			g.trackSender(ctx, m, s, id, q, &r)
			return r
		})
	}, func(_ any, err error) {
		if err != nil {
			out.give(nil, err)
		}
	})
	return out.wait(ctx, g.o.Clock)
}
