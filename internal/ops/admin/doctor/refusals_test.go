package doctor_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

// A real member is refused, the doctor names the cause, and a member that follows the advice gets its records.
func TestRefusedMembersAreFoundAndTheAdviceWorks(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(1, testnode.Member{}), Props: map[string]string{
		"offsets.topic.num.partitions": "1", "group.max.size": "2", "group.initial.rebalance.delay.ms": "0",
	}})
	c.Start(t)
	ranges, rounds := kgo.Balancers(kgo.RangeBalancer()), kgo.Balancers(kgo.RoundRobinBalancer())
	for name, x := range map[string]struct {
		present          []kgo.Opt // one for each member that is there first
		refused, advised kgo.Opt
		title            string
	}{
		"crowded": {[]kgo.Opt{ranges, ranges}, ranges, ranges, "group %s refuses members because it is full"},
		"hasty":   {nil, kgo.SessionTimeout(time.Hour), kgo.SessionTimeout(time.Minute), "group %s refuses a member's session timeout"},
		"mixed":   {[]kgo.Opt{ranges}, rounds, ranges, "group %s refuses a member that does not fit it"},
		"twins":   {[]kgo.Opt{kgo.InstanceID("a")}, kgo.InstanceID("a"), kgo.InstanceID("a"), "two members of group %s have the same group.instance.id"},
	} {
		t.Run(name, func(t *testing.T) {
			p := &patient{T: t, cluster: c, name: name}
			p.client = c.Client(t, kgo.DefaultProduceTopic(name), kgo.MetadataMinAge(10*time.Millisecond), kgo.UnknownTopicRetries(-1))
			if out := testnode.Weir(t, "", "topics", "--bootstrap-server", c.Node(1).Addr, "--create", "--topic", name); out.Code != 0 {
				t.Fatalf("%+v", out)
			}
			takesWrites(p)
			often := kgo.HeartbeatInterval(100 * time.Millisecond)
			var members []*kgo.Client
			for _, option := range x.present {
				m := p.member(option, often)
				members = append(members, m)
				p.until("a member joins", func() error {
					if _, generation := m.GroupMetadata(); generation < 0 {
						return fmt.Errorf("generation %d", generation)
					}
					return nil
				})
			}
			members = append(members, p.member(x.refused, often))
			advice.New(t, c.Nodes...).Await(fmt.Sprintf(x.title, name))
			for _, m := range slices.Backward(members) { // the refused one must not get in meanwhile
				m.Close()
			}
			ctx, cancel := context.WithTimeout(t.Context(), 2*testnode.Patience)
			defer cancel()
			fetches := p.member(x.advised).PollRecords(ctx, 1)
			if p.check(fetches.Err()); fetches.NumRecords() != 1 {
				t.Errorf("the member gets %d records", fetches.NumRecords())
			}
		})
	}
}
