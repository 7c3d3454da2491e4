package cluster

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

// patientSession is the session timeout of the members in TestCoordinatorFaults: no group may stand still for longer.
const patientSession = 10 * time.Second

// ordeal is a cluster whose coordinators are struck while two programs copy a topic in transactions and the members of two
// groups, one of each protocol, read it, commit and give up their seats.
type ordeal struct {
	*testnode.Cluster
	groups *groupLoad
	copies *load.Reader
}

// TestCoordinatorFaults strikes, by turns, the coordinator of a group and that of a transactional id: killed, stopped, cut off,
// paused, and its partition led by another. What is copied must be there exactly once, no committed offset may go back, and
// every member of every group must commit again within its session timeout once there is a coordinator.
func TestCoordinatorFaults(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	began, rounds := time.Now(), testnode.Rounds(2, 20)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	x := startOrdeal(ctx, t)
	type tally struct {
		Rounds   int     `json:"rounds"`
		TakenMS  []int64 `json:"others_coordinate_after_ms"`
		GroupsMS []int64 `json:"groups_resumed_after_ms"`
		CopiesMS []int64 `json:"copying_resumed_after_ms"`
	}
	counts := map[string]*tally{}
	for round := range rounds {
		x.whole(t)
		strike := coordinatorFaults[round/2%len(coordinatorFaults)]
		kind, key, topic := "group", "modern", offsetsTopic
		if round%2 == 1 {
			kind, key, topic = "transaction", "copier-0", "__transaction_state"
		}
		left := x.groups.change(ctx, x.groups.seats[round%len(x.groups.seats)], x.seeds()...)
		n := x.coordinator(t, kind, key, 0)
		struck := time.Now()
		heal := strike.how(t, x, n, topic)
		x.coordinator(t, kind, key, n.ID)
		if strike.passes {
			heal() // what clients have asked the old coordinator it may answer now
		}
		taken := time.Now()
		if err := <-left; err != nil {
			t.Fatal(err)
		}
		x.groups.wait(t)
		groups := time.Since(taken)
		x.awaitCopying(t)
		copying := time.Since(taken)
		if !strike.passes {
			heal()
		}
		testnode.CheckDuration(t, fmt.Sprintf("round %d: all members commit again", round), groups, patientSession)
		t.Logf("round %d: %s, node %d, coordinator of a %s: others coordinate after %v, groups go on %v later, transactions %v", round, strike.name, n.ID, kind, taken.Sub(struck), groups, copying)
		name := strike.name + ", of a " + kind
		if counts[name] == nil {
			counts[name] = &tally{}
		}
		c := counts[name]
		c.Rounds, c.TakenMS = c.Rounds+1, append(c.TakenMS, taken.Sub(struck).Milliseconds())
		c.GroupsMS, c.CopiesMS = append(c.GroupsMS, groups.Milliseconds()), append(c.CopiesMS, copying.Milliseconds())
		if err := x.groups.commits.check(ctx, x.Node(1), x.groups.commits.promised()); err != nil {
			t.Fatal(err)
		}
	}
	x.groups.source.Stop(t)
	x.copies.AwaitAcked(t)
	x.groups.stop()
	figures := map[string]any{"rounds": rounds, "records": x.groups.source.NumAcked(), "commits": x.groups.commits.numRequests(), "by fault": counts}
	t.Log(figures)
	if testnode.Full() {
		testnode.WriteResult(t, "soak-coordinators", time.Since(began), figures)
	}
}

// coordinatorFaults befall a node; heal ends them. Meanwhile others coordinate what it did. Those that pass end as soon as that
// is so, and the node may still take itself for the coordinator; the others last until the clients have gone on.
var coordinatorFaults = []struct {
	name   string
	passes bool
	how    func(t *testing.T, x *ordeal, n *testnode.Node, topic string) (heal func())
}{
	{"kill -9", false, func(t *testing.T, _ *ordeal, n *testnode.Node, _ string) func() {
		n.Kill(t)
		return func() { n.Start(t) }
	}},
	{"cut off", true, func(t *testing.T, x *ordeal, n *testnode.Node, _ string) func() {
		for _, other := range x.Nodes {
			if other != n {
				x.Wires.Cut(n.ID, other.ID)
			}
		}
		x.Wires.Cut(n.ID, testnode.Clients)
		return x.Wires.HealAll
	}},
	{"SIGSTOP", true, func(t *testing.T, _ *ordeal, n *testnode.Node, _ string) func() {
		n.Pause(t)
		return func() { n.Signal(t, syscall.SIGCONT) }
	}},
	{"SIGTERM", false, func(t *testing.T, _ *ordeal, n *testnode.Node, _ string) func() {
		n.Stop(t)
		return func() { n.Start(t) }
	}},
	{"another leads", true, func(t *testing.T, x *ordeal, n *testnode.Node, topic string) func() {
		x.moveFrom(t, n, topic)
		return func() {}
	}},
}

// moveFrom makes another node the preferred leader of all partitions of a topic that a node leads, and has it elected.
func (x *ordeal) moveFrom(t *testing.T, n *testnode.Node, topic string) {
	t.Helper()
	adm := kadm.NewClient(x.Client(t, prompt...))
	topics, err := adm.ListTopics(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	var order kadm.AlterPartitionAssignmentsReq
	elect := kadm.TopicsSet{}
	for _, p := range topics[topic].Partitions {
		if p.Leader == n.ID {
			next := n.ID%3 + 1
			order.Assign(topic, p.Partition, []int32{next, next%3 + 1, n.ID})
			elect.Add(topic, p.Partition)
		}
	}
	res, err := adm.AlterPartitionAssignments(t.Context(), order)
	if err := errors.Join(err, res.Error()); err != nil {
		t.Fatal(err)
	}
	testnode.Until(t, testnode.Patience, "another leads "+topic, func() error {
		res, err := adm.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, elect)
		if err != nil {
			return err
		}
		topics, err := adm.ListTopics(t.Context(), topic)
		if err != nil {
			return err
		}
		for p := range elect[topic] {
			if led := topics[topic].Partitions[p].Leader; led == n.ID {
				return fmt.Errorf("%s-%d: node %d leads: %w", topic, p, led, res[topic][p].Err)
			}
		}
		return nil
	})
}

// whole waits until every replica is in sync.
func (x *ordeal) whole(t *testing.T) {
	t.Helper()
	client := x.Client(t, prompt...)
	defer client.Close()
	testnode.Until(t, 2*testnode.Patience, "all replicas are in sync", func() error {
		topics, err := kadm.NewClient(client).ListTopicsWithInternal(t.Context())
		if err != nil {
			return err
		}
		for name, topic := range topics {
			for _, p := range topic.Partitions {
				if len(p.ISR) < 3 {
					return fmt.Errorf("%s-%d: %v are in sync", name, p.Partition, p.ISR)
				}
			}
		}
		return nil
	})
}

func (x *ordeal) seeds() []string {
	var all []string
	for _, n := range x.Nodes {
		all = append(all, n.Addr)
	}
	return all
}

// coordinator waits for the coordinator of a group or transaction, another one than not.
func (x *ordeal) coordinator(t *testing.T, kind, key string, not int32) *testnode.Node {
	t.Helper()
	client := x.Client(t, prompt...)
	defer client.Close()
	adm, found := kadm.NewClient(client), kadm.FindCoordinatorResponse{}
	testnode.Until(t, 2*testnode.Patience, "a coordinator of "+key, func() error {
		if kind == "group" {
			found = adm.FindGroupCoordinators(t.Context(), key)[key]
		} else {
			found = adm.FindTxnCoordinators(t.Context(), key)[key]
		}
		if found.Err == nil && found.NodeID == not {
			return fmt.Errorf("node %d still is", not)
		}
		return found.Err
	})
	return x.Node(found.NodeID)
}

func startOrdeal(ctx context.Context, t *testing.T) *ordeal {
	t.Helper()
	x := &ordeal{Cluster: testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}), Wired: true,
		Props: map[string]string{
			"offsets.topic.num.partitions": "3", "offsets.topic.replication.factor": "3",
			"transaction.state.log.num.partitions": "3", "transaction.state.log.replication.factor": "3", "transaction.state.log.min.isr": "2",
			"min.insync.replicas": "2", "auto.leader.rebalance.enable": "false",
			// What is silent is given up after this time.
			"broker.session.timeout.ms": "2000", "broker.heartbeat.interval.ms": "300",
			"group.consumer.session.timeout.ms": fmt.Sprint(patientSession.Milliseconds()), "group.consumer.min.session.timeout.ms": "5000",
			"group.consumer.heartbeat.interval.ms": "300", "group.consumer.min.heartbeat.interval.ms": "300",
		},
	})}
	x.Start(t)
	for _, topic := range []string{workTopic, "copy"} {
		if _, err := x.Node(1).Admin(t).CreateTopic(ctx, workPartitions, 3, nil, topic); err != nil {
			t.Fatal(err)
		}
	}
	l := &groupLoad{commits: newCommits(), source: load.Start(t, load.Config{
		Topic: workTopic, Partitions: workPartitions, Client: x.Client(t, prompt...).Opts(), Writers: []load.Writer{{Sync: true}},
		Batch: 2, Interval: 20 * time.Millisecond, Patience: 3 * testnode.Patience,
	})}
	x.copies = l.source.Follow(load.View{Copy: "copy"})
	for i := range 2 {
		go func() {
			if err := x.copy(ctx, fmt.Sprint("copier-", i)); ctx.Err() == nil {
				t.Errorf("copier %d has ended: %v", i, err)
			}
		}()
	}
	for _, name := range []string{"modern", "eager"} {
		for range 3 {
			l.seats = append(l.seats, &seat{group: name, topic: workTopic, balancer: kgo.RangeBalancer, modern: name == "modern", session: patientSession})
		}
		l.add(name)
	}
	for _, s := range l.seats {
		if err := s.sit(ctx, l.commits, x.seeds()...); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(l.stop)
	x.groups = l
	l.wait(t)
	x.awaitCopying(t)
	return x
}

// copy is a program that copies until ctx ends. As programs do, it begins anew with its transactional id when it could not find
// out how a transaction has ended; an answer that it cannot go on from ends it.
func (x *ordeal) copy(ctx context.Context, id string) error {
	for {
		s, err := newCopier(x.Cluster, id, workTopic, "copy")
		if err != nil {
			return err
		}
		err = transform(ctx, s)
		s.Close()
		if told := (*kerr.Error)(nil); ctx.Err() != nil || errors.As(err, &told) {
			return err
		}
	}
}

// awaitCopying waits until more has been copied.
func (x *ordeal) awaitCopying(t *testing.T) {
	t.Helper()
	before := x.copies.Report().Deliveries
	testnode.Until(t, 2*testnode.Patience, "transactions", func() error {
		if x.copies.Report().Deliveries == before {
			return fmt.Errorf("%d records are copied, as before", before)
		}
		return nil
	})
}
