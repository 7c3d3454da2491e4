package client

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// assignors are the strategies of classic groups by the names of Apache Kafka's classes.
func assignors(names []string) []kgo.GroupBalancer {
	var out []kgo.GroupBalancer
	for _, name := range names {
		switch name {
		case "RangeAssignor":
			out = append(out, asJava{kgo.RangeBalancer()})
		case "RoundRobinAssignor":
			out = append(out, asJava{kgo.RoundRobinBalancer()})
		case "StickyAssignor":
			out = append(out, asJava{kgo.StickyBalancer()})
		case "CooperativeStickyAssignor":
			out = append(out, asJava{kgo.CooperativeStickyBalancer()})
		}
	}
	return out
}

// assignmentVersion is that of the assignments which Apache Kafka's leaders of groups write. Version 0 has the same fields.
const assignmentVersion = 3

// asJava writes assignments as Apache Kafka's consumers do: they stand in __consumer_offsets for everybody to see.
type asJava struct{ kgo.GroupBalancer }

func (b asJava) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	inner, ok := b.GroupBalancer.(kgo.ConsumerBalancerBalance)
	if !ok {
		return b.GroupBalancer.MemberBalancer(members)
	}
	c, err := kgo.NewConsumerBalancer(planner{inner}, members)
	if err != nil {
		return nil, nil, err
	}
	return c, c.MemberTopics(), nil
}

type planner struct{ kgo.ConsumerBalancerBalance }

func (p planner) Balance(c *kgo.ConsumerBalancer, topics map[string]int32) kgo.IntoSyncAssignment {
	return plan{p.ConsumerBalancerBalance.Balance(c, topics)}
}

type plan struct{ inner kgo.IntoSyncAssignment }

func (p plan) IntoSyncAssignment() []kmsg.SyncGroupRequestGroupAssignment {
	out := p.inner.IntoSyncAssignment()
	for _, a := range out {
		binary.BigEndian.PutUint16(a.MemberAssignment, assignmentVersion)
	}
	return out
}
