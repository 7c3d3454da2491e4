package agreement

import (
	"context"
	"crypto/rand"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/admin/rebalance"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/internal/ops/tool/kafka/cluster"
	movetool "weir/internal/ops/tool/move"
	rebalancetool "weir/internal/ops/tool/rebalance"
	"weir/internal/ops/tool/topic"
	"weir/test/harness/testnode"
	"weir/weirtest"
)

// listBrokerRows returns the rows of the changes to brokers and replicas.
func listBrokerRows() []row {
	two := []weirtest.Option{weirtest.Nodes(2)}
	first := client.Partition{Topic: "t"}
	return []row{{
		path: "/topics/move", name: "in place", cluster: two, prepare: placeT(1),
		form: []string{"name", "t", "to", "1"}, command: moveT(1),
		want: proceeds, says: []string{"nothing to move", "t is on broker 1 already"},
	}, {
		path: "/topics/move", name: "faster than asked", cluster: two,
		prepare: func(s *scene) {
			placeT(1)(s)
			s.Write("t", 0, 1)
			s.setRates("900000000")
		},
		form: []string{"name", "t", "to", "2"}, command: moveT(2),
		want: asks, says: []string{"faster than 50 MB/s"},
	}, {
		path: "/topics/move", name: "no such broker", prepare: placeT(1),
		form: []string{"name", "t", "to", "9"}, command: moveT(9),
		want: refuses, says: []string{"there is no broker 9"},
	}, {
		path: "/topics/leader", name: "no replica", cluster: two, prepare: placeT(1),
		form:    []string{"name", "t", "partition", "0", "leader", "2"},
		command: func(ctx context.Context, s *short.Session) error { return movetool.Lead(ctx, s, first, 2) },
		want:    refuses, says: []string{"broker 2 has no replica of t-0"},
	}, {
		path: "/topics/replication", name: "more", cluster: two, prepare: placeT(1),
		form: []string{"name", "t", "replicas", "2"}, command: setFactor(2), want: proceeds,
	}, {
		path: "/topics/replication", name: "fewer", cluster: two, prepare: placeT(1, 2),
		form: []string{"name", "t", "replicas", "1"}, command: setFactor(1),
		want: asks, says: []string{"replicas will be deleted"},
	}, {
		path: "/topics/replication", name: "above the brokers", prepare: placeT(1),
		form: []string{"name", "t", "replicas", "2"}, command: setFactor(2),
		want: refuses, says: []string{"t-0 cannot change"},
	}, {
		path: "/brokers/rebalance", name: "balanced", prepare: placeT(1),
		command: runBalancing(rebalancetool.Options{Execute: true}),
		want:    proceeds, says: []string{"nothing to move"}, omits: []string{"check your input"},
	}, {
		path: "/brokers/decommission", name: "faster than asked", cluster: two,
		prepare: func(s *scene) {
			placeT(2)(s)
			s.Write("t", 0, 1)
			s.setRates("900000000")
		},
		form: []string{"broker", "2"}, command: runBalancing(rebalancetool.Options{Execute: true}, 2),
		want: asks, says: []string{"faster than 50 MB/s"},
	}, {
		path: "/brokers/decommission", name: "the only broker", prepare: placeT(1),
		form: []string{"broker", "1"}, command: runBalancing(rebalancetool.Options{Execute: true}, 1),
		want: refuses, says: []string{"1 partition cannot move"},
	}, {
		path: "/brokers/cancel", name: "a decommission", cluster: two, prepare: decommissionSlowly,
		command: runBalancing(rebalancetool.Options{Cancel: true}), want: proceeds,
	}, {
		path: "/brokers/cancel-move", name: "of a decommission", cluster: two, prepare: decommissionSlowly,
		form: []string{"all", "1"},
		command: func(ctx context.Context, s *short.Session) error {
			return movetool.Cancel(ctx, s, movetool.Selection{})
		},
		want: asks, says: []string{"t-0 belongs to weir decommission"},
	}, {
		path: "/brokers/throttle", name: "of someone else", cluster: two,
		prepare: func(s *scene) {
			s.setRates("1000")
			decommissionSlowly(s)
		},
		form:    []string{"throttle", "1MB/s"},
		command: func(ctx context.Context, s *short.Session) error { return movetool.Throttle(ctx, s, 1_000_000) },
		want:    asks, says: []string{"replaced until the moves end"},
	}, {
		path: "/brokers/drain", name: "no such broker", form: []string{"id", "9"},
		command: func(ctx context.Context, s *short.Session) error { return cluster.Drain(ctx, s, 9) },
		want:    refuses, says: []string{"no broker 9"},
	}, {
		path: "/brokers/drain", name: "one copy fewer", cluster: []weirtest.Option{weirtest.Nodes(3)},
		prepare: placeT(1, 2, 3), form: []string{"id", "3"},
		command: func(ctx context.Context, s *short.Session) error { return cluster.Drain(ctx, s, 3) },
		want:    asks, says: []string{"one failure fewer"},
	}, {
		path: "/brokers/return", name: "not drained", form: []string{"id", "1"},
		command: func(ctx context.Context, s *short.Session) error { return cluster.Undrain(ctx, s, 1) },
		want:    proceeds, says: []string{"broker 1 is not drained"},
	}}
}

// placeT creates topic t with one partition.
func placeT(replicas ...int32) func(*scene) {
	return func(s *scene) {
		t := kmsg.CreateTopicsRequestTopic{Topic: "t", NumPartitions: -1, ReplicationFactor: -1}
		t.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
		err := admin.CreateTopic(s.t.Context(), s.Client, t, false)
		s.Check(err)
		s.awaitEachBroker("topic t", func(broker int32) error {
			req := client.MetadataRequest("t")
			_, err := client.SendWhole[kmsg.Response](s.t.Context(), s.Client, "listTopics", broker, req)
			return err
		})
	}
}

func (s *scene) awaitEachBroker(what string, check func(broker int32) error) {
	for i := range s.nodes.Addrs() {
		testnode.Until(s.t, testnode.Patience, what, func() error { return check(int32(i + 1)) })
	}
}

// setRates throttles all moves of the cluster, as another tool would.
func (s *scene) setRates(rate string) {
	leader, follower := balance.LeaderSide.RateKey(), balance.FollowerSide.RateKey()
	defaults := client.Resource{Type: kmsg.ConfigResourceTypeBroker}
	s.Check(s.Alter(s.t.Context(), defaults, client.Set(leader, rate), client.Set(follower, rate)))
	s.awaitEachBroker("the rates", func(broker int32) error {
		req := client.ConfigsRequest(nil, defaults)
		res, err := client.SendWhole[*kmsg.DescribeConfigsResponse](s.t.Context(), s.Client, "", broker, req)
		if err == nil && client.ValuesOf(res.Resources[0])[leader] != rate {
			return errors.New("it has not arrived")
		}
		return err
	})
}

// decommissionSlowly starts to empty broker 2 of more than the first fetches that a throttle lets pass.
func decommissionSlowly(s *scene) {
	placeT(2)(s)
	for range 12 {
		record := &kgo.Record{Topic: "t", Value: make([]byte, 600_000)}
		rand.Read(record.Value)
		s.Check(s.ProduceSync(s.t.Context(), record).FirstErr())
	}
	preview := s.console.Post("/brokers/decommission", "broker", "2", "throttle", "1kB/s")
	s.console.Expect(s.console.Confirm(preview, "2"), "has started")
	s.console.Await("/brokers/moves", "Joining: broker 1")
}

func moveT(to int32) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error {
		return movetool.Start(ctx, s, move.Request{Topic: "t", To: []int32{to}, Rate: balance.DefaultRate}, false)
	}
}

func setFactor(factor int) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error { return topic.SetReplicas(ctx, s, "t", factor) }
}

func runBalancing(o rebalancetool.Options, leaving ...int32) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error {
		o.Options = rebalance.Options{
			Options: client.Options{Bootstrap: s.Client.Seeds()[0]},
			Leaving: leaving, Rate: balance.DefaultRate, Tolerance: balance.DefaultTolerance, IgnoreTraffic: true,
		}
		return rebalancetool.Run(ctx, s.Env, o)
	}
}
