package classic

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/tally"
)

// Consumer is the protocol type of consumers, the only one whose metadata the coordinator reads.
const Consumer = "consumer"

// Group is one classic group.
type Group struct {
	ID string

	phase      phase
	sinceMs    int64 // the state timestamp; -1 if an old record had none
	generation int32
	// Records and responses share these strings, so only the pointers change.
	protocolType *string // never nil
	protocol     *string
	topics       map[string]bool // the subscribed topics; nil if unknown

	members       membership
	reserved      map[string]bool
	reservedBytes int64

	// While gathering:
	grew        bool      // a member was admitted since the deadline was set
	gatherLimit time.Time // no extension goes beyond it

	// For reports of awaited members:
	why         string        // the cause of the latest rebalance
	rebalancing time.Time     // when the group was last empty or stable; zero while it is
	tellAfter   time.Duration // from then to the next report
	told        time.Time     // the latest report
}

// New returns an empty group.
func New(id string, now time.Time) *Group {
	return &Group{ID: id, sinceMs: now.UnixMilli(), protocolType: new("")}
}

// Generation returns the current generation.
func (g *Group) Generation() int32 { return g.generation }

// ProtocolType returns the members' protocol type, or "" if the group never had a member.
func (g *Group) ProtocolType() string { return *g.protocolType }

// Protocol returns the protocol of the current generation, or nil if it has none.
func (g *Group) Protocol() *string { return g.protocol }

// SinceMs returns when the reported state last changed, or -1 if that is unknown.
func (g *Group) SinceMs() int64 { return g.sinceMs }

// Size returns the number of members.
func (g *Group) Size() int { return g.members.size() }

// Member returns a member, or nil. The caller must not change it.
func (g *Group) Member(id string) *Member { return g.members.byID[id] }

// Members returns the members in order. The caller must not change them.
func (g *Group) Members() []*Member {
	return slices.AppendSeq(make([]*Member, 0, g.Size()), g.members.all())
}

func (g *Group) leaderID() string { return g.members.leader.ID }

// metadata returns what a member offers for the group's protocol.
func (g *Group) metadata(m *Member) []byte {
	if g.protocol == nil {
		return nil
	}
	return m.Metadata(*g.protocol)
}

// setProtocol sets the protocol of a generation, and the subscribed topics that follow from it.
func (g *Group) setProtocol(protocol *string) {
	g.protocol, g.topics = protocol, nil
	if *g.protocolType != Consumer {
		return
	}
	topics := map[string]bool{}
	for m := range g.members.all() {
		if !subscription(g.metadata(m), topics) {
			return
		}
	}
	g.topics = topics
}

// SubscriptionKnown reports whether the subscribed topics are known.
func (g *Group) SubscriptionKnown() bool { return g.topics != nil }

// Topics returns the topics that the members are known to subscribe to, sorted.
func (g *Group) Topics() []string { return slices.Sorted(maps.Keys(g.topics)) }

// Subscribed reports whether the group may be consuming a topic.
func (g *Group) Subscribed(topic string) bool {
	if g.topics == nil {
		return *g.protocolType == Consumer
	}
	return g.topics[topic]
}

// Describe fills in the group's entry of a DescribeGroups response.
func (g *Group) Describe(d *kmsg.DescribeGroupsResponseGroup) {
	d.State, d.ProtocolType = g.State().String(), *g.protocolType
	if g.phase == stable && g.protocol != nil {
		d.Protocol = *g.protocol
	}
	d.Members = slices.Grow(d.Members, g.Size())
	for m := range g.members.all() {
		e := kmsg.DescribeGroupsResponseGroupMember{
			MemberID: m.ID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost,
		}
		if g.phase == stable {
			e.ProtocolMetadata, e.MemberAssignment = g.metadata(m), m.Assignment
		}
		d.Members = append(d.Members, e)
	}
}

func (g *Group) timer(kind timerKind, member string) Timer { return Timer{g.ID, kind, member} }

// Due handles a timer of the group that has fired.
func (g *Group) Due(s *Step, t Timer) {
	switch t.kind {
	case session:
		g.sessionEnded(s, t.member)
	case phaseDeadline:
		g.deadlinePassed(s)
	case overdue:
		g.reportOverdue(s)
	}
}

// CancelTimers cancels all timers of a group that is being discarded.
func (g *Group) CancelTimers(s *Step) {
	for m := range g.members.all() {
		s.Timers.Cancel(g.timer(session, m.ID))
	}
	for id := range g.reserved {
		s.Timers.Cancel(g.timer(session, id))
	}
	s.Timers.Cancel(g.timer(phaseDeadline, ""))
	s.Timers.Cancel(g.timer(overdue, ""))
}

func (g *Group) note(s *Step, format string, args ...any) {
	s.Notes = append(s.Notes, "group "+g.ID+": "+fmt.Sprintf(format, args...))
}

// Valid returns an error if the group breaks an invariant. Tests call it after every step.
func (g *Group) Valid() error {
	l, n := &g.members, 0
	recount := membership{offering: map[string]int{}}
	for m := range l.all() {
		switch {
		case l.byID[m.ID] != m || m.InstanceID != nil && l.instance(m.InstanceID) != m || g.reserved[m.ID]:
			return fmt.Errorf("member %s is indexed wrongly", m.ID)
		case m.sync != nil && g.phase != assigning, m.join != nil && g.phase == assigning:
			return fmt.Errorf("member %s has a held request that nothing ends in %v", m.ID, g.State())
		}
		n++
		recount.bytes += m.bytes()
		recount.joined += tally.OneIf(m.join != nil)
		recount.unsynced += tally.OneIf(m.owesSync)
		recount.count(m.Protocols, +1)
	}
	switch {
	case recount.bytes != l.bytes:
		return fmt.Errorf("the members take %d bytes, counted as %d", recount.bytes, l.bytes)
	case n != l.size() || recount.joined != l.joined || recount.unsynced != l.unsynced || !maps.Equal(recount.offering, l.offering):
		return fmt.Errorf("the counts do not match the %d members", n)
	case g.State() != PreparingRebalance && (n == 0) != (g.phase == empty):
		return fmt.Errorf("%v with %d members", g.State(), n)
	case (l.leader == nil) != (n == 0) || n > 0 && l.byID[l.leader.ID] != l.leader:
		return fmt.Errorf("the leader is not one of the %d members", n)
	}
	return nil
}
