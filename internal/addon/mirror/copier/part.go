package copier

import (
	"sync"
	"time"

	"weir/internal/addon/mirror/track"
	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/mirrored"
	"weir/internal/node/replication/partition"
)

// part is a mirror partition during one leader epoch of this broker.
type part struct {
	c         *Copier
	replica   *partition.Replica
	epoch     int32
	postponed bool // guarded by Copier.mu

	mu       sync.Mutex
	core     *track.Partition
	topic    *mirror.Topic  // the state that was acted on; nil before that, and after the end
	checked  int64          // the topic's counter that the core was configured for
	problem  mirror.Problem // why it cannot have a link
	localErr error          // of the last writes that need no source
	link     *link          // nil unless it is to be copied
	listed   *link          // whose list has it
	fetcher  *fetcher       // nil while its link looks for one
	route    route
	// generation grows whenever the core is reset. The results of earlier generations are ignored.
	generation int
	// watched is set while the fetcher's session has the partition, so that its silence means that nothing has changed.
	watched bool
	writing bool

	backoff   backoff.Delay[time.Duration]
	notBefore time.Time
	lastWrite int64 // bytes
	ahead     bool  // of its followers, by too much
}

// route is where the source has a partition.
type route struct {
	leader int32
	epoch  int32     // -1 if the source has none
	id     uuid.UUID // zero if the source has none
	slot   int       // which of the connections to the leader
}

func newPart(c *Copier, r *partition.Replica, epoch int32) *part {
	return &part{c: c, replica: r, epoch: epoch, core: track.New(c.o.Grace)}
}

// configure sets the topic's state, and the link to copy through.
func (p *part) configure(t *mirror.Topic, l *link, problem mirror.Problem) {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed := t != nil && (p.topic == nil || t.Counter != p.topic.Counter)
	if p.topic, p.problem = t, problem; !changed && l == p.link {
		return
	}
	p.backoff.Reset()
	p.core.ClearRetry() // it may be about other credentials
	p.link, p.notBefore, p.route = l, time.Time{}, route{}
	p.leaveLocked()
	// A stop is checked again only by a state that copies, so that a failover still shows it.
	if l != nil && t.Counter != p.checked {
		p.checked = t.Counter
		s := track.Settings{Accepted: t.AcceptGaps[p.replica.ID()], HasTopicID: !t.SourceID.IsZero(), Draining: t.State == mirror.Draining}
		s.Immutable = t.IsRestoring()
		if t.SinceMs > 0 && p.beganEmpty(t) {
			s.Since = time.UnixMilli(t.SinceMs)
		}
		p.core.Configure(s)
	}
	if l != nil && p.listed != l {
		p.listed = l
		l.add(p)
	}
}

// leaveLocked takes the partition from its fetcher. If it has a link, that finds it another.
func (p *part) leaveLocked() {
	p.unwatchLocked()
	if p.fetcher != nil {
		p.fetcher.notify(p)
	}
	p.fetcher = nil
	p.generation++
	p.core.Reset()
	if p.link != nil {
		wake.Signal(p.link.wake)
	}
}

// noteUnchangedLocked credits the partition with its fetcher's responses that did not mention it.
func (p *part) noteUnchangedLocked() {
	if !p.watched {
		return
	}
	if last := p.fetcher.lastComplete.Load(); last != nil {
		p.core.NoteUnchanged(last.askedAt, last.at, p.log())
	}
}

func (p *part) unwatchLocked() {
	p.noteUnchangedLocked()
	p.watched = false
}

// failLocked notes a failure, and lets the link try again after a pause.
func (p *part) failLocked(problem mirror.Problem) {
	p.core.Fail(problem)
	p.retryLocked()
	if p.backoff.Last() == p.c.o.MaxBackoff { // an election at the source ends sooner
		p.link.report(p, problem)
	}
}

func (p *part) retryLocked() {
	p.notBefore = p.c.o.Clock.Now().Add(p.backoff.Next(p.c.o.MinBackoff, p.c.o.MaxBackoff))
	p.leaveLocked()
	if stop := p.core.StopReason(); stop.Cause != "" {
		clock.Go(p.c.o.Clock, func() { // a log line may wait for a disk
			notice.Report(p.c.o.Logger, notice.MirrorPartitionStopped, p.replica.Topic(),
				"partition", p.replica.ID(), "cause", string(stop.Cause), "reason", stop.Message)
		})
	}
}

// status returns false unless the partition is led here and has a state.
func (p *part) status() (mirror.Status, bool) {
	progress, err := mirrored.Of(p.replica).Progress(p.epoch)
	p.mu.Lock()
	if err != nil || p.topic == nil {
		p.mu.Unlock()
		return mirror.Status{}, false
	}
	p.noteUnchangedLocked()
	s := mirror.Status{
		Topic: p.replica.Topic(), TopicID: p.replica.TopicID(), Partition: p.replica.ID(), LeaderEpoch: p.epoch,
		Counter: p.topic.Counter, State: p.topic.State, End: progress.Committed,
	}
	open, log := p.hasOpenTransaction(), p.log()
	s.Start = log.Start
	p.core.Describe(p.c.o.Clock.Now(), log, 4*p.c.o.MaxWait, &s)
	if p.problem.Cause != "" || p.link == nil {
		s.Retry = p.problem
	}
	if p.localErr != nil {
		s.Retry = mirror.Problem{Cause: mirror.Failed, Message: p.localErr.Error()}
	}
	drained := p.core.Drained(log)
	p.mu.Unlock()

	if !progress.Enough {
		s.Retry = mirror.Problem{Cause: mirror.Failed, Message: "too few of the mirror's replicas are in sync"}
	}
	if s.State.HasCuts() {
		s.Open, err = mirrored.Of(p.replica).AbortedAtCut()
	} else if open {
		s.Open, err = mirrored.Of(p.replica).OpenTransactions()
	}
	if err != nil {
		s.Retry = mirror.Problem{Cause: mirror.Failed, Message: "cannot list the open transactions: " + err.Error()}
	}
	s.Dropped, s.DroppedPath = mirrored.Of(p.replica).Dropped()
	if err == nil && progress.Settled && progress.LogEnd == log.End && progress.Topic != nil && progress.Topic.Counter == s.Counter && !p.needsFlush() {
		s.Done = s.State == mirror.Truncating || s.State == mirror.Stopping || !open && (s.State == mirror.Aborting || s.State == mirror.Draining && drained)
	}
	return s, p.replica.CheckEpoch(p.epoch) == nil
}
