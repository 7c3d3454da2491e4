package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/addon/mirror/plan"
	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

const (
	// slowRounds is how many intervals lie between two copies of configs and ACLs, unless a state changes.
	slowRounds = 5
	// pauseFactor keeps a large link from loading the source: it pauses this many times as long as its last round took, up to maxPause
	// intervals.
	pauseFactor, maxPause = 4, 15
)

// runner runs one link with one source.
type runner struct {
	o      *Options
	name   string
	link   *mirror.Link // guarded by Manager.mu
	cancel context.CancelFunc
	wake   chan struct{}
	ended  chan struct{}

	// Only the task uses these.
	client    *source.Client
	lanes     [concurrency]map[int32]coordinator.Node
	next      report
	slowAt    time.Time  // when configs and ACLs are due
	slowSet   mirror.Set // the state for which they were copied last
	groups    groupMemory
	conflicts []string
	pending   map[uuid.UUID]pendingEdits
	local     plan.Local // as last listed
	listAt    time.Time  // when that is due again

	schemasProbed  int64     // the link's counter when the source was last asked for the registry's topic
	schemasProbeAt time.Time // when a refused question is repeated

	mu        sync.Mutex
	published report
}

// round is what one round works from.
type round struct {
	img    *image.Image
	link   *mirror.Link
	topics plan.Topics
	// mirrors has the Copying and Final topics by name, and shares the source's selected share groups.
	mirrors map[string]plan.Mirror
	shares  map[string]bool
	// unfinished asks for the next round soon.
	unfinished bool
}

func startRunner(o *Options, l *mirror.Link) *runner {
	ctx, cancel := context.WithCancel(context.Background())
	r := &runner{
		o: o, name: l.Name, link: l, cancel: cancel, wake: make(chan struct{}, 1), ended: make(chan struct{}),
	}
	r.next.Link = l.Name
	r.published = r.next
	clock.Go(o.Clock, func() { r.run(ctx, l) })
	return r
}

// serves reports whether l still has the source that the runner was started for.
func (r *runner) serves(l *mirror.Link) bool {
	old := r.link
	return l.Source == old.Source && l.Counter >= old.Counter && (old.SourceClusterID == "" || l.SourceClusterID == old.SourceClusterID)
}

func (r *runner) hasEnded() bool {
	select {
	case <-r.ended:
		return true
	default:
		return false
	}
}

func (r *runner) run(ctx context.Context, first *mirror.Link) {
	defer close(r.ended)
	defer r.close()
	var retry backoff.Delay[time.Duration]
	for ctx.Err() == nil {
		began := r.o.Clock.Now()
		x := &round{img: r.o.Image()}
		if x.link = x.img.Mirrors().Link(r.name); x.link != nil && x.link.Source == first.Source {
			r.runRound(ctx, x)
		} else {
			x.unfinished = true // Image and Apply differ for a moment
		}
		pause := r.o.Interval
		if r.next.Problem.Cause == "" { // otherwise the time went on waiting for the source
			pause = max(pause, min(pauseFactor*r.o.Clock.Now().Sub(began), maxPause*r.o.Interval))
		}
		if x.unfinished {
			pause = min(pause, retry.Next(r.o.RetryInterval, maxPause*r.o.Interval))
		} else {
			retry.Reset()
		}
		due, stop := clock.After(r.o.Clock, pause)
		if clock.Select(ctx, r.o.Clock, r.wake, due, nil) == r.wake {
			retry.Reset()
		}
		stop()
	}
}

func (r *runner) close() {
	if r.client != nil {
		r.client.Close()
	}
	for _, nodes := range r.lanes {
		for _, id := range slices.Sorted(maps.Keys(nodes)) {
			nodes[id].Close()
		}
	}
	notice.Forget(r.o.Logger, notice.MirrorLinkFailing, r.name)
	r.reportConflicts(nil)
}

func (r *runner) runRound(ctx context.Context, x *round) {
	s := &r.next
	if s.Counter != x.link.Counter { // the patterns may have changed
		s.Counter, s.topics, s.Topics, s.Problem = x.link.Counter, time.Time{}, mirror.Progress{}, mirror.Problem{}
	}
	defer r.reportProblems(ctx)
	if isFinished(x.img, x.link) {
		*s = report{LinkStatus: mirror.LinkStatus{Link: r.name, Counter: s.Counter, SourceClusterID: x.link.SourceClusterID}, contact: s.contact}
		r.reportConflicts(nil)
		r.publish()
		return
	}
	err := r.readTopics(ctx, x)
	if s.Problem = problemOf(err); err != nil {
		x.unfinished = !source.Lasting(err)
		r.publish()
		return
	}
	if x.link.SourceClusterID == "" {
		// Topics are created only for a known source. The new counter starts the next round.
		if err := r.storeClusterID(ctx, x.link); err != nil {
			s.Problem = problemOf(err)
			r.publish()
		}
		x.unfinished = true
		return
	}
	r.recordStep(x, &s.Topics, &s.topics, r.copyTopics(ctx, x))
	if now := r.o.Clock.Now(); !now.Before(r.slowAt) || r.slowSet != x.img.Mirrors() {
		r.slowAt, r.slowSet = now.Add(slowRounds*r.o.Interval), x.img.Mirrors()
		r.runSlowStep(ctx, x, &s.Configs, &s.configs, r.copyConfigs)
		r.runSlowStep(ctx, x, &s.ACLs, &s.acls, r.copyACLs)
	}
	r.markDrainable(x)
	r.publish()
	r.runGroupStep(ctx, x)
	r.publish()
}

// runSlowStep repeats a step in the next round after it has begun to fail. A failure that lasts waits for the usual time.
func (r *runner) runSlowStep(ctx context.Context, x *round, p *mirror.Progress, at *time.Time, step func(context.Context, *round) error) {
	err := step(ctx, x)
	if err != nil && !errors.Is(err, errAgain) && p.Problem.Cause != "" {
		p.Problem = problemOf(err)
	} else if r.recordStep(x, p, at, err); err != nil {
		r.slowAt = time.Time{}
	}
}

// isFinished reports whether a link has no more use for its source.
func isFinished(img *image.Image, l *mirror.Link) bool {
	if !l.Closed {
		return false
	}
	for t := range img.Mirrors().Topics() {
		if t.Link == l.Name && !t.Writable() {
			return false
		}
	}
	return true
}

// recordStep records the result of one step.
func (r *runner) recordStep(x *round, p *mirror.Progress, at *time.Time, err error) {
	switch {
	case err == nil:
		p.Problem, *at = mirror.Problem{}, r.o.Clock.Now()
	case errors.Is(err, errAgain):
		p.Problem, x.unfinished = mirror.Problem{}, true
	default:
		p.Problem, x.unfinished = problemOf(err), true
	}
}

func (r *runner) storeClusterID(ctx context.Context, l *mirror.Link) error {
	next := l.Next()
	next.SourceClusterID, next.Source = r.client.ClusterID(), mirror.Source{}
	if err := r.editState(ctx, next.Edits()); err != nil && !errors.Is(err, errAgain) {
		return fmt.Errorf("store the source's cluster id: %w", err)
	}
	return nil
}

// markDrainable reports the Draining topics that have all of the source's partitions, and forgets reports about earlier states.
func (r *runner) markDrainable(x *round) {
	synced, overrun := map[uuid.UUID]int64{}, map[uuid.UUID]int64{}
	// A promotion of all topics closes the link, which then would never create those that it still lacks.
	incomplete := len(x.topics.Create) > 0 &&
		!slices.ContainsFunc(x.topics.Copying, func(m plan.Mirror) bool { return m.State.State != mirror.Draining })
	for _, m := range x.topics.Copying {
		if m.State.State == mirror.Draining && !m.LacksPartitions() && !incomplete {
			synced[m.Topic.ID] = m.State.Counter
		}
	}
	for _, m := range x.topics.Final {
		if id := m.Topic.ID; r.next.Synced[id] == m.State.Counter {
			if synced[id] = m.State.Counter; r.next.Overrun[id] > 0 {
				overrun[id] = r.next.Overrun[id]
			}
		}
	}
	r.next.Synced, r.next.Overrun = synced, overrun
}
