package group

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/streams"
)

var withMembers = Filter{
	States: []string{"PreparingRebalance", "CompletingRebalance", "Stable", "Assigning", "Reconciling", "NotReady"},
}

// checkListing compares what the indexes yield with a look at each group.
func (s *sim) checkListing() error {
	l := s.core.List(s.now0())
	all := l.Append(nil, Filter{})
	counts := map[string]int{}
	for _, e := range all {
		counts[e.GroupType+e.GroupState]++
		g := s.core.soft.groups[e.Group]
		if g == nil {
			continue
		}
		// An empty group is listed with the protocol that is stored, which differs if its last write has failed.
		if e.GroupState != g.State().String() || g.State() != classic.Empty && e.ProtocolType != g.ProtocolType() {
			return fmt.Errorf("a group that is %v with protocol %q is listed as %+v", g.State(), g.ProtocolType(), e)
		}
	}
	want := slices.DeleteFunc(all, func(e kmsg.ListGroupsResponseGroup) bool { return e.GroupState == "Empty" })
	if got := l.Append(nil, withMembers); fmt.Sprint(got) != fmt.Sprint(want) || len(got) > l.Bound(withMembers) {
		return fmt.Errorf("the groups with members are listed as %v, want %v", got, want)
	}
	classics, consumers := map[classic.State]int{}, map[consumer.State]int{}
	l.CountStates(classics, consumers, map[streams.State]int{})
	for state, n := range classics {
		counts[classicType+state.String()] -= n
	}
	for state, n := range consumers {
		counts[classic.Consumer+state.String()] -= n
	}
	for state, n := range counts {
		if n != 0 {
			return fmt.Errorf("the count of %s is wrong by %d", state, n)
		}
	}
	return nil
}

// abandon returns a core with n empty groups that have soft state, and one group with a member.
func abandon(n int) *sim {
	s := newSim()
	recs := make([]Record, n)
	for i := range recs {
		recs[i].Group = &GroupRecord{ID: fmt.Sprintf("reply-%032d", i), Value: new(records.NewGroupMetadataValue())}
	}
	recs[0].Group.Value.Members = []records.GroupMetadataValueMemberMetadata{{MemberID: "m"}}
	s.state = s.state.Apply(0, recs)
	for _, r := range recs {
		s.core.find(s.now0(), r.Group.ID)
	}
	return s
}

func TestGroupsWithMembersAreListedWithoutTheEmptyOnes(t *testing.T) {
	s := abandon(100)
	l := s.core.List(s.now0())
	if len(l.classic) != 1 || len(s.core.soft.running) != 1 || l.Bound(withMembers) > 2 || l.Bound(Filter{}) != 100 {
		t.Errorf("the snapshot has %d groups, of which %d are running", len(l.classic), len(s.core.soft.running))
	}
	if err := s.checkListing(); err != nil {
		t.Error(err)
	}
}

func BenchmarkListAmongEmptyGroups(b *testing.B) {
	s := abandon(100_000)
	for name, f := range map[string]Filter{"all": {}, "with members": withMembers} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				l := s.core.List(s.now0())
				l.Append(make([]kmsg.ListGroupsResponseGroup, 0, l.Bound(f)), f)
			}
		})
	}
}
