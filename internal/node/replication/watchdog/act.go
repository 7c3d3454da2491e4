package watchdog

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/replication/handover"
)

// State is what a broker has handed over. It is immutable.
type State struct {
	Fenced    bool
	Released  map[image.PartitionID]uuid.UUID // single replicas, with their real directories
	Cause     string
	Handovers int64 // since the start
}

// HandedOver reports whether anything is handed over.
func (s *State) HandedOver() bool { return s.Fenced || len(s.Released) > 0 }

// Covers reports whether a partition is handed over.
func (s *State) Covers(id image.PartitionID) bool {
	_, released := s.Released[id]
	return s.Fenced || released
}

const (
	// A new cause is examined at every tick for urgentFor, and then every relaxedEvery.
	urgentFor    handover.Ticks = 20
	relaxedEvery handover.Ticks = 4
)

var errNoSuccessor = errors.New("too few other replicas are healthy and in sync")

// actor carries out handovers and returns, in one goroutine.
type actor struct {
	*Watchdog
	backoff    handover.Backoff
	since      handover.Ticks // when the current cause began
	fenceSent  bool
	resigned   int32 // the quorum epoch given up because of the current fault; 0: none
	resignedAt handover.Ticks
	confirmed  map[image.PartitionID]bool // the replicas in State.Released whose release the controller has confirmed
}

func newActor(w *Watchdog) *actor {
	return &actor{Watchdog: w, confirmed: map[image.PartitionID]bool{}}
}

func (a *actor) run(ctx context.Context, trouble <-chan struct{}) {
	for a.await(ctx, trouble) {
		a.resigned = 0
		cause, logged := "", false
		a.since = a.Health().now
		for ctx.Err() == nil && (a.Health().cause() != "" || a.State().HandedOver()) {
			h, pause := a.Health(), handover.Ticks(1)
			if h.cause() != cause {
				cause, a.since, logged = h.cause(), h.now, false
			}
			err := a.step(ctx, h)
			if h.now-a.since > urgentFor {
				pause = relaxedEvery
				if err != nil && !logged {
					logged = true
					a.log(slog.LevelWarn, "cannot move leadership; retrying", slog.String("cause", cause), slog.Any("err", err))
				}
			}
			for range pause {
				if a.Health().cause() == cause {
					clock.Sleep(ctx, a.o.Clock, a.o.Interval)
				}
			}
		}
	}
}

func (a *actor) step(ctx context.Context, h *Health) error {
	err := a.resign(ctx, h)
	if a.o.Replicas == nil || !h.hasFault() && !a.State().HandedOver() {
		return err
	}
	img := a.o.Image()
	if ended := a.listEnded(); len(ended) > 0 {
		a.endReleases(*a.State(), ended)
	}
	s := a.assess(h, img)
	a.takeBack(h, s)
	return errors.Join(err, a.handOver(ctx, h, img, s))
}

// listEnded returns the releases that the verdicts no longer support: the replica has moved, is gone or is the last in sync.
func (a *actor) listEnded() []image.PartitionID {
	return slices.DeleteFunc(slices.Collect(maps.Keys(a.State().Released)), a.o.Replicas.IsHandedOver)
}

// endReleases publishes a state without the given releases. The replica manager reports the directories of those that return.
func (a *actor) endReleases(next State, ids []image.PartitionID) {
	next.Released = maps.Clone(next.Released)
	for _, id := range ids {
		delete(next.Released, id)
		delete(a.confirmed, id)
	}
	a.state.Store(&next)
	for _, id := range ids {
		a.o.Replicas.TakeBack(id)
	}
}

func (a *actor) assess(h *Health, img *image.Image) *handover.Situation {
	s := &handover.Situation{
		Self:     a.o.NodeID,
		Metadata: h.MetadataFault(),
		Active:   handover.Brokers{},
		Silent:   handover.Brokers{},
		Drained:  handover.Brokers{},
		Racks:    racks.Of(img),
		Waited:   h.now - a.since,

		Uncontained: h.uncontained,
	}
	hasReturned := a.hasReturnedSince(h, img)
	for b := range img.Brokers() {
		if b.ID != s.Self && b.Active() {
			s.Active[b.ID] = true
			s.Silent[b.ID] = slices.Contains(h.Silent, b.ID) && !hasReturned
			s.Drained[b.ID] = img.IsDrained(b.ID)
		}
	}
	data := slices.DeleteFunc(slices.Clone(h.Dirs), func(d DirHealth) bool { return !d.Data })
	minISR := map[uuid.UUID]int{}
	for id, p := range img.PartitionsOn(s.Self) {
		if t, ok := img.TopicByID(id.Topic); ok && minISR[id.Topic] == 0 {
			minISR[id.Topic] = a.o.Replicas.MinISR(img, t.Name)
		}
		r := handover.Replica{Partition: p, ID: id, MinISR: minISR[id.Topic]}
		dir, released := a.State().Released[id]
		if !released {
			dir = a.findDir(id, p)
		}
		for _, d := range data {
			if d.ID == dir || len(data) == 1 {
				r.Fault = d.Fault
			}
		}
		if t, ok := img.TopicByID(id.Topic); ok && r.Fault.Stalls() {
			r.SharedWriter = img.IsCopy(t.Name)
		}
		s.Replicas = append(s.Replicas, r)
	}
	return s
}

// findDir returns the directory on which a replica depends. The image names none for one that is yet to be created.
func (a *actor) findDir(id image.PartitionID, p *image.Partition) uuid.UUID {
	if dir, blocked := a.o.Replicas.FindBlocker(id); blocked {
		return dir
	}
	return p.Directory(a.o.NodeID)
}

// plan leaves out what is done already or cannot be done.
func (a *actor) plan(img *image.Image, s *handover.Situation, healthy handover.Brokers) handover.Plan {
	if a.State().Fenced {
		return handover.Plan{Fence: !a.fenceSent}
	}
	if self, ok := img.Broker(s.Self); !ok || self.Epoch != a.o.Epoch() || !self.Active() {
		return handover.Plan{}
	}
	plan, supported := s.Plan(healthy), img.Features().Directories()
	plan.Release = slices.DeleteFunc(plan.Release, func(id image.PartitionID) bool { return a.confirmed[id] || !supported })
	return plan
}

func (a *actor) handOver(ctx context.Context, h *Health, img *image.Image, s *handover.Situation) error {
	if a.plan(img, s, s.Active).Empty() { // even if all others are healthy
		return nil
	}
	controller, healthy, err := a.survey(ctx, h, img)
	if err != nil {
		return err
	}
	h, img = a.Health(), a.o.Image() // the survey took time
	s = a.assess(h, img)
	maps.DeleteFunc(healthy, func(id int32, _ bool) bool { return !s.Active[id] })
	plan := a.plan(img, s, healthy)
	plan.Release = a.o.Replicas.HandOver(plan.Release)
	if plan.Empty() {
		return errNoSuccessor
	}
	a.record(h, img, plan)
	if plan.Fence {
		err = a.requestFence(ctx, controller, img)
		a.fenceSent = err == nil
	} else {
		err = a.reportLost(ctx, controller, plan.Release)
		for _, id := range plan.Release {
			a.confirmed[id] = err == nil
		}
	}
	if err != nil {
		return err
	}
	if h.BadDisk() {
		a.interrupt()
	}
	a.o.OnChange()
	return nil
}

// survey returns the active controller and the other nodes that are healthy.
func (a *actor) survey(ctx context.Context, h *Health, img *image.Image) (int32, handover.Brokers, error) {
	q, err := a.describeQuorum(ctx)
	if err != nil {
		return 0, nil, err
	}
	healthy := a.listAlive(q)
	if !h.BadDisk() && !healthy[a.o.NodeID] {
		return 0, nil, errors.New("this broker's metadata is out of date")
	}
	delete(healthy, a.o.NodeID)
	if h.BadDisk() {
		a.dropBadDisks(ctx, img, healthy)
	}
	return q.LeaderID, healthy, nil
}

// record publishes a plan before it is sent, since a request without a response may still take effect.
func (a *actor) record(h *Health, img *image.Image, plan handover.Plan) {
	old := a.State()
	next := &State{Fenced: plan.Fence, Released: map[image.PartitionID]uuid.UUID{}, Cause: h.cause(), Handovers: old.Handovers}
	maps.Copy(next.Released, old.Released)
	for _, id := range plan.Release {
		next.Released[id] = a.findDir(id, img.Partition(id))
	}
	if next.Fenced == old.Fenced && len(next.Released) == len(old.Released) {
		return
	}
	if !old.HandedOver() {
		next.Handovers++
		a.backoff.Begin(h.now)
	}
	a.noteYield(h, img, plan.Release)
	a.state.Store(next)
	scope := slog.Int("replicas", len(next.Released))
	if next.Fenced {
		scope = slog.String("replicas", "all")
	}
	a.log(slog.LevelWarn, "handing over leadership", slog.String("cause", next.Cause), scope)
}

// takeBack ends the handover once the trouble is over, and earlier where this broker is needed.
func (a *actor) takeBack(h *Health, s *handover.Situation) {
	next := *a.State()
	if !next.HandedOver() {
		return
	}
	if s.Troubled() {
		a.backoff.Extend(h.now)
	}
	ids, cause := s.Needed(), "other replicas have failed"
	if a.backoff.Over(h.now) {
		ids, cause = slices.Collect(maps.Keys(next.Released)), "the fault has ended"
	} else if !slices.ContainsFunc(ids, next.Covers) {
		return
	}
	next.Fenced, a.fenceSent = false, false
	a.endReleases(next, ids)
	a.o.OnChange()
	a.log(slog.LevelInfo, "returning to service", slog.String("cause", cause))
}
