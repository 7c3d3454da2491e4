package sim

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// side is what a cluster has in a run with two. The first begins as the source, and the second mirrors it.
type side struct {
	w         *World
	other     *side
	name      string // also the host of its brokers
	clusterID string
	versions  *kversion.Versions // that it offers to the other; nil: the newest
	severed   bool               // its brokers cannot reach the other cluster at all

	commands, running int // runs of the command so far, and now

	writing   bool // its producers and its consumer work
	busy      int  // of those
	lanes     int32
	built     map[uint32]bool // the CRCs of its producers' batches
	fresh     map[int64]bool  // the producer ids that a broker gave out while it knew of the last link or rejoin
	oldIDs    []int64         // given out before the link
	oldTxnPID int64
	offsets   map[string]*groupOffset // by name of partition
	stored    []storedOffset
	results   []results
}

// addSides makes both clusters, and returns the source.
func (t *timeline) addSides(seed uint64, logger *slog.Logger) (*World, error) {
	set, random := draw(seed)
	east := &side{name: "east", clusterID: clusterID, versions: versionsOf(set.Mirror.Kafka)}
	west := &side{name: "west", clusterID: "d2VzdC1jbHVzdGVyLWlkLg", other: east}
	east.other = west
	for _, s := range []*side{east, west} {
		s.built, s.fresh, s.offsets, s.oldTxnPID = map[uint32]bool{}, map[int64]bool{}, map[string]*groupOffset{}, -1
		if _, err := t.addWorld(seed, set, random.Split(), logger.With("cluster", s.name), s); err != nil {
			return nil, err
		}
		set = set.destination()
	}
	return east.w, nil
}

func (w *World) clusterID() string {
	if w.side == nil {
		return clusterID
	}
	return w.side.clusterID
}

// ledger returns the ledger of a partition that exists, or nil.
func (s *side) ledger(name string) *ledger {
	if i := slices.IndexFunc(s.w.ledgers, func(l *ledger) bool { return l.t.name == name }); i >= 0 {
		return s.w.ledgers[i]
	}
	return nil
}

// follow gives each partition of a committed image a ledger, and tells those of mirrors their state.
func (s *side) follow(img *image.Image) {
	w := s.w
	for t := range img.Topics() {
		state := img.Mirrors().Topic(t.ID)
		for p := range t.Partitions() {
			id, name := image.PartitionID{Topic: t.ID, Partition: p}, fmt.Sprintf("%s-%d", t.Name, p)
			if isBulk(t.Name) || slices.ContainsFunc(w.retired, func(l *ledger) bool { return l.t.id == id }) {
				continue
			}
			if w.check.byID[id] == nil {
				s.addLedger(part{id: id, topic: t.Name, name: name, wild: t.Name == wildTopic && state == nil}, state)
			}
			if err := s.followState(s.ledger(name), state); err != nil {
				w.fail("%s: %v", name, err)
			}
		}
	}
}

func (s *side) addLedger(p part, state *mirror.Topic) {
	w := s.w
	w.check.follow([]part{p})
	l := newLedger(w, w.check.byID[p.id], topicKind(p.topic))
	w.ledgers = append(w.ledgers, l)
	switch {
	case p.wild:
		l.branches = branches{}
	case l.kind == offsetsTopic:
		w.offsets = p.id
	case !state.Writable():
		s.beginMirror(l, state)
		if p.id.Partition > 0 {
			w.count.Grown++
		}
	}
}

func (s *side) beginMirror(l *ledger, state *mirror.Topic) {
	source := s.other.ledger(l.t.name)
	if source == nil {
		s.w.fail("%s becomes a mirror, but the source has no such partition", l.t.name)
		return
	}
	l.mirror = &mirrored{l: l, source: source, state: state, producers: map[int64]bool{}}
	g := s.group(l.t.name)
	g.own, g.copied = false, false
}

func (s *side) followState(l *ledger, state *mirror.Topic) error {
	switch {
	case !state.Writable() && !l.mirror.active():
		earlier := l.mirror
		if s.beginMirror(l, state); l.mirror != nil {
			return l.mirror.beginReversal(earlier)
		}
	case l.mirror != nil && l.mirror.state.Counter != state.Counter:
		s.w.logger.Info("- mirror", "partition", l.t.name, "state", state.State, "counter", state.Counter, "cuts", state.Cuts, "end", l.end())
		return l.mirror.change(state)
	}
	return nil
}

// runMirrored runs two clusters: the operator links them and ends the link while faults happen. When the faults have
// ended, everything that was begun must finish.
func (s *side) runMirrored() {
	w, o := s.w, &operator{source: s, target: s.other}
	for _, each := range w.worlds {
		each.boot()
	}
	if !w.await(func() bool { return w.admin.ready && s.other.w.admin.ready }, "no topics") {
		return
	}
	w.clients.Go(o.run)
	if !w.await(func() bool { return s.writing }, "no producer ids") {
		return
	}
	for _, each := range w.worlds {
		each.side.startFaults()
	}
	s.changeTopics()
	w.pass(w.set.Length)
	for _, each := range w.worlds {
		each.endHazards()
		if each.heal(); each.set.Tiered {
			clear(each.bucket.faults)
		}
	}
	w.awaitProgress(o.checkFinished)
	for _, each := range w.worlds {
		each.isEnding, each.side.writing = true, false
	}
	w.awaitProgress(func() error { return errors.Join(s.checkSettled(), s.other.checkSettled()) })
	for _, l := range s.other.w.tieredLedgers() {
		if l.mirror != nil && l.remote.neededBelow > 0 {
			w.count.TieredMirrors++
		}
	}
	for _, each := range w.worlds {
		for _, n := range each.nodes {
			if n.up {
				n.countBackgroundWork()
			}
		}
	}
	w.count.Add(s.other.w.count)
}

func (s *side) startFaults() {
	w := s.w
	w.after(w.between(100, 600), w.injectHazard)
	w.after(w.between(100, 800), s.disturbLink)
	w.clients.Go(s.intrude)
	if w.set.Logs.ReadEvery > 0 {
		w.readSometimes()
	}
}

// changeTopics plans what happens to the source's topics.
func (s *side) changeTopics() {
	w, set := s.w, s.w.set
	half := int(set.Length.Milliseconds()) / 2
	if set.Mirror.Grow {
		w.after(w.between(0, 2*half), func() { s.grow(string(set.Logs.Topics[0])) })
	}
	if set.Mirror.Recreate {
		w.clients.Go(func() { s.recreate(set.Logs.Topics[0]) })
	}
	if l := s.ledger(wildTopic + "-0"); l != nil {
		w.after(w.between(100, half), l.loseRecords)
	}
}

// grow asks once for a second partition.
func (s *side) grow(topic string) {
	s.w.askController(&kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: 1000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: 2}}})
}

// recreate deletes a topic that is being mirrored, and creates it again. The model stops with the deletion, so producers stop first.
func (s *side) recreate(kind topicKind) {
	w, name := s.w, string(kind)+"-0"
	l := s.ledger(name)
	w.pause(200, 900)
	w.clients.Until(func() bool {
		copied := s.other.ledger(name)
		return copied != nil && copied.mirror.holds || w.healed
	})
	l.closed = true
	for end := int64(-1); end != l.end() || len(l.open) > 0 || l.checkEach(l.checkSettled) != nil; w.pause(200, 200) {
		end = l.end()
	}
	if w.isEnding || !s.other.ledger(name).isMirror() {
		return
	}
	l.retire()
	req := w.createTopics()
	for req.Topics = req.Topics[:1]; s.ledger(name) == nil; w.pause(50, 200) {
		w.askController(req)
	}
}

// loseRecords lets the leader commit alone, and then keeps it away until another has been elected without its last records.
func (l *ledger) loseRecords() {
	w, leader := l.w, l.t.newest.Leader
	if w.healed || l.retired {
		return
	}
	w.after(w.between(900, 2000), l.loseRecords)
	if leader <= 0 {
		return
	}
	n, alone := w.node(leader), (lagMs+100)*time.Millisecond+w.between(0, 250)
	for _, o := range w.nodes {
		if o != n {
			w.block(route{from: o.id, to: n.id, kind: copyKind}, alone+sessionMs*time.Millisecond)
		}
	}
	w.after(alone, func() {
		switch away := w.between(2*sessionMs, 3*sessionMs); {
		case w.healed || !n.up:
		case w.oneIn(3): // it goes on serving the mirror
			w.isolate(n, away)
		default:
			n.halt(false, away)
		}
	})
}

// checkSettled requires an idle cluster to serve all of its models, and its mirrors to have caught up or stopped.
func (s *side) checkSettled() error {
	w := s.w
	if s.busy > 0 {
		return fmt.Errorf("%d clients of %s do not finish", s.busy, s.name)
	}
	if err := errors.Join(s.checkComplete(), w.checkAllSettled(), s.checkUploaded()); err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}
	return nil
}

// checkUploaded requires a tiered destination to upload its mirrors, and to keep little of them on its disks.
func (s *side) checkUploaded() error {
	w := s.w
	if !w.set.Tiered {
		return nil
	}
	return errors.Join(w.requireLocalRetention(), w.eachTiered(func(l *ledger) error { return errors.Join(l.checkEach(l.checkTiered), l.checkTidy()) }))
}

func (s *side) checkComplete() error {
	link := s.w.check.meta.image.Mirrors().Link(linkName)
	for _, theirs := range s.other.w.ledgers {
		switch l := s.ledger(theirs.t.name); {
		case l == nil && link != nil && !link.Closed && !theirs.kind.internal() && !s.hasDiverged(theirs.t.topic):
			return fmt.Errorf("%s is not mirrored", theirs.t.name)
		case l.isMirror():
			if err := l.mirror.checkCaughtUp(); err != nil {
				return fmt.Errorf("%s: %w", l.t.name, err)
			}
		}
	}
	return nil
}

// hasDiverged reports whether a mirror has stopped so that the source may have another topic, whose partitions it must not get.
func (s *side) hasDiverged(topic string) bool {
	return s.hasMirror(func(m *mirrored) bool { return m.l.t.topic == topic && slices.Contains(m.stops, mirror.Diverged) })
}

// checkCaughtUp requires a mirror to have all that its idle source has, or to have stopped for a reason.
func (m *mirrored) checkCaughtUp() error {
	l, source := m.l, m.source
	leader := l.w.node(max(l.t.newest.Leader, 1))
	s, ok := leader.mirrorStatus(l)
	if !ok {
		return errors.New("its leader has no status")
	}
	if cause := s.Stop.Cause; cause != "" {
		// A gap cannot be accepted if it may hide the marker of an open transaction.
		acceptable := s.Stop.Offset > 0 || cause == mirror.Tombstones && len(l.open) == 0
		if acceptable && l.w.set.Mirror.SkipGaps && !source.retired {
			return fmt.Errorf("it does not continue after the gap: %+v", s)
		}
		return nil
	}
	theirs, ours := source.w.node(max(source.t.newest.Leader, 1)).logOf(source.t), leader.logOf(l.t)
	switch got, want := l.w.side.group(l.t.name).stored, min(source.w.side.group(l.t.name).stored, l.end()); {
	case source.retired || theirs == nil || l.end() != source.end():
		return fmt.Errorf("it ends at %d and has not stopped; the source ends at %d (deleted: %t); its status is %+v", l.end(), source.end(), source.retired, s)
	case s.End != l.end() || s.SourceEnd != l.end() || s.Retry.Cause != "":
		return fmt.Errorf("it ends at %d with the source, but its status is %+v", l.end(), s)
	case ours.LogStart() < theirs.LogStart():
		return fmt.Errorf("it starts at %d, and the source at %d", ours.LogStart(), theirs.LogStart())
	case want >= 0 && got != want:
		return fmt.Errorf("its group is at offset %d, and at %d at the source", got, want)
	}
	return m.checkSameHistory()
}
