package cluster

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const votersStopped = "too many voters have stopped"

// startVoters starts three combined nodes, each of which leads a partition of the topic orders.
func startVoters(t *testing.T) (leader, second, third *testnode.Node) {
	t.Helper()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{})})
	c.Start(t)
	leader = c.Node(c.WaitLeader(t, testnode.Patience, -1).Leader)
	if _, err := leader.Admin(t).CreateTopic(t.Context(), 3, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	leader.WaitLeaders(t)
	second = c.Node(leader.ID%3 + 1)
	return leader, second, c.Node(second.ID%3 + 1)
}

func TestLastNodeSeesThatTheClusterHasStopped(t *testing.T) {
	t.Parallel()
	for name, silent := range map[string]bool{"refusing": false, "silent": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			last, second, third := startVoters(t)
			for _, n := range []*testnode.Node{second, third} {
				n.Stop(t)
				if silent { // like the address of a stopped container
					listener, err := net.Listen("tcp", n.Controller)
					if err != nil {
						t.Fatal(err)
					}
					defer listener.Close()
				}
			}
			began := time.Now()
			last.Stop(t)
			testnode.CheckDuration(t, "the last stop", time.Since(began), 3*time.Second)
			log := last.LogText(t)
			waited := strings.Contains(log, "stopping before the quorum has elected")
			if waited || !strings.Contains(log, votersStopped) || !strings.Contains(log, `msg="clean shutdown"`) {
				t.Error(last.LogTail(20))
			}
		})
	}
}

// stopDuringOutage requires a controlled shutdown of n, although the quorum works only once restore is called.
func stopDuringOutage(t *testing.T, n *testnode.Node, restore func()) {
	t.Helper()
	n.Signal(t, syscall.SIGTERM)
	select {
	case <-n.Gone():
		t.Fatalf("the node did not wait:\n%s", n.LogTail(20))
	case <-time.After(2300 * time.Millisecond): // a whole round of probes
	}
	restore()
	<-n.Gone()
	if n.ExitCode() != 0 || strings.Contains(n.LogText(t), "controlled shutdown failed") {
		t.Error(n.LogTail(20))
	}
}

func TestControlledShutdownOutlastsASlowVoter(t *testing.T) {
	leader, slow, stopping := startVoters(t)
	leader.Stop(t)
	if _, err := slow.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "elected"); err != nil {
		t.Fatal(err)
	}
	slow.Pause(t)
	stopDuringOutage(t, stopping, func() { slow.Signal(t, syscall.SIGCONT) })
}

func TestControlledShutdownOutlastsARestartOfTheOnlyController(t *testing.T) {
	members := []testnode.Member{{Roles: testnode.ControllerOnly}, {Roles: testnode.BrokerOnly}}
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members})
	c.Start(t)
	c.Node(1).Stop(t)
	stopDuringOutage(t, c.Node(2), func() { c.Node(1).Start(t) })
}

func TestStopDuringAFailoverKeepsRecordsWithAcksOne(t *testing.T) {
	members := testnode.Nodes(3, testnode.Member{Roles: testnode.ControllerOnly})
	members = append(members, testnode.Nodes(2, testnode.Member{Roles: testnode.BrokerOnly})...)
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members})
	c.Start(t)
	stopping, successor := c.Node(4), c.Node(5)
	created := testnode.Weir(t, "", "topics", "--bootstrap-server", successor.Addr,
		"--create", "--topic", "orders", "--replica-assignment", "4:5")
	if created.Code != 0 {
		t.Fatal(created)
	}
	client := successor.Client(t, acksOne...)
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	last := int64(-1)
	write := func() {
		record, err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).First()
		if err != nil || record.Offset <= last { // the offset of a lost record is used again
			t.Fatalf("offset %d after %d: %v", record.Offset, last, err)
		}
		last = record.Offset
	}
	write()
	leader := c.Node(c.WaitLeader(t, testnode.Patience, -1).Leader)
	leader.Pause(t)
	defer leader.Kill(t)
	stopping.Signal(t, syscall.SIGTERM)
	for stopping.Running() {
		write()
	}
	write()
	if strings.Contains(stopping.LogText(t), "controlled shutdown failed") {
		t.Error(stopping.LogTail(20))
	}
}
