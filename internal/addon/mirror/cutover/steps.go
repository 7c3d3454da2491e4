package cutover

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/addon/mirror/survey"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

// Goal is what a run is for.
type Goal string

// The goals.
const (
	// Promote makes topics writable once the source has no more records. The topics wait for each other until they are cut,
	// because an application that still writes to one of them may still commit offsets of another.
	Promote Goal = "promote"
	// Failover makes each topic writable as soon as its own partitions allow, without the source.
	Failover Goal = "failover"
	// Cancel lets topics that are not cut yet mirror again.
	Cancel Goal = "cancel"
	// Reverse carries out Options.Plan.
	Reverse Goal = "reverse"
)

// Wait is why a topic is not finished.
type Wait struct {
	Topic     string
	Partition int32 // -1 for the whole topic
	Why       string
	// Final is set if waiting does not help.
	Final bool
}

func (w Wait) String() string {
	if w.Partition < 0 {
		return w.Topic + ": " + w.Why
	}
	return fmt.Sprintf("%s-%d: %s", w.Topic, w.Partition, w.Why)
}

// step is what to do about one view. It is empty when the goal is reached.
type step struct {
	link   *mirror.Link
	topics []mirror.Topic
	waits  []Wait
}

func (s *step) isEmpty() bool { return s.link == nil && s.topics == nil && s.waits == nil }

func (s *step) wait(t survey.Topic, why string) {
	s.waits = append(s.waits, Wait{Topic: t.String(), Partition: -1, Why: why})
}

func (s *step) giveUp(t survey.Topic, why string) {
	s.waits = append(s.waits, Wait{Topic: t.String(), Partition: -1, Why: why, Final: true})
}

func (s *step) move(t survey.Topic, state mirror.State, how mirror.Ending) {
	next := t.Mirror.Next(state)
	if next.How = how; state == mirror.Aborting {
		for _, p := range t.Partitions {
			next.Cuts = append(next.Cuts, mirror.Cut{Offset: p.Status.End, Epoch: p.Status.LeaderEpoch})
		}
	}
	s.topics = append(s.topics, next)
}

// checkDone reports whether all leaders have finished the work of a topic's state. Otherwise it notes what is missing.
func (s *step) checkDone(t survey.Topic) bool {
	before := len(s.waits)
	if len(t.Partitions) == 0 {
		s.wait(t, "the topic is not in the metadata; this client needs DESCRIBE on it")
	}
	for _, p := range t.Partitions {
		if status := t.Current(p); status == nil || !status.Done {
			stopped := status != nil && status.Stop.Cause != "" && (t.Mirror.State == mirror.Draining || t.Mirror.State == mirror.Truncating)
			s.waits = append(s.waits, Wait{Topic: t.Name, Partition: p.ID, Why: explain(t, p), Final: stopped})
		}
	}
	return len(s.waits) == before
}

func explain(t survey.Topic, p survey.Partition) string {
	status, state := t.Current(p), t.Mirror.State
	problem, stopped := p.Problem()
	switch {
	case p.Err != nil:
		return p.Err.Error()
	case status == nil:
		return "its leader has not seen the change yet"
	case state == mirror.Truncating && problem.Cause == "":
		return "its leader is dropping records"
	case (state == mirror.Stopping || state == mirror.Aborting) && problem.Cause != mirror.Failed:
		return "its last records are not committed or flushed yet; it needs enough replicas in sync"
	case stopped:
		return "it has stopped: " + problem.Message
	case problem.Cause != "":
		return problem.Message
	case p.Lag() > 0:
		return fmt.Sprintf("its lag is %d", p.Lag())
	case len(status.Open) > 0:
		return fmt.Sprintf("producer %d has an open transaction on the source", status.Open[0].ProducerID)
	}
	return "the source has not confirmed its end yet"
}

// checkSynced reports whether the link has finished its work for a topic's state. Otherwise it notes why not.
func (s *step) checkSynced(v *survey.View, t survey.Topic, work string) bool {
	status := v.Links[t.Mirror.Link]
	if status.Synced[t.ID] == t.Mirror.Counter {
		return true
	}
	for _, problem := range []mirror.Problem{status.Problem, status.Topics.Problem, status.Groups.Problem} {
		if problem.Cause != "" {
			work += ": " + problem.Message
			break
		}
	}
	s.wait(t, work)
	return false
}

// planner decides the steps of one run. What it remembers can only delay a step or end the run.
type planner struct {
	Options
	begun   map[uuid.UUID]int64 // the highest counter at which each topic was on its way to the goal
	active  map[uuid.UUID]int64 // the highest counter at which a view showed each topic as not ended
	growth  map[uuid.UUID]growth
	planned map[uuid.UUID]Reversal
	// selected are the topics that Selects has chosen. A later view may lack their names.
	selected map[uuid.UUID]bool
	// stored are the counters that the run has written. A view that has them is not older than the run.
	stored     map[uuid.UUID]int64
	storedLink int64
	refused    bool // the cluster has refused a request for a lasting reason
}

// growth is since when a topic has had no new records.
type growth struct {
	offsets int64
	since   time.Time
}

func newPlanner(o Options) *planner {
	p := &planner{
		Options: o, begun: map[uuid.UUID]int64{}, growth: map[uuid.UUID]growth{}, planned: map[uuid.UUID]Reversal{},
		selected: map[uuid.UUID]bool{}, stored: map[uuid.UUID]int64{}, active: map[uuid.UUID]int64{},
	}
	for _, r := range o.Plan {
		if r.Refusal == "" {
			p.planned[r.Next.ID] = r
		}
	}
	return p
}

// selectTopics returns the topics of the run.
func (p *planner) selectTopics(v *survey.View) []survey.Topic {
	if p.Goal == Reverse {
		return slices.DeleteFunc(slices.Clone(v.Topics), func(t survey.Topic) bool { return p.planned[t.ID].Topic == "" })
	}
	return slices.DeleteFunc(v.Mirrors(p.Link), func(t survey.Topic) bool {
		p.selected[t.ID] = p.selected[t.ID] || p.Selects == nil || p.Selects(t.Name)
		return !p.selected[t.ID]
	})
}

// noteStored notes that changes were stored. link may be nil.
func (p *planner) noteStored(link *mirror.Link, topics []mirror.Topic) {
	if link != nil {
		p.storedLink = link.Counter
	}
	for _, t := range topics {
		if p.stored[t.ID] = t.Counter; t.State.IsEnding() {
			p.begun[t.ID] = max(p.begun[t.ID], t.Counter)
		}
	}
}

// confirmView keeps a run from succeeding on the view of a broker that is behind. A run that has written nothing changes the link's
// counter, which the controller accepts only from a current link, and reads again.
func (p *planner) confirmView(s *step, v *survey.View, topics []survey.Topic) {
	link := v.State.Link(p.Link)
	behind := link != nil && link.Counter < p.storedLink || link == nil && len(topics) == 0 && p.storedLink == 0
	for _, t := range topics {
		behind = behind || t.Mirror == nil || t.Mirror.Counter < p.stored[t.ID]
	}
	switch {
	case behind || p.Goal == Reverse && len(topics) < len(p.planned):
		s.waits = []Wait{{Topic: "link " + p.Link, Partition: -1, Why: "the broker that responds lacks it, one of its topics, or a change"}}
	case link != nil && link.Err == nil && p.storedLink == 0 && len(p.stored) == 0:
		s.link = new(link.Next())
	}
}

// confirmEarlierWork keeps a run from continuing, or giving up on, another command's work that only a broker that is behind still
// shows. Until the run has seen a write of its own, the step is that of confirmView. A link that cannot be written must not
// hold up a failover of its topics, so a refusal ends the attempt.
func (p *planner) confirmEarlierWork(s *step, v *survey.View, topics []survey.Topic) {
	if p.Goal != Reverse && len(p.stored) == 0 && !p.refused &&
		slices.ContainsFunc(topics, func(t survey.Topic) bool { return t.Mirror.State != mirror.Mirroring }) {
		p.confirmView(s, v, topics)
	}
}

func (p *planner) decide(v *survey.View, now time.Time) (s step) {
	topics := p.selectTopics(v)
	for _, t := range topics {
		if !t.Mirror.Writable() {
			p.active[t.ID] = max(p.active[t.ID], t.Mirror.Counter)
		}
	}
	if p.confirmEarlierWork(&s, v, topics); !s.isEmpty() {
		return s
	}
	switch p.Goal {
	case Promote:
		p.promote(&s, v, p.collectUnfinished(&s, topics), now)
	case Failover:
		for _, t := range p.collectUnfinished(&s, topics) {
			failOver(&s, t)
		}
		if !p.refused || s.isEmpty() { // a link that cannot be written must not hold up its topics
			p.closeLink(&s, v)
		}
	case Cancel:
		for _, t := range topics {
			if t.Mirror.State == mirror.Draining || t.Mirror.State == mirror.Stopping {
				s.move(t, mirror.Mirroring, "")
			} else if t.Mirror.State.IsEnding() {
				s.giveUp(t, "it is already cut, so it can only be finished")
			}
		}
	case Reverse:
		for _, t := range topics {
			reverse(&s, t, p.planned[t.ID].Next, p.DropWithoutCopy)
		}
	}
	if s.isEmpty() {
		p.confirmView(&s, v, topics)
	}
	return s
}

// collectUnfinished returns the topics that are still to be ended. It does not begin again with one that somebody has taken back.
func (p *planner) collectUnfinished(s *step, topics []survey.Topic) (open []survey.Topic) {
	for _, t := range topics {
		m, begun := t.Mirror, p.begun[t.ID]
		seen := max(begun, p.active[t.ID]) // an end with a higher counter came during this run
		switch {
		case p.Goal == Promote && m.How == mirror.Failover && (m.State != mirror.Ended || 0 < seen && seen < m.Counter):
			s.giveUp(t, "a failover of it has begun")
		case m.State == mirror.Ended:
			p.begun[t.ID] = max(begun, m.Counter)
		case m.Counter < begun && m.State != mirror.Invalid:
			s.wait(t, "the brokers have not seen the change yet")
		case m.State.IsEnding():
			p.begun[t.ID], open = m.Counter, append(open, t)
		case begun > 0:
			s.giveUp(t, "another command has made it a mirror again")
		default:
			open = append(open, t)
		}
	}
	return open
}

// closeLink keeps a link whose topics all end from creating more.
func (p *planner) closeLink(s *step, v *survey.View) {
	if link := v.State.Link(p.Link); link != nil && link.Err == nil && !link.Closed && p.Selects == nil {
		next := link.Next()
		next.Closed, s.link = true, &next
	}
}

func failOver(s *step, t survey.Topic) {
	switch t.Mirror.State {
	case mirror.Stopping:
		if s.checkDone(t) {
			s.move(t, mirror.Aborting, mirror.Failover)
		}
	case mirror.Aborting:
		if s.checkDone(t) {
			s.move(t, mirror.Ended, mirror.Failover)
		}
	case mirror.Syncing:
		s.move(t, mirror.Ended, mirror.Failover)
	default:
		s.move(t, mirror.Stopping, mirror.Failover)
	}
}

func (p *planner) promote(s *step, v *survey.View, topics []survey.Topic, now time.Time) {
	var drained, stopped, cut []survey.Topic
	for _, t := range topics {
		switch m := t.Mirror; {
		case m.State == mirror.Invalid:
			s.giveUp(t, "its stored state is invalid, so only a failover can end it")
		case m.State == mirror.Truncating:
			s.giveUp(t, "its reversal is unfinished")
		case m.State == mirror.Draining:
			quiet := p.observeQuiet(t, now)
			if !s.checkDone(t) || !s.checkSynced(v, t, "the link has not checked the source for new partitions") {
				continue
			}
			if drained = append(drained, t); !quiet {
				s.wait(t, fmt.Sprintf("the source must go without new records for %s", p.Quiet))
			}
		case m.State == mirror.Stopping:
			if !s.checkDone(t) {
				continue
			}
			if stopped = append(stopped, t); slices.ContainsFunc(t.Partitions, isIncomplete) {
				s.move(t, mirror.Draining, mirror.Promote)
			}
		case m.State.HasCuts():
			cut = append(cut, t)
		default:
			s.move(t, mirror.Draining, mirror.Promote)
		}
	}
	if s.isEmpty() {
		p.advanceTogether(s, v, drained, stopped)
	}
	for _, t := range cut {
		if t.Mirror.State == mirror.Aborting && s.checkDone(t) {
			s.move(t, mirror.Syncing, mirror.Promote)
		} else if t.Mirror.State == mirror.Syncing && s.checkSynced(v, t, "the link has not copied the groups' last offsets") {
			s.move(t, mirror.Ended, mirror.Promote)
		}
	}
}

func (p *planner) advanceTogether(s *step, v *survey.View, drained, stopped []survey.Topic) {
	for _, t := range drained {
		s.move(t, mirror.Stopping, mirror.Promote)
	}
	if drained == nil {
		for _, t := range stopped {
			s.move(t, mirror.Aborting, mirror.Promote)
		}
		p.closeLink(s, v)
	}
}

// isIncomplete reports whether a stopped partition may lack records: a producer has written after the drain, or a new leader
// has never heard from the source.
func isIncomplete(p survey.Partition) bool { return p.Lag() != 0 || len(p.Status.Open) > 0 }

// observeQuiet reports whether every leader has heard from the source after the topic had not grown for Options.Quiet. A partition
// that is drained says only that the mirror is faster than the producers.
func (p *planner) observeQuiet(t survey.Topic, now time.Time) bool {
	var offsets int64
	for _, partition := range t.Partitions {
		if partition.Status == nil {
			return false
		}
		offsets += partition.Status.End
	}
	last, known := p.growth[t.ID]
	if !known || last.offsets != offsets {
		last = growth{offsets, now}
		p.growth[t.ID] = last
	}
	return p.Quiet == 0 || !slices.ContainsFunc(t.Partitions, func(partition survey.Partition) bool {
		age := time.Duration(partition.Status.ContactAgeMs) * time.Millisecond
		return age < 0 || partition.Asked.Sub(last.since)-age < p.Quiet
	})
}
