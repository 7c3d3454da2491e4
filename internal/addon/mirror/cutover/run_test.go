package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

var names = []string{"a", "b"}

func idOf(name string) uuid.UUID { return uuid.UUID{name[0]} }

// model is a cluster with two mirrors of two partitions, whose leaders are done at once unless a test says otherwise.
type model struct {
	t      *testing.T
	state  mirror.Set
	writes int
	// adjust changes a partition's report, and written is called after each write; both may be nil.
	adjust  func(t *mirror.Topic, topic string, p *survey.Partition)
	written func()
	refuse  error
	overrun int64
	history map[string][]mirror.State
}

func newModel(t *testing.T) *model {
	link := mirror.Link{Name: "dr", Counter: 1, Topics: ".*"}
	m := &model{t: t, state: mirror.Set{}.With(link.Edits()...), history: map[string][]mirror.State{}}
	for _, name := range names {
		m.set(mirror.Topic{ID: idOf(name), Link: "dr", State: mirror.Mirroring, Counter: 1})
	}
	return m
}

func (m *model) set(t mirror.Topic) { m.state = m.state.With(t.Edits()...) }

func (m *model) topic(name string) *mirror.Topic { return m.state.Topic(idOf(name)) }

func (m *model) Read(context.Context) (*survey.View, error) {
	link := mirror.LinkStatus{Link: "dr", Synced: map[uuid.UUID]int64{}, Overrun: map[uuid.UUID]int64{}}
	v := &survey.View{State: m.state, Links: map[string]mirror.LinkStatus{"dr": link}}
	for _, name := range names {
		t := survey.Topic{Name: name, ID: idOf(name), Mirror: m.topic(name)}
		for id := range int32(2) {
			p := survey.Partition{ID: id, Leader: 1, LeaderEpoch: 7, Asked: time.Now()}
			if !t.Mirror.Writable() {
				link.Synced[t.ID] = t.Mirror.Counter
				if t.Mirror.State == mirror.Syncing {
					link.Overrun[t.ID] = m.overrun
				}
				p.Status = &mirror.Status{LeaderEpoch: 7, Counter: t.Mirror.Counter, State: t.Mirror.State, Done: true, End: 10, SourceEnd: 10}
				if m.adjust != nil {
					m.adjust(t.Mirror, name, &p)
				}
			}
			t.Partitions = append(t.Partitions, p)
		}
		v.Topics = append(v.Topics, t)
	}
	return v, nil
}

func (m *model) Write(_ context.Context, edits []mirror.Edit) error {
	if m.refuse != nil {
		return m.refuse
	}
	next := m.state.With(edits...)
	for _, name := range names {
		old, now := m.topic(name), next.Topic(idOf(name))
		if old == now {
			continue
		}
		if now.Err != nil || old != nil && (now.Counter != old.Counter+1 || !old.State.Allows(now.State)) {
			m.t.Fatalf("%s goes from %+v to %+v", name, old, now)
		}
		m.history[name] = append(m.history[name], now.State)
	}
	m.state, m.writes = next, m.writes+1
	if m.written != nil {
		m.written()
	}
	return nil
}

// run gives up after an hour of the bubble's time.
func (m *model) run(ctx context.Context, o Options) (Report, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	o.Link, o.Clock, o.Interval = "dr", clock.System{}, time.Second
	return Run(ctx, m, o)
}

func (m *model) wantHistory(name, want string) {
	m.t.Helper()
	if got := fmt.Sprint(m.history[name]); got != "["+want+"]" {
		m.t.Errorf("%s went through %s, want [%s]", name, got, want)
	}
}

func inBubble(t *testing.T, name string, f func(*testing.T, *model)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { f(t, newModel(t)) }) })
}

func TestRunResumesAfterEveryWrite(t *testing.T) {
	for goal, want := range map[Goal]string{Promote: "draining stopping aborting syncing ended", Failover: "stopping aborting ended"} {
		for crashAt := range 6 {
			inBubble(t, fmt.Sprint(goal, crashAt), func(t *testing.T, m *model) {
				ctx, crash := context.WithCancel(t.Context())
				defer crash()
				m.written = func() {
					if m.writes == crashAt {
						crash()
					}
				}
				m.run(ctx, Options{Goal: goal})
				report, err := m.run(t.Context(), Options{Goal: goal})
				if err != nil || report.Topics[1].Partitions[1].Cut != 10 || !m.state.Link("dr").Closed {
					t.Fatalf("%v, %+v, %+v", err, report, m.state.Link("dr"))
				}
				for _, name := range names {
					m.wantHistory(name, want)
					if got := m.topic(name); string(got.How) != string(goal) || got.Cuts[1] != (mirror.Cut{Offset: 10, Epoch: 7}) {
						t.Errorf("%+v", got)
					}
				}
			})
		}
	}
}

func TestPromoteCutsNothingWhileOnePartitionIsNotReady(t *testing.T) {
	grown := int64(0)
	for why, adjust := range map[string]func(*survey.Partition){
		"has not seen the change":  func(p *survey.Partition) { p.Status.Counter-- },
		"leader has not seen":      func(p *survey.Partition) { p.LeaderEpoch++ },
		"it has no leader":         func(p *survey.Partition) { p.Status, p.Err = nil, survey.ErrNoLeader },
		"its lag is 5":             func(p *survey.Partition) { p.Status.Done, p.Status.SourceEnd = false, 15 },
		"producer 3 has an open":   func(p *survey.Partition) { p.Status.Done, p.Status.Open = false, []mirror.Transaction{{ProducerID: 3}} },
		"without new records":      func(p *survey.Partition) { grown++; p.Status.End = 10 + grown/3 },
		"the source must go":       func(p *survey.Partition) { p.Status.ContactAgeMs = 2 * time.Hour.Milliseconds() },
		"go without new records f": func(p *survey.Partition) { p.Asked = time.Time{} },
	} {
		inBubble(t, why, func(t *testing.T, m *model) {
			m.adjust = func(_ *mirror.Topic, topic string, p *survey.Partition) {
				if topic == "b" && p.ID == 1 {
					adjust(p)
				}
			}
			report, err := m.run(t.Context(), Options{Goal: Promote, Quiet: 5 * time.Second})
			if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(fmt.Sprint(report.Waits), why) {
				t.Errorf("%v: %v", err, report.Waits)
			}
			m.wantHistory("a", "draining")
			if _, err := m.run(t.Context(), Options{Goal: Cancel}); err != nil || m.state.Link("dr").Closed {
				t.Fatal(err, m.state.Link("dr"))
			}
			m.wantHistory("b", "draining mirroring")
		})
	}
}

func TestPromoteDrainsAgainIfAStoppedPartitionMayLackRecords(t *testing.T) {
	for name, adjust := range map[string]func(*mirror.Status){
		"new leader":  func(s *mirror.Status) { s.SourceEnd = -1 },
		"late write":  func(s *mirror.Status) { s.SourceEnd++ },
		"transaction": func(s *mirror.Status) { s.Open = []mirror.Transaction{{}} },
	} {
		inBubble(t, name, func(t *testing.T, m *model) {
			m.adjust = func(t *mirror.Topic, topic string, p *survey.Partition) {
				if topic == "b" && t.Counter == 3 {
					adjust(p.Status)
				}
			}
			if _, err := m.run(t.Context(), Options{Goal: Promote, Quiet: time.Minute}); err != nil {
				t.Fatal(err)
			}
			m.wantHistory("a", "draining stopping aborting syncing ended")
			m.wantHistory("b", "draining stopping draining stopping aborting syncing ended")
		})
	}
}

func TestPromoteEndsWhenAnotherCommandIntervenes(t *testing.T) {
	for _, goal := range []Goal{Cancel, Failover} {
		inBubble(t, string(goal), func(t *testing.T, m *model) {
			m.written = func() {
				m.written = nil
				if _, err := m.run(t.Context(), Options{Goal: goal}); err != nil {
					t.Error(err)
				}
			}
			if report, err := m.run(t.Context(), Options{Goal: Promote}); !errors.Is(err, ErrBlocked) {
				t.Errorf("%v: %+v", err, report)
			}
		})
	}
}

func TestFailoverReportsLossesAndGoesOnWithoutALeaderlessPartition(t *testing.T) {
	inBubble(t, "", func(t *testing.T, m *model) {
		m.adjust = func(t *mirror.Topic, topic string, p *survey.Partition) {
			switch {
			case topic == "b" && p.ID == 0:
				p.Status, p.Err = nil, survey.ErrNoLeader
			case topic == "a" && p.ID == 1:
				p.Status.SourceEnd, p.Status.Open = 14, []mirror.Transaction{{ProducerID: 3, FirstOffset: 8}}
			}
			if t.State == mirror.Aborting { // a new leader, after the marker
				p.Status.End, p.Status.SourceEnd = 11, -1
			}
		}
		report, err := m.run(t.Context(), Options{Goal: Failover})
		if err == nil || fmt.Sprint(report.Waits) != "[b-0: it has no leader]" {
			t.Errorf("%v: %v", err, report.Waits)
		}
		m.wantHistory("a", "stopping aborting ended")
		m.wantHistory("b", "stopping")
		if p := report.Topics[0].Partitions[1]; p.Cut != 10 || p.Missing() != 4 || !slices.Equal(report.Splits(), []Split{{3, "a", 1, 8}}) {
			t.Errorf("%+v", report)
		}
	})
}

func TestPromoteReportsWhatTheSourceGotAfterTheCut(t *testing.T) {
	inBubble(t, "", func(t *testing.T, m *model) {
		m.overrun = 2
		if report, err := m.run(t.Context(), Options{Goal: Promote}); err != nil || report.Topics[0].Overrun != 2 {
			t.Errorf("%v: %+v", err, report)
		}
	})
}

// lagging shows an old state for its first reads.
type lagging struct {
	*model
	old      mirror.Set
	oldReads int
}

func (l *lagging) Read(ctx context.Context) (*survey.View, error) {
	if l.oldReads--; l.oldReads < 0 {
		return l.model.Read(ctx)
	}
	return (&model{state: l.old}).Read(ctx)
}

// Write refuses a change of the link or of topic a that was made from the old state.
func (l *lagging) Write(ctx context.Context, edits []mirror.Edit) error {
	if link := l.state.With(edits...).Link("dr"); link != l.state.Link("dr") && link.Counter <= l.state.Link("dr").Counter {
		return kerr.InvalidUpdateVersion
	}
	if next := l.state.With(edits...).Topic(idOf("a")); next != l.topic("a") && next.Counter <= l.topic("a").Counter {
		return kerr.InvalidUpdateVersion
	}
	return l.model.Write(ctx, edits)
}

func TestNoSuccessOnAnOldView(t *testing.T) {
	for _, hasLink := range []bool{false, true} {
		inBubble(t, fmt.Sprint(hasLink), func(t *testing.T, m *model) {
			c := &lagging{model: m, oldReads: 3}
			if hasLink {
				c.old = m.state
			}
			m.set(m.topic("a").Next(mirror.Draining))
			if _, err := Run(t.Context(), c, Options{Goal: Cancel, Link: "dr", Clock: clock.System{}, Interval: time.Second}); err != nil {
				t.Fatal(err)
			}
			m.wantHistory("a", "mirroring")
		})
	}
}

func TestNoGivingUpOnAnOldView(t *testing.T) {
	for _, goal := range []Goal{Promote, Failover} {
		inBubble(t, string(goal), func(t *testing.T, m *model) {
			m.set(m.topic("a").Next(mirror.Draining))
			c := &lagging{model: m, old: m.state, oldReads: 1}
			m.set(m.topic("a").Next(mirror.Mirroring)) // a cancellation that one broker has not seen yet
			if _, err := Run(t.Context(), c, Options{Goal: goal, Link: "dr", Clock: clock.System{}, Interval: time.Second}); err != nil {
				t.Fatal(err)
			}
			if got := m.topic("a").State; got != mirror.Ended {
				t.Errorf("a is %s", got)
			}
		})
	}
}

func TestPromotionDoesNotClaimAFailover(t *testing.T) {
	for state, how := range map[mirror.State]mirror.Ending{mirror.Mirroring: "", mirror.Draining: mirror.Promote, mirror.Stopping: mirror.Failover} {
		inBubble(t, string(state), func(t *testing.T, m *model) {
			first := m.topic("a").Next(state)
			first.How = how
			m.set(first)
			c := &lagging{model: m, old: m.state, oldReads: 1}
			if _, err := m.run(t.Context(), Options{Goal: Failover}); err != nil { // between the promotion's first read and its first write
				t.Fatal(err)
			}
			o := Options{Goal: Promote, Link: "dr", Clock: clock.System{}, Interval: time.Second, Selects: func(name string) bool { return name == "a" }}
			if _, err := Run(t.Context(), c, o); !errors.Is(err, ErrBlocked) {
				t.Errorf("the promotion returned %v", err)
			}
			if _, err := Run(t.Context(), c, o); err != nil {
				t.Errorf("a promotion after the failover returned %v", err)
			}
		})
	}
}

func TestPromotionIgnoresAFailoverBeforeAReversal(t *testing.T) {
	inBubble(t, "", func(t *testing.T, m *model) {
		if _, err := m.run(t.Context(), Options{Goal: Failover}); err != nil {
			t.Fatal(err)
		}
		c := &lagging{model: m, old: m.state}
		reversed := m.topic("a").Next(mirror.Mirroring)
		reversed.How = ""
		m.set(reversed)
		m.written = func() { c.oldReads = 1 } // each change is followed by a read from a broker that missed the reversal
		if _, err := Run(t.Context(), c, Options{Goal: Promote, Link: "dr", Clock: clock.System{}, Interval: time.Second}); err != nil {
			t.Fatal(err)
		}
		if a := m.topic("a"); a.State != mirror.Ended || a.How != mirror.Promote {
			t.Errorf("a is %+v", a)
		}
	})
}

// fixedLink refuses every change of the link, as the controller does if the link's stored source is damaged.
type fixedLink struct{ *model }

func (f fixedLink) Write(ctx context.Context, edits []mirror.Edit) error {
	if f.state.With(edits...).Link("dr").Counter != f.state.Link("dr").Counter {
		return &survey.Refusal{Code: kerr.InvalidConfig.Code}
	}
	return f.model.Write(ctx, edits)
}

func TestFailoverOfSomeTopicsNeedsNoChangeOfTheLink(t *testing.T) {
	inBubble(t, "draining", func(t *testing.T, m *model) {
		m.set(m.topic("a").Next(mirror.Draining))
		o := Options{Goal: Failover, Link: "dr", Clock: clock.System{}, Interval: time.Second, Selects: func(name string) bool { return name == "a" }}
		if _, err := Run(t.Context(), fixedLink{m}, o); err != nil {
			t.Fatal(err)
		}
		m.wantHistory("a", "stopping aborting ended")
	})
}

func TestFailoverEndsTopicsIfTheLinkCannotBeClosed(t *testing.T) {
	inBubble(t, "", func(t *testing.T, m *model) {
		_, err := Run(t.Context(), fixedLink{m}, Options{Goal: Failover, Link: "dr", Clock: clock.System{}, Interval: time.Second})
		if !errors.Is(err, kerr.InvalidConfig) {
			t.Errorf("the failover returned %v, although the link is still open", err)
		}
		for _, name := range names {
			m.wantHistory(name, "stopping aborting ended")
		}
	})
}

func TestSomeTopicsLeaveTheLinkOpen(t *testing.T) {
	inBubble(t, "", func(t *testing.T, m *model) {
		if _, err := m.run(t.Context(), Options{Goal: Promote, Selects: func(name string) bool { return name == "a" }}); err != nil {
			t.Fatal(err)
		}
		if m.wantHistory("b", ""); !m.topic("a").Writable() || m.state.Link("dr").Closed {
			t.Errorf("%+v, %+v", m.topic("a"), m.state.Link("dr"))
		}
	})
}

func TestOnlyLastingRefusalsEndARun(t *testing.T) {
	for code, ends := range map[*kerr.Error]bool{
		kerr.ClusterAuthorizationFailed: true, kerr.InvalidConfig: true, kerr.InvalidUpdateVersion: false, kerr.NotController: false,
	} {
		inBubble(t, code.Message, func(t *testing.T, m *model) {
			m.refuse = &survey.Refusal{Code: code.Code}
			if _, err := m.run(t.Context(), Options{Goal: Failover}); errors.Is(err, code) != ends {
				t.Error(err)
			}
		})
	}
}

func TestResumeAcceptsOnlyReportedGaps(t *testing.T) {
	topic := survey.Topic{Mirror: &mirror.Topic{State: mirror.Mirroring, Counter: 4}, Partitions: []survey.Partition{
		{Status: &mirror.Status{End: 5, SourceStart: 9, Stop: mirror.Problem{Cause: mirror.Tombstones, Offset: 9}}},
		{ID: 1, Status: &mirror.Status{End: 5, SourceStart: 9, Stop: mirror.Problem{Cause: mirror.Diverged}}},
		{ID: 2, Status: &mirror.Status{End: 5}},
	}}
	if next := Resume(topic, false); next.Counter != 5 || next.AcceptGaps != nil {
		t.Errorf("%+v", next)
	}
	topic.Mirror.AcceptGaps = map[int32]int64{1: 4, 2: 8}
	if next := Resume(topic, true); fmt.Sprint(next.AcceptGaps) != "map[0:9 2:8]" {
		t.Errorf("%+v", next)
	}
	if topic.Partitions = topic.Partitions[2:]; Resume(topic, true) != nil {
		t.Error("a topic that copies was changed")
	}
}
