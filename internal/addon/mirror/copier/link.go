package copier

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

// On a long link socket buffers limit each connection, so a backlog is spread over several to each leader.
const (
	longRoundTrip       = 4 * time.Millisecond
	longLinkConnections = 8
)

// link finds fetchers for the partitions that one source supplies.
type link struct {
	c         *Copier
	name      string
	source    mirror.Source
	clusterID string
	end       context.CancelFunc
	wake      chan struct{}
	throttle  throttle
	long      atomic.Bool
	redirects atomic.Bool // the source has sent a fetch to a follower

	// Of its task. Fetchers are started after client is set.
	client    *source.Client
	rotatedAt time.Time

	mu         sync.Mutex
	added      []*part
	fetchers   map[fetcherKey]*fetcher
	reportedAt time.Time
}

func startLink(ctx context.Context, c *Copier, settings *mirror.Link) *link {
	l := &link{
		c: c, name: settings.Name, source: settings.Source, clusterID: settings.SourceClusterID,
		wake: make(chan struct{}, 1), fetchers: map[fetcherKey]*fetcher{},
	}
	l.throttle.setRate(settings.BytesPerSecond)
	ctx, l.end = context.WithCancel(ctx)
	c.start(func() { l.run(ctx) })
	return l
}

func (l *link) add(p *part) {
	l.mu.Lock()
	l.added = append(l.added, p)
	l.mu.Unlock()
	wake.Signal(l.wake)
}

// report logs a lasting failure, at most once in each MaxBackoff however many partitions have it.
func (l *link) report(p *part, problem mirror.Problem) {
	o := &l.c.o
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := o.Clock.Now(); now.Sub(l.reportedAt) >= o.MaxBackoff {
		l.reportedAt = now
		clock.Go(o.Clock, func() {
			notice.Report(o.Logger, notice.MirrorSourceFailing, l.name, "partition", p.replica.String(), "cause", string(problem.Cause), "reason", problem.Message)
		})
	}
}

// lookup is a partition whose leader is to be found.
type lookup struct {
	*part
	generation int
	draining   bool
	failing    bool
}

func (l *link) run(ctx context.Context) {
	o := &l.c.o
	var parts []*part
	refreshedAt, spread := o.Clock.Now(), false
	for ctx.Err() == nil {
		l.mu.Lock()
		parts, l.added = append(parts, l.added...), nil
		l.mu.Unlock()
		now := o.Clock.Now()
		next := l.nextRefresh(now, refreshedAt)
		all := !now.Before(next) || spread != l.long.Load()
		if all {
			refreshedAt, spread, next = now, l.long.Load(), now.Add(o.Refresh)
		}
		var due []lookup
		if parts, due, next = l.findDue(parts, now, all, next); len(due) > 0 {
			l.findLeaders(ctx, due, all)
			clock.Sleep(ctx, o.Clock, o.MinBackoff)
			continue
		}
		over, stop := clock.After(o.Clock, next.Sub(now))
		clock.Select(ctx, o.Clock, l.wake, over, nil)
		stop()
	}
	if l.client != nil {
		l.client.Close()
	}
}

// nextRefresh returns when to look up all leaders, or to decide that again. A broker whose machine has died sends no error, so an
// overdue response brings that time forward.
func (l *link) nextRefresh(now, refreshedAt time.Time) time.Time {
	o := &l.c.o
	next := refreshedAt.Add(o.Refresh)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.fetchers {
		since := now
		if asked := f.waitingSince.Load(); asked != nil {
			since = *asked
		}
		if refreshedAt.After(since) {
			since = refreshedAt
		}
		if overdue := since.Add(o.MaxWait + 2*o.MaxBackoff); overdue.Before(next) {
			next = overdue
		}
	}
	return next
}

// findDue returns the partitions that still belong to the link, those to look up now, and when to look again, at the latest at next.
func (l *link) findDue(parts []*part, now time.Time, all bool, next time.Time) ([]*part, []lookup, time.Time) {
	var due []lookup
	parts = slices.DeleteFunc(parts, func(p *part) bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		switch {
		case p.link != l:
			if p.listed == l {
				p.listed = nil
			}
			return true
		case p.core.StopReason().Cause != "", p.fetcher != nil && !all:
		case p.fetcher != nil || !now.Before(p.notBefore):
			due = append(due, lookup{p, p.generation, p.topic.State == mirror.Draining, p.backoff.Last() > l.c.o.MinBackoff})
		case p.notBefore.Before(next):
			next = p.notBefore
		}
		return false
	})
	return parts, due, next
}

// findLeaders asks the source who leads the partitions, and gives each to a fetcher.
func (l *link) findLeaders(ctx context.Context, due []lookup, refresh bool) {
	o := &l.c.o
	var names []string
	for _, x := range due {
		names = append(names, x.replica.Topic())
	}
	slices.Sort(names)
	names = slices.Compact(names)
	// One broker's metadata can be stale for as long as it is cut off from its controller.
	suspect := refresh || slices.ContainsFunc(due, func(x lookup) bool { return x.failing })
	if now := o.Clock.Now(); suspect && l.client != nil && now.Sub(l.rotatedAt) >= o.MaxBackoff {
		l.rotatedAt = now
		l.client.Rotate()
	}
	view, err := l.describe(ctx, names)
	var witnesses []leaders
	var witnessErr error
	if err == nil && slices.ContainsFunc(due, func(x lookup) bool { return x.draining }) {
		witnesses, witnessErr = l.askWitnesses(ctx, names)
	}
	if ctx.Err() != nil {
		return
	}
	for _, x := range due {
		var to route
		var problem mirror.Problem
		switch {
		case err != nil:
			problem = problemOf(err)
		case x.draining && witnessErr != nil:
			problem = problemOf(witnessErr)
		default:
			to, problem = view.find(x.replica.Topic(), x.replica.ID())
		}
		if problem.Cause == "" && x.draining {
			to, problem = confirmRoute(to, witnesses, x.replica.Topic(), x.replica.ID())
		}
		l.assign(ctx, x, to, problem)
	}
}

// assign acts on the result of a lookup. A partition that has a fetcher keeps it unless there is a better one.
func (l *link) assign(ctx context.Context, x lookup, to route, problem mirror.Problem) {
	p := x.part
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.generation != x.generation {
		return
	}
	if want := p.topic.SourceID; problem.Cause == "" && want != uuid.Zero && to.id != uuid.Zero && to.id != want {
		p.core.Suspect(l.c.o.Clock.Now(), mirror.Problem{Cause: mirror.Recreated, Message: fmt.Sprintf(
			"the source's topic was created again: its id is %s, and was %s", to.id, want)})
		p.retryLocked()
		return
	}
	if problem.Cause == "" && to.id != uuid.Zero && to.id == p.route.id && to.epoch < p.route.epoch {
		problem = mirror.Problem{Cause: mirror.Failed, Message: fmt.Sprintf(
			"the source reports leader epoch %d after %d", to.epoch, p.route.epoch)}
	}
	if l.long.Load() {
		to.slot = slotOf(p.replica.TopicID(), p.replica.ID())
	}
	switch {
	case p.fetcher != nil && (problem.Cause != "" || to == p.route):
	case problem.Cause != "":
		p.failLocked(problem)
	default:
		if p.fetcher != nil {
			p.leaveLocked()
		}
		p.route, p.fetcher = to, l.handToFetcher(ctx, fetcherKey{to.leader, to.slot, to.id != uuid.Zero}, p)
	}
}

func slotOf(topic uuid.UUID, partition int32) int {
	return (int(topic[15]) + int(partition)) % longLinkConnections
}

// handToFetcher gives a partition to a fetcher, which it starts if need be.
func (l *link) handToFetcher(ctx context.Context, k fetcherKey, p *part) *fetcher {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.fetchers[k]
	if f == nil {
		f = newFetcher(l, k)
		l.fetchers[k] = f
		l.c.start(func() { f.run(ctx) })
	}
	f.inbox = append(f.inbox, p)
	wake.Signal(f.wake)
	return f
}
