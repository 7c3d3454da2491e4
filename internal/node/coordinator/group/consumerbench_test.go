package group

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/classic"
)

// benchGroup is a consumer group whose members revoke at once.
type benchGroup struct {
	*sim
	members []*kmsg.ConsumerGroupHeartbeatRequest
}

func (g *benchGroup) send(b *testing.B, q *kmsg.ConsumerGroupHeartbeatRequest) {
	r := g.core.ConsumerHeartbeat(g.now0(), q, classic.Client{}, nil)
	if len(r.Records) > 0 {
		g.state, g.log = g.state.Apply(0, r.Records), append(g.log, r.Records)
	}
	m := r.Answers[0].Response.(*kmsg.ConsumerGroupHeartbeatResponse)
	if m.ErrorCode != 0 {
		b.Fatal(errorName(m.ErrorCode))
	}
	q.MemberEpoch, q.SubscribedTopicNames, q.RebalanceTimeoutMillis = m.MemberEpoch, nil, -1
}

func (g *benchGroup) add(b *testing.B, i int) {
	q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	q.Version, q.Group, q.MemberID, q.RebalanceTimeoutMillis = 1, "g", fmt.Sprint("member-", i), 60_000
	q.SubscribedTopicNames, q.Topics = []string{"t", "u"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	g.members[i] = q
	g.send(b, q)
}

func (g *benchGroup) settle(b *testing.B) {
	for i := range 2 * len(g.members) {
		g.send(b, g.members[i%len(g.members)])
	}
}

func BenchmarkConsumerGroup(b *testing.B) {
	for _, size := range []int{10, 500} {
		g := benchGroup{newSim(), make([]*kmsg.ConsumerGroupHeartbeatRequest, size)}
		g.config.Consumer.MaxSize = size
		g.topic("t", 2*size)
		g.topic("u", 2*size)
		for i := range size {
			g.add(b, i)
		}
		g.settle(b)
		b.Run(fmt.Sprint("heartbeat/", size), func(b *testing.B) {
			for b.Loop() {
				g.send(b, g.members[0])
			}
		})
		b.Run(fmt.Sprint("load/", size), func(b *testing.B) {
			for b.Loop() {
				replay(g.log)
			}
		})
		b.Run(fmt.Sprint("rebalance/", size), func(b *testing.B) {
			for b.Loop() {
				g.log, g.members[0].MemberEpoch = nil, -1
				g.send(b, g.members[0])
				g.add(b, 0)
				g.settle(b)
			}
		})
	}
}
