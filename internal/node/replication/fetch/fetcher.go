package fetch

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
	"weir/internal/node/network/window"
	"weir/internal/node/replication/follower"
	"weir/internal/node/replication/partition"
)

// A fetcher copies the partitions that one leader leads, one Fetch after another
// on a connection of its own. Partitions that are given to it while the leader
// holds a fetch are named by the next one. A leader that has just begun to lead
// them lets go of the fetch, see ../starts.go; an Apache leader may hold it up to
// replica.fetch.wait.max.ms.
type fetcher struct {
	o    *Options
	host Host
	all  *Fetchers
	key  fetcherKey
	name string
	wake chan struct{}

	mu      sync.Mutex
	changes []change
	ready   bool                 // changes are to be taken up now
	writing []*partition.Replica // see write
	retired atomic.Bool          // set under mu and all.mu; see isolation.go

	// See handoff.go.
	outgoing    map[image.PartitionID]*following // guarded by all.mu
	hasOutgoing atomic.Bool
	incoming    atomic.Int32 // partitions whose target this is
	occupied    bool         // a new partition might wait long for its first fetch; guarded by mu
	link        linkState    // guarded by mu; see fallback.go
	pauseEndMs  int64        // of the goroutine; 0 without a pause; see planPause
	// nextHandOffMs, which is of the goroutine too, delays the next attempt while no target can connect.
	nextHandOffMs int64

	fetched   atomic.Bool             // see TakeFetched
	spread    atomic.Bool             // see Fetchers.spreadsLocked
	failing   atomic.Bool             // the last fetch had no response
	abandoned atomic.Bool             // see Reconnect
	abandon   context.CancelCauseFunc // ends the current connection; guarded by all.mu

	// Of the goroutine.
	core  *follower.Core
	peer  Peer
	size  *window.Window
	turn  turn
	parts map[image.PartitionID]*copied
	// nextLaneCheckMs is when the bulk lane next looks for partitions that are no longer heavy.
	nextLaneCheckMs int64
	// astray are partitions whose place is outside of the leader's log. The first is
	// being asked about: nothing else is asked meanwhile.
	astray   []inquiry
	adopting []adoption
	// unflushed holds the partitions that may not be fetched until they are synced: a fetch acknowledges the whole log.
	unflushed map[image.PartitionID]bool
	toSync    []*partition.Replica // before the next fetch; if that fails, Tick retries
}

// adoption is an append of the current response whose log start is not durable yet.
type adoption struct {
	action follower.Action
	err    error // of the append
}

// change gives a partition to a fetcher, or takes it away (replica nil).
type change struct {
	key      image.PartitionID
	replica  *partition.Replica
	epoch    int32
	previous *copied // its state in the fetcher that has handed it off, or nil
}

// copied is a partition that this fetcher copies.
type copied struct {
	replica        *partition.Replica
	epoch          int32
	inSync         bool // it has all that the leader knows to be committed
	refused        bool // see noteRefusals
	prepared       bool // its log is ready for this leader epoch
	shortResponses int  // see noteProgress

	// Of a start from remote storage, see remotestart.go.
	loading       *prefixLoad
	triedRemote   bool
	lostCopy      uuid.UUID // the last remote segment that could not be started from
	remoteFailure string    // the last one that was logged
	gap           gapWait
}

// firstBackoff is the pause after a first failure: most end within milliseconds,
// when the leader has read the same metadata.
const firstBackoff = 10 * time.Millisecond

func (f *fetcher) change(c change) {
	f.mu.Lock()
	f.changes = append(f.changes, c)
	f.mu.Unlock()
}

// apply lets the goroutine take up the changes.
func (f *fetcher) apply() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.changes) > 0 {
		f.ready = true
		wake.Signal(f.wake)
	}
}

// empty tells, to its own goroutine, that it has nothing to do.
func (f *fetcher) empty() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.changes) == 0 && len(f.parts) == 0 && f.incoming.Load() == 0
}

// open prepares the conversation.
func (f *fetcher) open() {
	s := f.o.Fetch
	f.parts, f.unflushed = map[image.PartitionID]*copied{}, map[image.PartitionID]bool{}
	f.outgoing = map[image.PartitionID]*following{}
	f.size = f.o.Window.Open(s.PartitionMax)
	if !s.MaxBytesGrows {
		f.size.Limit(s.MaxBytes)
	}
	if !s.MaxBytesGrows && !s.PartitionMaxGrows {
		f.size.Limit(s.PartitionMax)
	}
	f.core = follower.New(follower.Options{
		MaxBytesGrows: s.MaxBytesGrows, PartitionMaxGrows: s.PartitionMaxGrows,
		Self: f.o.NodeID, MaxWaitMs: int32(s.MaxWait.Milliseconds()),
		MinBytes: s.MinBytes, MaxBytes: s.MaxBytes, PartitionMax: s.PartitionMax,
		BackoffMs: firstBackoff.Milliseconds(), BackoffMaxMs: s.Backoff.Milliseconds(),
	})
}

// run carries the requests that next wants asked to the leader, one after another.
func (f *fetcher) run(ctx context.Context) {
	for ended := false; !ended && ctx.Err() == nil; {
		ended = f.runConnection(ctx)
	}
	for _, p := range f.parts {
		if p.loading != nil {
			p.loading.cancel()
		}
	}
}

// runConnection returns when ctx ends or the connection is abandoned, or true when nothing is left to copy.
func (f *fetcher) runConnection(ctx context.Context) bool {
	ctx, abandon := context.WithCancelCause(ctx)
	defer abandon(nil)
	p := f.host.Connect(f.key.leader, f.name)
	defer p.Close()
	attached := f.attach(p, abandon)
	if !attached {
		return true
	}
	defer f.all.doubts.unwatch(f.key.leader, p)
	defer f.size.Close()
	for ctx.Err() == nil {
		f.redial(ctx)
		req, at, ended := f.next()
		if ended {
			f.closeSession(ctx)
			return true
		}
		if req == nil {
			if len(f.parts) == 0 && f.incoming.Load() > 0 {
				at = f.dialAsTarget(ctx)
			}
			f.wait(ctx, at)
			continue
		}
		sent := f.o.Clock.Now()
		res, err := f.ask(ctx, req)
		f.turn = turn{}
		switch {
		case err == nil:
			f.abandoned.Store(false)
			f.setLink(linkUp)
			f.measure(res, f.o.Clock.Now().Sub(sent))
			f.answered(res)
			f.timeRoundTrip(ctx)
		case ctx.Err() == nil:
			f.lost(err)
		case context.Cause(ctx) == errReconnect:
			f.lost(errReconnect)
		}
	}
	return false
}

// closeSession frees the fetcher's place in the leader's session cache, which consumers need too.
func (f *fetcher) closeSession(ctx context.Context) {
	req := f.core.Close(follower.Version{Fetch: f.host.Image().Features().FetchVersion(), BrokerEpoch: f.o.Epoch()})
	if req == nil || ctx.Err() != nil {
		return
	}
	if _, err := f.ask(ctx, req); err != nil {
		f.o.Logger.Debug("cannot close a fetch session; the leader will evict it", "leader", f.key.leader, "err", err)
	}
}

// attach makes p the fetcher's connection. It reports false if the fetcher is retired.
func (f *fetcher) attach(p Peer, abandon context.CancelCauseFunc) bool {
	f.all.mu.Lock()
	defer f.all.mu.Unlock()
	if f.retired.Load() {
		return false
	}
	f.peer = p
	f.setLink(linkUnknown)
	f.abandon = abandon
	if f.key.dir == uuid.Zero { // a fetcher that waits for its disk would never replace a closed connection
		f.all.doubts.watch(f.key.leader, f.peer)
	}
	return true
}

// dialingPeer is a Peer that can connect before it has a request.
type dialingPeer interface {
	Connect(ctx context.Context) error
}

// redial connects to the leader, once an attempt is due. The next fetch names every partition, which is too much work
// for a leader that is still dead.
func (f *fetcher) redial(ctx context.Context) {
	_, ok := f.peer.(dialingPeer)
	if !ok || f.getLink() == linkUp || len(f.astray) > 0 || f.core.Paused(f.nowMs()) {
		return
	}
	if f.takeChanges(); len(f.parts) == 0 {
		return
	}
	f.fetched.Store(true)
	f.dial(ctx)
	if f.getLink() == linkDown {
		f.takeChanges()
		f.fallBack()
	}
}

// dial connects to the leader, unless there is a connection.
func (f *fetcher) dial(ctx context.Context) {
	var err error
	if p, ok := f.peer.(dialingPeer); ok {
		dialing, stop := clock.WithTimeout(ctx, f.o.Clock, f.o.Fetch.Timeout)
		defer stop()
		err = p.Connect(dialing)
	}
	switch {
	case err == nil:
		f.setLink(linkUp)
	case ctx.Err() == nil:
		f.lost(err)
		f.setLink(linkDown)
	}
}

// measure adapts the size of fetches to the link.
func (f *fetcher) measure(res kmsg.Response, elapsed time.Duration) {
	fetched, ok := res.(*kmsg.FetchResponse)
	if !ok {
		return
	}
	bytes, _ := follower.CountRecordBytes(fetched)
	f.turn = turn{bytes: bytes, fetch: elapsed}
	// Of several replicas that catch up, one may join the ISR during the next response.
	f.size.SetUrgent(f.key.lane != catchUpLane || len(f.parts) > 1)
	if f.size.Observe(bytes, elapsed); f.size.Long() {
		f.all.noteLongLink(f.key.leader)
	}
}

// timedPeer is a Peer whose kernel measures the link. It returns 0 if that is unknown.
type timedPeer interface{ RoundTrip() time.Duration }

// timeRoundTrip asks the kernel, because a busy leader nearby responds as late as a distant one. Where the kernel does not know,
// it times a request that the leader responds to at once. The next fetch reports a failure.
func (f *fetcher) timeRoundTrip(ctx context.Context) {
	if !f.size.WantsRoundTrip() {
		return
	}
	if p, ok := f.peer.(timedPeer); ok {
		if d := p.RoundTrip(); d > 0 {
			f.size.SetRoundTrip(d)
			return
		}
	}
	sent := f.o.Clock.Now()
	if _, err := f.ask(ctx, &kmsg.ApiVersionsRequest{Version: 2}); err == nil {
		f.size.SetRoundTrip(f.o.Clock.Now().Sub(sent))
	}
}

// next takes up what was changed and returns what to ask the leader now. Nil: nothing
// before atMs, math.MaxInt64 when not before something else happens. ended says that
// there is nothing left to copy from this leader, and that this fetcher is none any more.
func (f *fetcher) next() (req kmsg.Request, atMs int64, ended bool) {
	if len(f.astray) > 0 {
		return f.astray[0].request(f), f.nowMs(), false
	}
	f.takeChanges()
	isTargetDialing := f.handOff()
	if len(f.toSync) > 0 {
		began := f.o.Clock.Now()
		partition.SyncAll(f.o.Clock, f.toSync)
		f.toSync, f.turn.sync = nil, f.o.Clock.Now().Sub(began)
	}
	if f.retired.Load() {
		return nil, 0, true
	}
	if len(f.parts) == 0 && f.all.leave(f) {
		return nil, 0, true
	}
	f.planPause(isTargetDialing)
	if f.pauseEndMs != 0 && f.nowMs() < f.pauseEndMs {
		return nil, f.pauseEndMs, false
	}
	q, at := f.core.Request(f.nowMs(), follower.Version{
		Fetch: f.host.Image().Features().FetchVersion(), BrokerEpoch: f.o.Epoch(), Hold: f.hold(),
		Window: f.chooseWindow(), Spread: f.spread.Load(), Throttled: f.throttled,
	})
	f.limitWait(q)
	f.limitSplitWait(q)
	if q == nil {
		if f.hasOutgoing.Load() {
			at = min(at, f.nowMs()+handOffRetry.Milliseconds())
		}
		return nil, at, false
	}
	f.fetched.Store(true)
	return q, at, false
}

// answered takes the leader's answer to what next wanted asked.
func (f *fetcher) answered(res kmsg.Response) {
	if len(f.astray) > 0 {
		f.placed(res, nil)
		return
	}
	f.heard()
	f.noteRefusals(res.(*kmsg.FetchResponse))
	f.noteLoad(res.(*kmsg.FetchResponse))
	f.doAll(f.core.Response(f.nowMs(), res.(*kmsg.FetchResponse)))
	// The leader acknowledges DeleteRecords on the log start in the next fetch, so that must be durable. Waiting until all
	// partitions have requested theirs takes one write for each log directory.
	for _, a := range f.adopting {
		p := f.parts[a.action.Key]
		f.write(p.replica, func() {
			err := p.replica.CommitLogStart() // on a full disk the start takes effect, and the retry stores it
			f.done(a.action, p, p.replica.Place(), cmp.Or(err, a.err), cut{})
		})
	}
	f.adopting = nil
}

// hold tells what a missing flush or the throttle of followers holds back; nil: nothing.
func (f *fetcher) hold() func(image.PartitionID) bool {
	exceeded := f.o.Throttle.Exceeded()
	maps.DeleteFunc(f.unflushed, func(k image.PartitionID, _ bool) bool {
		return f.parts[k] == nil || !f.parts[k].replica.Log().AwaitsFlush()
	})
	if !exceeded && len(f.unflushed) == 0 {
		return nil
	}
	return func(k image.PartitionID) bool { return f.unflushed[k] || exceeded && f.throttled(k) }
}

func (f *fetcher) noteUnflushed(k image.PartitionID, r *partition.Replica) {
	if r.Log().AwaitsFlush() {
		f.unflushed[k], f.toSync = true, append(f.toSync, r)
	}
}

// throttled exempts every replica that writes may wait for. The image shows a new member of the ISR late, and inSync is
// false at the start of each leader epoch, so neither is enough alone.
func (f *fetcher) throttled(k image.PartitionID) bool {
	p := f.parts[k]
	if p == nil || !p.replica.ThrottledFollower() || p.inSync || p.replica.TakingOver() {
		return false
	}
	img := f.host.Image()
	state := img.Partition(k)
	return state == nil || !slices.Contains(state.ISR, f.o.NodeID) && !drain.IsUnthrottled(img, state, f.o.NodeID)
}

func (f *fetcher) nowMs() int64 { return clock.Millis(f.o.Clock.Now()) }

// wait sleeps until something is to be done, at the latest at the given time.
func (f *fetcher) wait(ctx context.Context, atMs int64) {
	d := time.Hour
	if atMs != math.MaxInt64 {
		d = time.Duration(max(atMs-f.nowMs(), 1)) * time.Millisecond
	}
	clock.WaitAtMost(ctx, f.o.Clock, f.wake, d)
}

// takeChanges brings the core up to what the image says. A log is prepared here
// rather than while images are applied, which must not wait for a disk.
func (f *fetcher) takeChanges() {
	f.mu.Lock()
	var list []change
	if f.ready {
		list, f.changes, f.ready = f.changes, nil, false
	}
	f.mu.Unlock()
	for _, c := range list {
		f.remove(c.key)
		if c.replica == nil {
			continue
		}
		p := &copied{replica: c.replica, epoch: c.epoch}
		if c.previous != nil {
			p.inSync = c.previous.inSync
			p.prepared = c.previous.prepared
		}
		f.parts[c.key] = p
		f.write(c.replica, func() { f.begin(c, p) })
	}
}

// remove takes a partition out of the next request, if the fetcher has it.
func (f *fetcher) remove(k image.PartitionID) {
	f.core.Remove(k)
	if p := f.parts[k]; p != nil && p.loading != nil {
		p.loading.cancel()
	}
	delete(f.parts, k)
}

// prepare returns where to fetch from. It may truncate the log, but not after a handoff, because the leader then
// counts on what this replica has fetched.
func (f *fetcher) prepare(k image.PartitionID, p *copied) (partition.Place, error) {
	if p.prepared {
		return p.replica.ContinueFollowing(p.epoch)
	}
	at, err := p.replica.StartFollowing(p.epoch)
	if err == nil && !f.electable(k) {
		at, err = p.replica.DropUnprovenStart(p.epoch)
	}
	p.prepared = err == nil
	return at, err
}

// begin prepares the log of a partition that the fetcher was given, and adds it to the next request.
func (f *fetcher) begin(c change, p *copied) {
	at, err := f.prepare(c.key, p)
	if err != nil { // its role has changed again, or its log has failed: the image or the operator sees to it
		f.o.Logger.Debug("not following", "partition", c.replica.String(), "leader_epoch", c.epoch, "err", err)
		return
	}
	f.noteUnflushed(c.key, c.replica)
	f.core.Add(c.key, follower.Start{
		LeaderEpoch: c.epoch, Offset: at.Offset, LastEpoch: at.LastEpoch, LogStart: at.LogStart,
	})
}

// electable reports whether this replica may be in the ISR or the ELR.
func (f *fetcher) electable(k image.PartitionID) bool {
	p := f.host.Image().Partition(image.PartitionID{Topic: k.Topic, Partition: k.Partition})
	return p == nil || slices.Contains(p.ISR, f.o.NodeID) || slices.Contains(p.ELR, f.o.NodeID)
}

// ask sends a request and waits for its answer.
func (f *fetcher) ask(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	ctx, stop := clock.WithTimeout(ctx, f.o.Clock, f.o.Fetch.Timeout)
	defer stop()
	return f.peer.Do(ctx, req)
}

// lost notes that what next wanted asked has no answer.
func (f *fetcher) lost(err error) {
	if f.getLink() == linkUp {
		f.setLink(linkUnknown)
	}
	if len(f.astray) > 0 {
		f.placed(nil, err)
		return
	}
	closed := !f.failing.Load() && peer.KindOf(err) == peer.Disconnected
	f.size.Close()                 // the response may have been too large for the timeout
	f.core.Lost(f.nowMs(), closed) // a dial tells at once whether the process is there
	if len(f.parts) > 0 {          // a target's failed dial says less than its source's connection
		f.all.see(f.key.leader, err)
	}
	if !f.failing.Load() {
		f.failing.Store(true)
		f.o.Logger.Info("fetch from leader failed; retrying",
			"leader", f.key.leader, "partitions", len(f.parts), "err", err)
	}
}

func (f *fetcher) heard() {
	if f.failing.Load() {
		f.failing.Store(false)
		f.o.Logger.Info("fetching from the leader again", "leader", f.key.leader)
	}
	f.all.see(f.key.leader, nil)
}
