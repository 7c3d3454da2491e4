package copier

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/base/notice"
	"weir/internal/metadata/mirror"
	"weir/internal/mirror/source"
	"weir/internal/mirror/track"
	"weir/internal/network/window"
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
	// heard is the last exchange in which the source would have reported any change.
	heard atomic.Pointer[exchange]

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

// member is a partition during one turn at a fetcher.
type member struct {
	*part
	turn   int
	order  int
	key    track.Key
	route  route
	held   bool // it is in the list
	waited bool // it was held at the last look
}

func newFetcher(l *link, k fetcherKey) *fetcher {
	return &fetcher{link: l, o: &l.c.o, key: k, wake: make(chan struct{}, 1), members: map[*part]*member{}}
}

func (f *fetcher) notify(p *part) {
	f.link.mu.Lock()
	f.inbox = append(f.inbox, p)
	f.link.mu.Unlock()
	poke(f.wake)
}

func (f *fetcher) run(ctx context.Context) {
	var err error
	if f.conn, err = f.link.client.Open(ctx, f.key.broker); err == nil {
		defer f.conn.Close()
		f.size = f.o.Windows.Open(f.o.MinFetch)
		defer f.size.Close()
		if f.version = f.conn.MaxVersion(kmsg.Fetch); !f.key.byID {
			f.version = min(f.version, track.TopicIDVersion-1)
		}
		f.session = track.NewSession[*member](f.version)
	}
	for err == nil && ctx.Err() == nil {
		if !f.plan() {
			return
		}
		err = f.step(ctx)
	}
	if ctx.Err() == nil {
		f.abandon(problemOf(err))
	}
}

// abandon returns all partitions to the link.
func (f *fetcher) abandon(problem mirror.Problem) {
	f.link.mu.Lock()
	delete(f.link.fetchers, f.key)
	parts := f.inbox
	f.link.mu.Unlock()
	members := make([]*member, 0, len(f.members))
	for _, m := range f.members {
		members = append(members, m)
	}
	slices.SortFunc(members, func(a, b *member) int { return a.order - b.order })
	for _, m := range members {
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
	if m != nil && m.turn != p.turn {
		f.withdraw(m)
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
	m.waited = false
	log := p.log()
	switch ask := p.core.Next(log); ask.Kind {
	case track.Fetch:
		owner, _ := f.session.Owner(m.key)
		f.session.Put(m.key, m, ask, m.route.epoch, owner != m)
	case track.Locate:
		f.withdraw(m)
		f.locating = append(f.locating, m)
	case track.ReadLocal:
		p.mu.Unlock()
		tail, err := p.readTail(ask.Offset, log.End)
		p.mu.Lock()
		if m.turn == p.turn && err != nil {
			p.failLocked(mirror.Problem{Cause: mirror.Failed, Message: "cannot read the mirror's last records: " + err.Error()})
		} else if m.turn == p.turn {
			p.core.Compare(log, ask, tail)
		}
		return true
	}
	return false
}

// hold takes a member out of the session until its followers have caught up.
func (f *fetcher) hold(m *member) {
	f.withdraw(m)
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
	m := &member{part: p, turn: p.turn, order: f.joined, route: p.route, key: track.Key{Topic: p.replica.Topic(), Partition: p.replica.ID()}}
	if f.version >= track.TopicIDVersion {
		m.key.Topic, m.key.ID = "", p.route.id
	}
	f.members[p] = m
	return m
}

// withdraw ends a member's fetch, unless the same partition of a later leader epoch has taken its place.
func (f *fetcher) withdraw(m *member) {
	if owner, _ := f.session.Owner(m.key); owner == m {
		f.session.Drop(m.key)
	}
}

// step sends one request, or waits. An error ends the connection.
func (f *fetcher) step(ctx context.Context) error {
	now := f.o.Clock.Now()
	wait := max(f.notBefore.Sub(now), f.link.throttle.charge(now, 0))
	switch {
	case wait > 0:
		clock.Sleep(ctx, f.o.Clock, min(wait, f.o.MaxWait))
	case len(f.locating) > 0:
		return f.locate(ctx)
	case f.session.Len() > 0:
		return f.fetch(ctx)
	case len(f.held) > 0:
		over, stop := clock.After(f.o.Clock, f.recheckAt.Sub(now))
		defer stop()
		clock.Select(ctx, f.o.Clock, f.wake, over, nil)
	case len(f.members) == 0: // after an error its partitions often come back, and a new connection costs a login
		over, stop := clock.After(f.o.Clock, 2*f.o.MaxBackoff)
		defer stop()
		for clock.Select(ctx, f.o.Clock, f.wake, over, nil) == f.wake && !f.hasMail() {
		}
	}
	return nil
}

func (f *fetcher) hasMail() bool {
	f.link.mu.Lock()
	defer f.link.mu.Unlock()
	return len(f.inbox) > 0
}

func (f *fetcher) call(ctx context.Context, req kmsg.Request) (kmsg.Response, exchange, error) {
	x := exchange{askedAt: f.o.Clock.Now()}
	res, err := source.Call(ctx, f.o.Clock, f.o.Timeout+f.o.MaxWait, f.conn, req)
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
		f.heard.Store(&x)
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
		return r.Code != 0 || r.Owner.log().End > r.Ask.Offset || r.Ask.Peek && r.HighWatermark > r.Ask.Offset
	})
}

// measure lets the size of fetches follow the link.
func (f *fetcher) measure(ctx context.Context, bytes int, x exchange) error {
	if f.size.Observe(bytes, x.at.Sub(x.askedAt)); f.size.Long() && !f.link.long.Swap(true) {
		poke(f.link.wake)
	}
	if !f.size.WantsRoundTrip() || f.notBefore.After(x.at) {
		return nil
	}
	_, x, err := f.call(ctx, source.NewMetadataRequest([]string{}))
	if err == nil {
		f.size.SetRoundTrip(x.at.Sub(x.askedAt))
	}
	return err
}

// receive acts on one partition of a fetch response.
func (f *fetcher) receive(r *track.Result[*member], x exchange) {
	m := r.Owner
	p := m.part
	f.dirty = append(f.dirty, p)
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.turn != p.turn {
		return
	}
	p.unwatchLocked()
	log := p.log()
	if r.Code == kerr.OffsetOutOfRange.Code {
		f.withdraw(m)
		p.core.OutOfRange(r.Ask, log)
		return
	} else if r.Code != 0 {
		p.failLocked(refusal(r.Code))
		return
	}
	buf := f.o.Buffers.Get()
	step, err := p.core.Receive(x.at, log, track.Response{
		Ask: r.Ask, Records: r.Records, HighWatermark: r.HighWatermark, LogStart: r.LogStart, AskedAt: x.askedAt,
		Fenced: f.version >= track.TopicIDVersion && m.route.epoch >= 0,
	}, buf)
	f.o.Buffers.Put(buf)
	switch {
	case err != nil:
		p.failLocked(mirror.Problem{Cause: mirror.Corrupt, Message: "the source's response is invalid: " + source.Text(err.Error())})
	case p.core.Stop().Cause != "":
		p.retryLocked()
	case step.Append != nil || step.SkipTo > 0:
		p.watched = true
		f.write(m, step, log)
	default:
		if p.watched = true; p.core.Verified() && r.HighWatermark == log.End {
			p.backoff = 0
		}
	}
	if p.core.DeleteBefore() > log.Start {
		p.c.postpone(p)
	}
}

// write carries out a step. It releases the partition's lock meanwhile.
func (f *fetcher) write(m *member, step track.Step, before track.Log) {
	p := m.part
	p.writing = true
	p.mu.Unlock()
	err := p.write(step, before.End)
	if err == nil && step.SkipTo > before.End && before.End > 0 {
		notice.Report(f.o.Logger, notice.MirrorGapSkipped, p.replica.Topic(), "partition", p.replica.ID(), "from", before.End, "to", step.SkipTo-1)
	}
	p.mu.Lock()
	p.writing = false
	if err == nil {
		p.core.Appended(p.log().End)
		p.backoff, p.lastWrite = 0, int64(len(step.Append))
		return
	}
	if m.turn != p.turn {
		return
	}
	if problem, lasting := explainWrite(err); lasting {
		p.core.Halt(problem)
		p.retryLocked()
	} else {
		p.failLocked(problem)
	}
}

// locate asks where the logs begin whose fetches were out of range.
func (f *fetcher) locate(ctx context.Context) error {
	const (
		earliest = -2
		version  = 7 // later ones add only lookups in remote storage
	)
	members := f.locating
	f.locating = nil
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = min(version, f.conn.MaxVersion(kmsg.ListOffsets))
	topics, asked := map[string]int{}, map[track.Key]bool{}
	for _, m := range members {
		name := m.replica.Topic()
		k := track.Key{Topic: name, Partition: m.replica.ID()}
		if asked[k] { // a broker refuses a partition that is named twice
			continue
		}
		asked[k] = true
		if _, ok := topics[name]; !ok {
			topics[name], req.Topics = len(req.Topics), append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: name})
		}
		q := kmsg.NewListOffsetsRequestTopicPartition()
		q.Partition, q.CurrentLeaderEpoch, q.Timestamp = m.replica.ID(), m.route.epoch, earliest
		t := &req.Topics[topics[name]]
		t.Partitions = append(t.Partitions, q)
	}
	res, x, err := f.call(ctx, req)
	if err != nil {
		return err
	}
	found := map[track.Key]kmsg.ListOffsetsResponseTopicPartition{}
	for _, t := range res.(*kmsg.ListOffsetsResponse).Topics {
		for _, q := range t.Partitions {
			found[track.Key{Topic: t.Topic, Partition: q.Partition}] = q
		}
	}
	for _, m := range members {
		q, ok := found[track.Key{Topic: m.replica.Topic(), Partition: m.replica.ID()}]
		f.dirty = append(f.dirty, m.part)
		m.located(q, ok, x.at)
	}
	return nil
}

func (m *member) located(q kmsg.ListOffsetsResponseTopicPartition, ok bool, now time.Time) {
	p := m.part
	p.mu.Lock()
	defer p.mu.Unlock()
	switch log := p.log(); {
	case m.turn != p.turn || p.core.Next(log).Kind != track.Locate:
	case q.ErrorCode != 0:
		p.failLocked(refusal(q.ErrorCode))
	case !ok || q.Offset < 0:
		p.failLocked(mirror.Problem{Cause: mirror.Corrupt, Message: "the source does not say where its log begins"})
	case !p.core.Located(now, log, q.Offset) || p.core.Stop().Cause != "":
		p.retryLocked()
	}
}
