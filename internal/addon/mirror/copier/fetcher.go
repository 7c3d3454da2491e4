package copier

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/addon/mirror/track"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/network/window"
	"weir/internal/node/replication/wholelog"
)

type fetcherKey struct {
	broker int32
	slot   int
	byID   bool // the partitions' topics have ids, without which a newer Fetch cannot name them
}

// fetcher copies partitions over one connection, and ends with it.
type fetcher struct {
	link  *link
	o     *Options
	key   fetcherKey
	wake  chan struct{}
	inbox []*part // given to it or taken from it; guarded by link.mu
	// lastComplete is the last exchange in which the source would have reported any change.
	lastComplete atomic.Pointer[exchange]
	waitingSince atomic.Pointer[time.Time] // for a response

	// Of its task.
	conn      source.Conn
	version   int16
	size      *window.Window
	roundTrip time.Duration // the shortest exchange
	session   *track.Session[*member]
	members   map[*part]*member
	joined    int
	dirty     []*part // whose next step may have changed
	held      []*part // that wait for their followers
	holdPause time.Duration
	recheckAt time.Time
	locating  []*member
	notBefore time.Time // by the source's quota
}

type exchange struct{ askedAt, at time.Time }

// member is a partition at a fetcher, during one of its generations.
type member struct {
	*part
	generation int
	order      int
	key        track.Key
	route      route
	held       bool // it is in the list
	waited     bool // it was held at the last look
}

func newFetcher(l *link, k fetcherKey) *fetcher {
	return &fetcher{link: l, o: &l.c.o, key: k, wake: make(chan struct{}, 1), members: map[*part]*member{}}
}

func (f *fetcher) notify(p *part) {
	f.link.mu.Lock()
	f.inbox = append(f.inbox, p)
	f.link.mu.Unlock()
	wake.Signal(f.wake)
}

func (f *fetcher) run(ctx context.Context) {
	var err error
	if f.conn, err = f.link.client.Open(ctx, f.key.broker); err == nil {
		defer f.conn.Close()
		f.size = f.o.Windows.Open(f.o.MinFetch)
		defer f.size.Close()
		f.version = f.chooseVersion()
		f.session = track.NewSession[*member](f.version)
	}
	for err == nil && ctx.Err() == nil {
		if !f.plan() {
			return
		}
		err = f.step(ctx)
	}
	if errors.Is(err, track.ErrRedirected) {
		f.link.redirects.Store(true)
	}
	if ctx.Err() == nil {
		f.abandon(problemOf(err))
	}
}

func (f *fetcher) chooseVersion() int16 {
	version := f.conn.MaxVersion(kmsg.Fetch)
	switch {
	case f.link.redirects.Load(): // only a leader can show that a partition is drained
		return min(version, track.FollowerVersion-1)
	case !f.key.byID:
		return min(version, track.TopicIDVersion-1)
	}
	return version
}

// abandon returns all partitions to the link.
func (f *fetcher) abandon(problem mirror.Problem) {
	f.link.mu.Lock()
	delete(f.link.fetchers, f.key)
	parts := f.inbox
	f.link.mu.Unlock()
	for _, m := range slices.SortedFunc(maps.Values(f.members), func(a, b *member) int { return a.order - b.order }) {
		parts = append(parts, m.part)
	}
	for _, p := range parts {
		p.mu.Lock()
		if p.fetcher == f {
			p.failLocked(problem)
		}
		p.mu.Unlock()
	}
}

// plan updates the session for the partitions that may have changed. It returns false when none is left, which ends the fetcher.
func (f *fetcher) plan() bool {
	parts := append(f.dirty, f.takeHeld()...)
	f.link.mu.Lock()
	parts = append(parts, f.inbox...)
	f.inbox, f.dirty = nil, parts[:0]
	if len(parts) == 0 && len(f.members) == 0 {
		delete(f.link.fetchers, f.key)
		f.link.mu.Unlock()
		return false
	}
	f.link.mu.Unlock()
	for _, p := range parts {
		for f.planPart(p) {
		}
	}
	return true
}

// planPart takes a partition's next step, and reports whether another one follows at once.
func (f *fetcher) planPart(p *part) (again bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := f.members[p]
	if m != nil && m.generation != p.generation {
		f.session.Drop(m.key, m)
		delete(f.members, p)
		m = nil
	}
	if p.fetcher != f {
		return false
	}
	if m == nil {
		m = f.join(p)
	}
	if p.mustWaitLocked() {
		p.unwatchLocked()
		f.hold(m)
		return false
	}
	log := p.log()
	switch query := p.core.Next(log); query.Kind {
	case track.Fetch:
		m.waited = false
		f.session.Put(m.key, m, query, m.route.epoch)
	case track.Locate:
		f.session.Drop(m.key, m)
		f.locating = append(f.locating, m)
	case track.ReadLocal:
		p.mu.Unlock()
		tail, err := p.readTail(query.Offset, log.End)
		p.mu.Lock()
		switch {
		case m.generation != p.generation:
		case errors.Is(err, wholelog.ErrPending):
			f.hold(m)
			return false
		case err != nil:
			p.failLocked(mirror.Problem{Cause: mirror.Failed, Message: "cannot read the mirror's last records: " + err.Error()})
		default:
			p.core.Compare(log, query, tail)
		}
		return true
	}
	return false
}

// hold takes a member out of the session until its followers have caught up, or its remote records are loaded.
func (f *fetcher) hold(m *member) {
	f.session.Drop(m.key, m)
	if !m.held {
		m.held, f.held = true, append(f.held, m.part)
	}
	if !m.waited {
		m.waited, f.holdPause = true, max(f.o.MinBackoff/4, time.Millisecond)
		f.recheckAt = f.o.Clock.Now().Add(f.holdPause)
	}
}

// takeHeld returns the held partitions when it is time to look at them. The pause grows until another one is held.
func (f *fetcher) takeHeld() []*part {
	if len(f.held) == 0 {
		return nil
	}
	now := f.o.Clock.Now()
	if now.Before(f.recheckAt) {
		return nil
	}
	f.holdPause = min(f.holdPause+f.holdPause/2, f.o.MaxWait)
	held := f.held
	f.held, f.recheckAt = nil, now.Add(f.holdPause)
	for _, p := range held {
		if m := f.members[p]; m != nil {
			m.held = false
		}
	}
	return held
}

func (f *fetcher) join(p *part) *member {
	f.joined++
	m := &member{part: p, generation: p.generation, order: f.joined, route: p.route, key: track.Key{Topic: p.replica.Topic(), Partition: p.replica.ID()}}
	if f.version >= track.TopicIDVersion {
		m.key.Topic, m.key.ID = "", p.route.id
	}
	f.members[p] = m
	return m
}

// step sends one request, or waits. An error ends the connection.
func (f *fetcher) step(ctx context.Context) error {
	now := f.o.Clock.Now()
	wait := max(f.notBefore.Sub(now), f.link.throttle.charge(now, 0))
	switch {
	case wait > 0:
		clock.Sleep(ctx, f.o.Clock, min(wait, f.o.MaxWait))
	case len(f.locating) > 0:
		return f.readLogStarts(ctx)
	case f.session.Len() > 0:
		return f.fetch(ctx)
	case len(f.held) > 0:
		over, stop := clock.After(f.o.Clock, f.recheckAt.Sub(now))
		defer stop()
		clock.Select(ctx, f.o.Clock, f.wake, over, nil)
	case len(f.members) == 0: // after an error its partitions often come back, and a new connection costs a login
		over, stop := clock.After(f.o.Clock, 2*f.o.MaxBackoff)
		defer stop()
		for clock.Select(ctx, f.o.Clock, f.wake, over, nil) == f.wake && !f.hasNewParts() {
		}
	}
	return nil
}

func (f *fetcher) hasNewParts() bool {
	f.link.mu.Lock()
	defer f.link.mu.Unlock()
	return len(f.inbox) > 0
}

func (f *fetcher) call(ctx context.Context, req kmsg.Request) (kmsg.Response, exchange, error) {
	x := exchange{askedAt: f.o.Clock.Now()}
	f.waitingSince.Store(&x.askedAt)
	res, err := source.Call(ctx, f.o.Clock, f.o.Timeout+f.o.MaxWait, f.conn, req)
	f.waitingSince.Store(nil)
	if x.at = f.o.Clock.Now(); err == nil {
		f.notBefore = x.at.Add(source.Throttle(res))
		if elapsed := x.at.Sub(x.askedAt); f.roundTrip == 0 || elapsed < f.roundTrip {
			f.roundTrip = elapsed
		}
	}
	return res, x, err
}

func (f *fetcher) fetch(ctx context.Context) error {
	maxWait := f.o.MaxWait
	if len(f.held) > 0 {
		maxWait = f.holdPause
	}
	req, changed := f.session.Request(int32(maxWait.Milliseconds()), f.link.throttle.limit(f.size.Size(), f.roundTrip))
	res, x, err := f.call(ctx, req)
	if err != nil {
		return err
	}
	results, complete, err := f.session.Response(res.(*kmsg.FetchResponse))
	if err != nil {
		return err
	}
	bytes := 0
	for i := range results {
		bytes += len(results[i].Records)
		f.receive(&results[i], x)
	}
	if complete {
		f.lastComplete.Store(&x)
	}
	f.link.throttle.charge(x.at, bytes)
	if !changed && x.at.Sub(x.askedAt) < maxWait/2 && !f.advanced(results) { // the source does not hold the fetch
		clock.Sleep(ctx, f.o.Clock, f.o.MinBackoff)
	}
	return f.measure(ctx, bytes, x)
}

// advanced reports whether a response has given the next request something new to ask.
func (f *fetcher) advanced(results []track.Result[*member]) bool {
	return slices.ContainsFunc(results, func(r track.Result[*member]) bool {
		return r.Code != 0 || r.Owner.log().End > r.Query.Offset || r.Query.Peek && r.HighWatermark > r.Query.Offset
	})
}

// measure lets the size of fetches follow the link.
func (f *fetcher) measure(ctx context.Context, bytes int, x exchange) error {
	if f.size.Observe(bytes, x.at.Sub(x.askedAt)); !f.size.WantsRoundTrip() || f.notBefore.After(x.at) {
		return nil
	}
	_, x, err := f.call(ctx, source.NewMetadataRequest([]string{}))
	if err != nil {
		return err
	}
	// Small socket buffers at the source can make a connection so slow that its fetches never grow.
	if f.size.SetRoundTrip(x.at.Sub(x.askedAt)); f.roundTrip >= longRoundTrip && !f.link.long.Swap(true) {
		wake.Signal(f.link.wake)
	}
	return nil
}
