package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/deadline"
	"weir/internal/node/coordinator/group/share"
)

// softShares is the soft state of share groups. The zero value is empty.
type softShares struct {
	groups     map[string]*share.Soft
	sessions   deadline.Queue[share.Timer]
	rebalances int64
}

// Share returns a share group, or nil if there is none with that id.
func (s *State) Share(id string) *share.Group {
	g, _ := s.shares.Get(id)
	return g
}

func (s *State) isShareGroup(id string) bool { return s.Share(id) != nil }

func (s *State) applyShare(r *share.Record) {
	if g := share.Apply(s.Share(r.Group), r); g != nil {
		s.freeID(r.Group)
		sorted.Put(s.draft, &s.shares, r.Group, g)
	} else {
		sorted.Remove(s.draft, &s.shares, r.Group)
	}
}

// ShareLookup says what a request does when no group has its id.
type ShareLookup uint8

// The lookups.
const (
	ShareExisting ShareLookup = iota // it is refused
	ShareMember                      // it is refused, in the words that Kafka has for heartbeats
	ShareCreate                      // it creates the group
)

// StepShare runs decide on a share group. The Change, if any, is as share.Step describes it.
func (c *Core) StepShare(s Step, id string, lookup ShareLookup, decide func(*share.Step) *share.Error) (Result, *share.Change, *share.Error) {
	g := s.State.Share(id)
	switch {
	case g != nil:
	case s.State.inUse(id), lookup == ShareExisting:
		return Result{}, nil, s.State.notFound(id, share.Type)
	case lookup == ShareMember:
		return Result{}, nil, &share.Error{Kind: s.missingGroupError(), Text: "Share group " + id + " not found."}
	default:
		g = share.New(id)
	}
	var r Result
	st := c.shareStep(s, g)
	st.StartsAtZero = func(topic uuid.UUID, partition int32) bool {
		_, found := c.findStart(s, id, topic, partition)
		return found
	}
	err := decide(st)
	if st.Change != nil && st.Change.IsByOperator() {
		delete(c.soft.former, id)
		c.soft.starts.forget(id)
	}
	r.takeShare(c, id, st)
	r.Atomic = len(r.Records) > 0
	if len(r.Records) == 0 {
		c.pruneShare(s, id)
	}
	return r, st.Change, err
}

// AbortShareChange ends a Change whose records were not committed.
func (c *Core) AbortShareChange(s Step, id string, change *share.Change) {
	if soft := c.soft.shares.groups[id]; soft != nil {
		soft.Abort(change)
		c.pruneShare(s, id)
	}
}

func (c *Core) shareStep(s Step, g *share.Group) *share.Step {
	all := &c.soft.shares
	if all.groups == nil {
		all.groups = map[string]*share.Soft{}
	}
	if all.groups[g.ID] == nil {
		all.groups[g.ID] = &share.Soft{}
	}
	return &share.Step{
		Now: s.Now, Config: &c.config.Share, Image: s.Image, TopicsAt: s.TopicsAt, Hashes: &c.soft.hashes,
		Timers: &all.sessions, Soft: all.groups[g.ID], Group: g,
	}
}

func (r *Result) takeShare(c *Core, id string, st *share.Step) {
	for i := range st.Records {
		r.Records = append(r.Records, Record{Producer: noProducer, Share: &st.Records[i]})
	}
	r.Notes, r.Notices = append(r.Notes, st.Notes...), append(r.Notices, st.Notices...)
	c.soft.shares.rebalances += int64(st.Rebalances)
	if st.Group == nil {
		delete(c.soft.shares.groups, id)
	}
}

// pruneShare drops the soft state of a group whose first records were never appended.
func (c *Core) pruneShare(s Step, id string) {
	if !s.State.isShareGroup(id) {
		delete(c.soft.shares.groups, id)
	}
}

func (c *Core) activateShares(s Step) {
	for _, g := range sorted.All(s.State.shares) {
		if g.Size() > 0 {
			c.shareStep(s, g).StartSessions()
		}
	}
}

// expireShareSession handles the earliest session timer, which is due.
func (c *Core) expireShareSession(s Step) Result {
	t, _ := c.soft.shares.sessions.Pop(s.Now)
	c.pruneShare(s, t.Group)
	var r Result
	if g := s.State.Share(t.Group); g != nil {
		st := c.shareStep(s, g)
		st.Expire(t.Member)
		r.takeShare(c, g.ID, st)
		r.Atomic = len(r.Records) > 0
	}
	return r
}

// forgetShareTopics removes deleted topics from the ledgers of all share groups.
func (c *Core) forgetShareTopics(s Step, topics []DeletedTopic, r *Result) {
	ids := make([]uuid.UUID, len(topics))
	for i, t := range topics {
		ids[i] = t.ID
	}
	for id, g := range sorted.All(s.State.shares) {
		for _, topic := range ids {
			if name, hasState := g.StateTopicName(topic); hasState {
				c.rememberTopic(s, id, name, topic)
			}
		}
		st := c.shareStep(s, g)
		st.ForgetTopics(ids)
		r.takeShare(c, id, st)
	}
}

// DescribeShare describes one share group.
func (s Step) DescribeShare(id string) kmsg.ShareGroupDescribeResponseGroup {
	if g := s.State.Share(id); g != nil {
		return g.Describe(s.Image)
	}
	d, err := kmsg.NewShareGroupDescribeResponseGroup(), s.State.notFound(id, share.Type)
	d.GroupID, d.ErrorCode, d.ErrorMessage = id, err.Kind.Code, err.Message()
	return d
}

// ShareStats counts share groups by state, and the group epochs that were begun.
type ShareStats struct {
	Empty      int
	Stable     int
	Rebalances int64
}

// ShareStats returns the counts of this partition.
func (c *Core) ShareStats(s Step) ShareStats {
	out := ShareStats{Rebalances: c.soft.shares.rebalances}
	for id := range s.State.MemberCounts() {
		if s.State.isShareGroup(id) {
			out.Stable++
		}
	}
	out.Empty = s.State.shares.Len() - out.Stable
	return out
}
