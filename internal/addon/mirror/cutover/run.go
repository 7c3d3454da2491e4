package cutover

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/mirror"
)

// ErrBlocked means that the goal cannot be reached without an operator. The Final waits of the report say why.
var ErrBlocked = errors.New("some topics cannot continue")

const (
	// maxEdits keeps a request below the controller's limit of records in one batch.
	maxEdits = 2000
	// maxRefusals is how often the controller may refuse in a row. A refusal can come from a view that was out of date.
	maxRefusals = 50
)

// Cluster is a *survey.Reader, whose views never have an older state than those before.
type Cluster interface {
	Read(context.Context) (*survey.View, error)
	Write(context.Context, []mirror.Edit) error
}

// Options describe a run.
type Options struct {
	Goal Goal
	Link string
	// Selects chooses among the link's topics. With nil, all are ended and the link is closed.
	Selects func(topic string) bool
	Plan    []Reversal
	// DropWithoutCopy lets a reversal drop records that the replicas cannot keep aside.
	DropWithoutCopy bool
	// Quiet is how long the source must have no new records before a promotion.
	Quiet time.Duration

	Clock    clock.Clock
	Interval time.Duration // between readings
	Progress func(Report)  // called after each reading; may be nil
	// Eager shortens the Interval after each change, as EagerPause does.
	Eager bool
}

// Run works until the goal is reached, it is blocked, or ctx ends. It retries while the cluster does not respond.
func Run(ctx context.Context, c Cluster, o Options) (Report, error) {
	ctx, cancel := context.WithCancel(ctx) // ends the requests to slow brokers
	defer cancel()
	p, refusals := newPlanner(o), 0
	var report Report
	changed := o.Clock.Now()
	for ctx.Err() == nil {
		began := o.Clock.Now()
		v, err := c.Read(ctx)
		if err == nil {
			s := p.decide(v, o.Clock.Now())
			report = report.update(v.State, p.selectTopics(v), v.Links[o.Link])
			report.Waits = s.waits
			if finished, outcome := p.isFinished(s); finished {
				return report, outcome
			}
			var stored int
			stored, err = Store(ctx, c, s.link, s.topics)
			if err != nil && stored == 0 {
				s.link = nil // it goes with the first request
			}
			p.noteStored(s.link, s.topics[:stored])
			if stored > 0 || s.link != nil {
				changed = o.Clock.Now()
			}
		}
		if refusals++; !survey.IsFinal(err) || errors.Is(err, kerr.InvalidUpdateVersion) {
			refusals = 0
		}
		p.refused = p.refused || refusals > 0
		if refusals >= maxRefusals || errors.Is(err, kerr.ClusterAuthorizationFailed) {
			return report, err
		}
		if err != nil && ctx.Err() == nil {
			report.Waits = []Wait{{Topic: "the cluster", Partition: -1, Why: err.Error()}}
		}
		if o.Progress != nil {
			o.Progress(report)
		}
		pause := o.Interval
		if o.Eager && err == nil { // maxRefusals relies on the full interval
			pause = EagerPause(o.Clock.Now().Sub(changed), o.Interval)
		}
		// A large cluster is read less often.
		clock.Sleep(ctx, o.Clock, min(max(pause, o.Clock.Now().Sub(began)), 10*o.Interval))
	}
	return report, context.Cause(ctx)
}

// EagerPause returns the pause before the next reading in a wait that has lasted some time. Most changes take effect
// within milliseconds, so it begins short, and grows to the interval.
func EagerPause(waited, interval time.Duration) time.Duration {
	return min(2*time.Millisecond+waited/16, interval)
}

// isFinished lets other topics finish before it gives up on one, unless they wait for it, as in a promotion.
func (p *planner) isFinished(s step) (bool, error) {
	waitsHelp := slices.ContainsFunc(s.waits, func(w Wait) bool { return !w.Final })
	blocked := slices.ContainsFunc(s.waits, func(w Wait) bool { return w.Final })
	if blocked && (p.Goal == Promote || !waitsHelp && s.link == nil && s.topics == nil) {
		return true, ErrBlocked
	}
	return s.isEmpty(), nil
}

// Store writes a link, which may be nil, and the states of topics in as few requests as possible. It returns how many of the
// topics it has stored.
func Store(ctx context.Context, c Cluster, link *mirror.Link, topics []mirror.Topic) (stored int, err error) {
	var edits []mirror.Edit
	if link != nil {
		edits = link.Edits()
	}
	for ; stored < len(topics) || len(edits) > 0; edits = nil {
		n := stored
		for ; n < len(topics) && len(edits) < maxEdits; n++ {
			edits = append(edits, topics[n].Edits()...)
		}
		if err := c.Write(ctx, edits); err != nil {
			return stored, err
		}
		stored = n
	}
	return stored, nil
}
