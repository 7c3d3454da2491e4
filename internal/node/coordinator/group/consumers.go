package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
)

// consumerStep begins a step of a consumer group.
func (c *Core) consumerStep(s Step, id string) *consumer.Step {
	return &consumer.Step{
		Now: s.Now, Rand: c.rand, Config: &c.config.Consumer, Settings: c.config.Settings(s.Image, id),
		Image: s.Image, TopicsAt: s.TopicsAt, Hashes: &c.soft.hashes, NewTopicsAt: s.NewTopicsAt, Timers: &c.soft.members,
	}
}

// takeConsumer makes a step of a consumer group part of the result. Its records belong
// together: half a target assignment may give a partition to two members.
func (r *Result) takeConsumer(c *Core, st *consumer.Step) {
	r.Atomic = r.Atomic || len(st.Records) > 0
	r.Records = append(r.Records, wrap(st.Records)...)
	r.Notes, r.Resolve = append(r.Notes, st.Notes...), st.Resolve
	r.Notices = append(r.Notices, st.Notices...)
	c.stats.Bumps += int64(st.Rebalances)
}

func (c *Core) softOf(id string) *consumer.Soft {
	f := c.soft.consumers[id]
	if f == nil {
		f = &consumer.Soft{}
		c.soft.consumers[id] = f
	}
	return f
}

// activateConsumers starts the sessions of the members of all consumer groups.
func (c *Core) activateConsumers(s Step, r *Result) {
	for id, g := range s.State.Consumers() {
		if g.Size() > 0 {
			st := c.consumerStep(s, id)
			g.Load(st)
			r.takeConsumer(c, st)
		}
	}
}

// ConsumerHeartbeat answers ConsumerGroupHeartbeat.
func (c *Core) ConsumerHeartbeat(s Step, q *kmsg.ConsumerGroupHeartbeatRequest, from classic.Client, to classic.Waiter) Result {
	var r Result
	st := c.consumerStep(s, q.Group)
	var m *kmsg.ConsumerGroupHeartbeatResponse
	var err *consumer.Error
	if q.MemberEpoch < 0 {
		m, err = c.leaveByHeartbeat(s, st, q, &r)
	} else {
		m, err = c.beat(s, st, q, from, &r)
	}
	if err != nil {
		// Nothing of the step counts, but what was said of it, and looks begun.
		st.Records = nil
		r.Records, r.Then, m = nil, nil, consumer.Refused(q.Version, err)
		c.prune(s, q.Group)
	}
	r.takeConsumer(c, st)
	r.Answers = append(r.Answers, classic.Answer{To: to, Response: m})
	return r
}

// prune forgets what is not stored of a consumer group that is not there.
func (c *Core) prune(s Step, id string) {
	if s.State.Consumer(id) == nil {
		delete(c.soft.consumers, id)
	}
}

func (c *Core) beat(s Step, st *consumer.Step, q *kmsg.ConsumerGroupHeartbeatRequest, from classic.Client, r *Result) (*kmsg.ConsumerGroupHeartbeatResponse, *consumer.Error) {
	g, err := c.consumerFor(s, st, q.Group, q.MemberEpoch == 0, r)
	if err != nil {
		return nil, err
	}
	m, err := g.Heartbeat(st, c.softOf(q.Group), q, from)
	if err != nil {
		return nil, err
	}
	if old := c.soft.groups[q.Group]; old != nil { // a classic group that it was
		r.Answers = append(r.Answers, old.Waiters(kerr.RebalanceInProgress)...)
		c.drop(s, q.Group)
	}
	if s.State.Consumer(q.Group) == nil {
		r.Then = func(s Step, failed *kerr.Error) Result {
			if failed != nil {
				c.prune(s, q.Group)
				c.find(s, q.Group) // a classic one still is: its sessions begin anew
			}
			return Result{}
		}
	}
	if q.MemberID == "" {
		c.expireIfRefused(r, q.Group, *m.MemberID)
	}
	c.scheduleExpiry(s.Now)
	return m, nil
}

// expireIfRefused ends the session of a member whose id the coordinator has chosen, if its join is not committed in
// time. The client then joins under another id, and would wait for the partitions of the first.
func (c *Core) expireIfRefused(r *Result, group, member string) {
	then := r.Then
	r.Then = func(s Step, failed *kerr.Error) Result {
		if failed != nil {
			c.soft.members.Set(consumer.Timer{Kind: consumer.MemberSession, Group: group, Member: member}, s.Now)
		}
		if then == nil {
			return Result{}
		}
		return then(s, failed)
	}
}

// consumerFor finds a consumer group. With create set it makes one, also of a classic
// group of that id.
func (c *Core) consumerFor(s Step, st *consumer.Step, id string, create bool, r *Result) (*consumer.Group, *consumer.Error) {
	if g := s.State.Consumer(id); g != nil {
		return g, nil
	}
	old := c.find(s, id)
	switch {
	case s.State.isShareGroup(id), s.State.Streams(id) != nil:
		return nil, notConsumer(id)
	case old == nil && !create:
		return nil, &consumer.Error{Kind: s.missingGroupError(), Text: "Consumer group " + id + " not found."}
	case old == nil:
		return consumer.New(id), nil
	case !create:
		return nil, notConsumer(id)
	}
	r.tombstoneGroup(id)
	if old.State() == classic.Empty {
		st.Notes = append(st.Notes, "group "+id+": it was an empty classic group")
		return consumer.New(id), nil
	}
	return consumer.Upgrade(st, old)
}

func (c *Core) leaveByHeartbeat(s Step, st *consumer.Step, q *kmsg.ConsumerGroupHeartbeatRequest, r *Result) (*kmsg.ConsumerGroupHeartbeatResponse, *consumer.Error) {
	g, err := s.State.consumerOf(q.Group)
	if err != nil {
		return nil, err
	}
	m, out, err := g.Leave(st, q)
	if err == nil {
		c.fence(s, st, g, out, r)
	}
	return m, err
}

// fenceAgain is how long after a refused append a member is fenced again.
const fenceAgain = 500 * time.Millisecond

// fence takes members out of a group, which may become a classic one by that. Should
// the append fail they are still there, and are taken out soon after.
func (c *Core) fence(s Step, st *consumer.Step, g *consumer.Group, out []*consumer.Member, r *Result) {
	if len(out) == 0 {
		return
	}
	if !g.Downgrades(st, out) {
		g.Remove(st, out)
		if soft := c.soft.consumers[g.ID]; soft != nil && len(out) == g.Size() {
			soft.ForgetLookup()
		}
		r.Then = func(s Step, failed *kerr.Error) Result {
			if failed != nil {
				for _, m := range out {
					// A heartbeat renews the session, but must not excuse an overdue revocation.
					for _, kind := range []consumer.TimerKind{consumer.MemberSession, consumer.MemberRevoke} {
						c.soft.members.Set(consumer.Timer{Kind: kind, Group: g.ID, Member: m.ID}, s.Now.Add(fenceAgain))
					}
				}
			}
			return Result{}
		}
		return
	}
	c.downgrade(s, st, g, out, &consumer.Downgrade{Why: "a removal turned the consumer group into a classic group"}, r)
}

// downgrade makes a group a classic one.
func (c *Core) downgrade(s Step, st *consumer.Step, g *consumer.Group, out []*consumer.Member, d *consumer.Downgrade, r *Result) {
	now := g.Classic(st, out, d)
	r.Records, r.Atomic = append(r.Records, wrap(st.Records)...), true
	st.Records = nil
	r.Records = append(r.Records, Record{Producer: noProducer, Group: &GroupRecord{ID: g.ID, Value: now.Stored()}})
	c.soft.groups[g.ID] = now
	delete(c.soft.consumers, g.ID)
	cs := c.step(s)
	now.Start(cs, d.Why)
	r.take(c, g.ID, cs)
	r.Then = func(s Step, failed *kerr.Error) Result {
		if failed == nil || c.soft.groups[g.ID] != now {
			return Result{}
		}
		cs := c.step(s)
		now.Abandon(cs, failed)
		c.measure(g.ID)
		if old := s.State.Consumer(g.ID); old != nil { // else it is only late, and may be committed yet
			c.drop(s, g.ID)
			old.Load(c.consumerStep(s, g.ID))
		}
		return Result{Answers: cs.Answers}
	}
}

// memberDue is a timer of a member that has come.
func (c *Core) memberDue(s Step, t consumer.Timer) Result {
	var r Result
	g := s.State.Consumer(t.Group)
	if g == nil {
		return r
	}
	st := c.consumerStep(s, t.Group)
	c.fence(s, st, g, g.Due(st, t.Kind, t.Member), &r)
	r.takeConsumer(c, st)
	return r
}

// joinConsumer is a JoinGroup to a consumer group with members.
func (c *Core) joinConsumer(s Step, g *consumer.Group, q *kmsg.JoinGroupRequest, from classic.Client, to classic.Waiter) Result {
	var r Result
	st := c.consumerStep(s, q.Group)
	m, downgrade, err := g.Join(st, c.softOf(q.Group), q, from)
	switch {
	case err != nil:
		st.Records = nil
		m = classic.RefusedJoin(q.Version, "", err.Kind)
	case downgrade != nil:
		c.downgrade(s, st, g, nil, downgrade, &r)
	case q.MemberID == "" && q.InstanceID == nil && m.ErrorCode == 0: // a static member's repeat takes its own place
		c.expireIfRefused(&r, q.Group, m.MemberID)
	}
	r.takeConsumer(c, st)
	r.Answers = append(r.Answers, classic.Answer{To: to, Response: m})
	return r
}

func (c *Core) syncConsumer(s Step, g *consumer.Group, q *kmsg.SyncGroupRequest, to classic.Waiter) Result {
	var r Result
	st := c.consumerStep(s, q.Group)
	m, err := g.Sync(st, q)
	if err != nil {
		m = q.ResponseKind().(*kmsg.SyncGroupResponse)
		m.ErrorCode, m.MemberAssignment = err.Kind.Code, []byte{}
	}
	r.takeConsumer(c, st)
	r.Answers = append(r.Answers, classic.Answer{To: to, Response: m})
	return r
}

func (c *Core) heartbeatConsumer(s Step, g *consumer.Group, q *kmsg.HeartbeatRequest, to classic.Waiter) Result {
	var r Result
	st := c.consumerStep(s, q.Group)
	m := q.ResponseKind().(*kmsg.HeartbeatResponse)
	if err := g.ClassicHeartbeat(st, c.softOf(q.Group), q); err != nil {
		m.ErrorCode = err.Kind.Code
	}
	r.takeConsumer(c, st)
	r.Answers = append(r.Answers, classic.Answer{To: to, Response: m})
	return r
}

func (c *Core) leaveConsumer(s Step, g *consumer.Group, members []kmsg.LeaveGroupRequestMember, r *Result) []kmsg.LeaveGroupResponseMember {
	st := c.consumerStep(s, g.ID)
	rows, out := g.ClassicLeave(st, members)
	c.fence(s, st, g, out, r)
	r.takeConsumer(c, st)
	return rows
}

// RegexResolved takes the outcome of Result.Resolve.
func (c *Core) RegexResolved(s Step, id string, found *consumer.Lookup) Result {
	var r Result
	g := s.State.Consumer(id)
	if g == nil {
		c.prune(s, id)
		return r
	}
	st, soft := c.consumerStep(s, id), c.softOf(id)
	oneBatch := g.RegexResolved(st, soft, found)
	r.takeConsumer(c, st)
	r.Atomic = r.Atomic && oneBatch
	r.Then = func(_ Step, failed *kerr.Error) Result {
		if failed != nil {
			soft.LookupLost()
		}
		return Result{}
	}
	return r
}
