package cluster

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const votersStopped = "too many voters have stopped"

var (
	controllerOnly = testnode.Member{Roles: testnode.ControllerOnly}
	brokerOnly     = testnode.Member{Roles: testnode.BrokerOnly}
)

// startWithOrders starts a cluster whose topic orders has the given replicas.
func startWithOrders(t *testing.T, assignment string, members ...[]testnode.Member) *testnode.Cluster {
	t.Helper()
	all := slices.Concat(members...)
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: all})
	c.Start(t)
	broker := c.Node(int32(len(all)))
	created := testnode.Weir(t, "", "topics", "--bootstrap-server", broker.Addr,
		"--create", "--topic", "orders", "--replica-assignment", assignment)
	if created.Code != 0 {
		t.Fatal(created)
	}
	broker.WaitLeaders(t)
	return c
}

func TestLastNodeSeesThatTheClusterHasStopped(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	for name, shape := range map[string]struct {
		members    []testnode.Member
		assignment string
	}{
		"one voter":             {[]testnode.Member{{}, brokerOnly}, "2:1"},
		"two voters":            {testnode.Nodes(2, testnode.Member{}), "2:1"},
		"three voters":          {testnode.Nodes(3, testnode.Member{}), "3:2:1"},
		"dedicated controllers": {append(testnode.Nodes(3, controllerOnly), brokerOnly, brokerOnly), "4:5,5:4"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startWithOrders(t, shape.assignment, shape.members)
			var last *testnode.Node
			for i := range shape.members {
				last = c.Node(int32(i + 1))
				began := time.Now()
				last.Stop(t)
				testnode.CheckDuration(t, "a stop", time.Since(began), 3*time.Second)
			}
			log := last.LogText(t)
			waited := strings.Contains(log, "stopping before the quorum has elected")
			if waited || !strings.Contains(log, votersStopped) || !strings.Contains(log, `msg="clean shutdown"`) {
				t.Error(last.LogTail(20))
			}
		})
	}
}

func TestSlowVoterDoesNotCountAsStopped(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	c := startWithOrders(t, "3:2:1", testnode.Nodes(3, testnode.Member{}))
	c.Node(1).Stop(t)
	c.Node(2).Pause(t)
	defer c.Node(2).Kill(t)
	c.Node(3).Stop(t)
	if strings.Contains(c.Node(3).LogText(t), votersStopped) {
		t.Error(c.Node(3).LogTail(20))
	}
}

// orderWriter writes to orders, and notes whether a record was lost.
type orderWriter struct {
	client *kgo.Client
	next   int64
	lost   bool
}

func (w *orderWriter) write(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	record, err := w.client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).First()
	if err != nil {
		t.Fatal(err)
	}
	w.lost = w.lost || record.Offset < w.next // the offset of a lost record is used again
	w.next = record.Offset + 1
}

func TestBusyBrokerWaitsForItsOnlyController(t *testing.T) {
	testnode.NeedsIdleMachine(t, "the broker may really be idle for a second")
	c := startWithOrders(t, "2:3", []testnode.Member{controllerOnly, brokerOnly, brokerOnly})
	stopping := c.Node(2)
	client := c.Node(3).Client(t)
	writer := orderWriter{client: client}
	writer.write(t)
	c.Node(1).Stop(t)
	stopping.Signal(t, syscall.SIGTERM)
	written := make(chan error, 1)
	for stopping.Running() {
		client.Produce(t.Context(), &kgo.Record{Topic: "orders"}, func(_ *kgo.Record, err error) { written <- err })
		select {
		case err := <-written:
			if err != nil {
				t.Fatal(err)
			}
		case <-stopping.Gone():
		}
	}
	if strings.Contains(stopping.LogText(t), votersStopped) {
		t.Error(stopping.LogTail(20))
	}
}

func TestStopDuringAFailoverKeepsRecordsWithAcksOne(t *testing.T) {
	testnode.NeedsIdleMachine(t, "the election may outlast the broker's wait for a leader")
	c := startWithOrders(t, "4:5", testnode.Nodes(3, controllerOnly), testnode.Nodes(2, brokerOnly))
	stopping := c.Node(4)
	writer := orderWriter{client: c.Node(5).Client(t, acksOne...)}
	writer.write(t)
	leader := c.Node(c.WaitLeader(t, testnode.Patience, -1).Leader)
	leader.Pause(t)
	defer leader.Kill(t)
	stopping.Signal(t, syscall.SIGTERM)
	for stopping.Running() {
		writer.write(t)
	}
	writer.write(t)
	log := stopping.LogText(t)
	if strings.Contains(log, votersStopped) || writer.lost {
		t.Errorf("records lost: %t\n%s", writer.lost, stopping.LogTail(20))
	}
}
