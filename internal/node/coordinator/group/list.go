package group

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/sorted"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/group/streams"
)

const classicType = "classic"

// Listing is a snapshot of the groups of a partition, which any goroutine may read. Only a list that includes empty
// groups takes longer when there are many of those.
type Listing struct {
	state *State
	// classic has the classic groups that are running, or are stored with members.
	classic map[string]classicStatus
}

type classicStatus struct {
	state        classic.State
	protocolType string
}

// List takes a snapshot of the groups.
func (c *Core) List(s Step) Listing {
	l := Listing{state: s.State, classic: map[string]classicStatus{}}
	add := func(id string) {
		v := s.State.Group(id)
		if v == nil {
			return
		}
		if g := c.soft.groups[id]; g != nil {
			l.classic[id] = classicStatus{g.State(), g.ProtocolType()}
		} else {
			l.classic[id] = classicStatus{classic.Stable, v.ProtocolType} // as it will be when it is loaded
		}
	}
	for id := range s.State.MemberCounts() {
		add(id)
	}
	for id := range c.soft.running {
		add(id)
	}
	return l
}

// Filter selects the groups in any of the states and of any of the types, in any case. An empty list selects all.
type Filter struct{ States, Types []string }

func (f Filter) selectsEmpty() bool { return matches(f.States, classic.Empty.String()) }

func (f Filter) selects(g kmsg.ListGroupsResponseGroup) bool {
	hasKafkaSpelling := g.GroupState == streams.NotReady.String() && matches(f.States, "not_ready")
	return matches(f.Types, g.GroupType) && (hasKafkaSpelling || matches(f.States, g.GroupState))
}

func matches(filter []string, value string) bool {
	for _, f := range filter {
		if strings.EqualFold(strings.TrimSpace(f), value) {
			return true
		}
	}
	return len(filter) == 0
}

// Bound returns an upper bound of the number of groups that f selects.
func (l Listing) Bound(f Filter) (n int) {
	if !f.selectsEmpty() {
		return l.state.members.Len() + len(l.classic)
	}
	for kind, count := range map[string]int{
		classic.Consumer: l.state.consumers.Len(), share.Type: l.state.shares.Len(),
		streams.Protocol: l.state.streams.Len(), classicType: l.state.groups.Len(),
	} {
		if matches(f.Types, kind) {
			n += count
		}
	}
	return n
}

// Append appends the groups that f selects.
func (l Listing) Append(out []kmsg.ListGroupsResponseGroup, f Filter) []kmsg.ListGroupsResponseGroup {
	add := func(id, kind, protocolType, state string) {
		g := kmsg.ListGroupsResponseGroup{Group: id, GroupType: kind, ProtocolType: protocolType, GroupState: state}
		if f.selects(g) {
			out = append(out, g)
		}
	}
	visit(l, f, classic.Consumer, l.state.consumers, func(id string, g *consumer.Group) {
		add(id, classic.Consumer, classic.Consumer, g.State().String())
	})
	visit(l, f, share.Type, l.state.shares, func(id string, g *share.Group) {
		add(id, share.Type, share.Type, g.State())
	})
	visit(l, f, streams.Protocol, l.state.streams, func(id string, g *streams.Group) {
		add(id, streams.Protocol, streams.Protocol, g.State().String())
	})
	if !f.selectsEmpty() || !matches(f.Types, classicType) {
		for _, id := range slices.Sorted(maps.Keys(l.classic)) {
			add(id, classicType, l.classic[id].protocolType, l.classic[id].state.String())
		}
		return out
	}
	for id, v := range l.state.Groups() {
		status, ok := l.classic[id]
		if !ok {
			status = classicStatus{classic.Empty, v.ProtocolType}
		}
		add(id, classicType, status.protocolType, status.state.String())
	}
	return out
}

// visit calls use with those groups of one type that f may select.
func visit[G any](l Listing, f Filter, kind string, groups sorted.Map[string, G], use func(string, G)) {
	if !matches(f.Types, kind) {
		return
	}
	if f.selectsEmpty() {
		for id, g := range sorted.All(groups) {
			use(id, g)
		}
		return
	}
	for id := range l.state.MemberCounts() {
		if g, ok := groups.Get(id); ok {
			use(id, g)
		}
	}
}

// CountStates adds the number of classic, consumer and streams groups in each state to the maps.
func (l Listing) CountStates(
	classics map[classic.State]int, consumers map[consumer.State]int, applications map[streams.State]int,
) {
	for _, status := range l.classic {
		classics[status.state]++
	}
	emptyConsumers, emptyApplications := l.state.consumers.Len(), l.state.streams.Len()
	for id := range l.state.MemberCounts() {
		if g := l.state.Consumer(id); g != nil {
			emptyConsumers--
			consumers[g.State()]++
		}
		if g := l.state.Streams(id); g != nil {
			emptyApplications--
			applications[g.State()]++
		}
	}
	addCount(classics, classic.Empty, l.state.groups.Len()-len(l.classic))
	addCount(consumers, consumer.Empty, emptyConsumers)
	addCount(applications, streams.Empty, emptyApplications)
}

func addCount[S comparable](counts map[S]int, state S, n int) {
	if n > 0 {
		counts[state] += n
	}
}
