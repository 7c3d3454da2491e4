package group

import (
	"iter"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/deadline"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/streams"
	"weir/internal/node/coordinator/group/streams/topology"
	"weir/internal/node/metadata/image"
)

// Streams returns a streams group, or nil if there is no such group.
func (s *State) Streams(id string) *streams.Group {
	g, _ := s.streams.Get(id)
	return g
}

// StreamsGroups yields all streams groups by id.
func (s *State) StreamsGroups() iter.Seq2[string, *streams.Group] { return sorted.All(s.streams) }

// applyStreams applies a record of a streams group. The group's offsets may precede it in the log and have made a classic group.
func (s *State) applyStreams(r *streams.Record) {
	if g := streams.Apply(s.Streams(r.Group), r); g != nil {
		s.freeID(r.Group)
		sorted.Put(s.draft, &s.streams, r.Group, g)
	} else {
		sorted.Remove(s.draft, &s.streams, r.Group)
	}
}

func wrapStreams(recs []streams.Record) []Record {
	out := make([]Record, len(recs))
	for i := range recs {
		out[i] = Record{Producer: noProducer, Streams: &recs[i]}
	}
	return out
}

// softStreams is what is not stored of streams groups.
type softStreams struct {
	groups map[string]*streams.Soft // of those with members
	timers deadline.Queue[streams.Timer]
}

func (c *Core) streamsStep(s Step, id string) *streams.Step {
	st := &streams.Step{
		Now: s.Now, Settings: c.config.Streams(s.Image, id), Image: s.Image, Timers: &c.soft.streams.timers, Soft: c.soft.streams.groups[id],
		TopicsAt: s.TopicsAt, Hashes: &c.soft.hashes,
	}
	if st.Soft == nil {
		st.Soft = &streams.Soft{}
	}
	return st
}

// takeStreams makes a successful step of a streams group part of the result. member is whom the step is about.
func (r *Result) takeStreams(c *Core, st *streams.Step, id, member string) {
	if c.soft.streams.groups == nil {
		c.soft.streams.groups = map[string]*streams.Soft{}
	}
	c.soft.streams.groups[id] = st.Soft
	c.measure(id)
	r.Records, r.Notes = append(r.Records, wrapStreams(st.Records)...), append(r.Notes, st.Notes...)
	r.Notices = append(r.Notices, st.Notices...)
	c.stats.StreamsRebalances += int64(st.Rebalances)
	if r.Atomic = len(r.Records) > 0; !r.Atomic {
		return
	}
	removes := st.Records[0].Value == nil
	r.Then = func(s Step, failed *kerr.Error) Result {
		switch g := s.State.Streams(id); {
		case g == nil || g.Size() == 0:
			delete(c.soft.streams.groups, id)
			c.measure(id)
		case failed != nil && removes:
			// A heartbeat renews the session, but must not excuse an overdue revocation.
			for _, kind := range []streams.TimerKind{streams.Session, streams.Revocation} {
				c.soft.streams.timers.Set(streams.Timer{Kind: kind, Group: id, Member: member}, s.Now.Add(fenceAgain))
			}
		}
		return Result{}
	}
}

// StreamsHeartbeat handles a valid StreamsGroupHeartbeat. It also returns the internal topics that the sender should create.
func (c *Core) StreamsHeartbeat(
	s Step, q *kmsg.StreamsGroupHeartbeatRequest, from classic.Client, to classic.Waiter,
) (Result, []topology.InternalTopic) {
	var r Result
	st := c.streamsStep(s, q.Group)
	m, err := c.runStreamsHeartbeat(s, st, q, from, &r)
	if err != nil {
		return Result{Answers: []classic.Answer{{To: to, Response: streams.Refused(q.Version, err)}}}, nil
	}
	r.takeStreams(c, st, q.Group, q.MemberID)
	r.Answers = append(r.Answers, classic.Answer{To: to, Response: m})
	c.scheduleExpiry(s.Now)
	return r, st.Missing
}

func (c *Core) runStreamsHeartbeat(
	s Step, st *streams.Step, q *kmsg.StreamsGroupHeartbeatRequest, from classic.Client, r *Result,
) (*kmsg.StreamsGroupHeartbeatResponse, *streams.Error) {
	g := s.State.Streams(q.Group)
	if q.MemberEpoch < 0 {
		if g == nil {
			return nil, s.State.notFound(q.Group, streams.Protocol)
		}
		return g.Leave(st, q)
	}
	old, inUse := c.peek(s, q.Group), s.State.inUse(q.Group)
	switch {
	case q.MemberEpoch == 0 && (!inUse || old != nil && old.State() == classic.Empty):
		g = streams.New(q.Group)
	case !inUse: // Kafka has another text for this case
		return nil, &streams.Error{Kind: s.missingGroupError(), Text: "Streams group " + q.Group + " not found."}
	case g == nil:
		return nil, s.State.notFound(q.Group, streams.Protocol)
	}
	m, err := g.Heartbeat(st, q, from)
	if err == nil && old != nil {
		r.tombstoneGroup(q.Group)
		r.Notes = append(r.Notes, "streams group "+q.Group+": it was an empty classic group")
		c.drop(s, q.Group)
	}
	return m, err
}

// activateStreams starts the timers of the members of all streams groups.
func (c *Core) activateStreams(s Step) {
	for id, g := range s.State.StreamsGroups() {
		if g.Size() > 0 {
			g.Load(c.streamsStep(s, id))
		}
	}
}

func (c *Core) fireStreamsTimer(s Step) (r Result) {
	t, _ := c.soft.streams.timers.Pop(s.Now)
	if g := s.State.Streams(t.Group); g != nil && g.Size() > 0 {
		st := c.streamsStep(s, t.Group)
		g.Due(st, t)
		r.takeStreams(c, st, t.Group, t.Member)
	}
	return r
}

// dropStreams discards the soft state of a streams group without members, and returns the records that delete it.
func (c *Core) dropStreams(g *streams.Group) []Record {
	c.soft.streams.timers.Cancel(streams.Timer{Kind: streams.InitialDelay, Group: g.ID})
	delete(c.soft.streams.groups, g.ID)
	c.measure(g.ID)
	return wrapStreams(g.Tombstones())
}

// deleteStreams deletes a streams group with its offsets.
func (c *Core) deleteStreams(s Step, g *streams.Group) (Result, *kerr.Error) {
	if g.Size() > 0 {
		return Result{}, kerr.NonEmptyGroup
	}
	var r Result
	r.deleteOffsets(s, g.ID)
	r.Records = append(r.Records, c.dropStreams(g)...)
	return r, nil
}

// expireStreams is expireConsumers for streams groups.
func (c *Core) expireStreams(s Step, r *Result) (more bool) {
	for id, g := range s.State.StreamsGroups() {
		if left := c.expireOffsetsOf(s, offsetOwner{id, g.Size() == 0, -1, g.Subscribed}, r); !left && g.Size() == 0 {
			r.Records = append(r.Records, c.dropStreams(g)...)
		}
		if len(r.Records) >= expireAtOnce {
			return true
		}
	}
	return false
}

// checkStreamsCommit is mayCommit for a streams group, whose topology names topics.
func checkStreamsCommit(
	s Step, g *streams.Group, member string, instance *string, epoch int32, transactional bool, version int16,
) (consumer.PartitionCheck, *kerr.Error) {
	owned, err := g.CheckCommit(member, instance, epoch, transactional, version)
	if owned == nil {
		return consumer.Any, err
	}
	return func(id uuid.UUID, p int32) *kerr.Error {
		if t, ok := s.Image.TopicByID(id); !ok || !owned(t.Name, p) {
			return kerr.StaleMemberEpoch
		}
		return nil
	}, nil
}

// StreamsProgress returns the task offsets that the members of a streams group have reported.
func (c *Core) StreamsProgress(id string) streams.Progress {
	return c.soft.streams.groups[id].Progress()
}

// DescribeStreams returns one row of a StreamsGroupDescribe response.
func (s *State) DescribeStreams(img *image.Image, id string, reported streams.Progress) kmsg.StreamsGroupDescribeResponseGroup {
	if g := s.Streams(id); g != nil {
		return g.Describe(img, reported)
	}
	d, err := kmsg.NewStreamsGroupDescribeResponseGroup(), s.notFound(id, streams.Protocol)
	d.Group, d.ErrorCode, d.ErrorMessage = id, err.Kind.Code, err.Message()
	return d
}
