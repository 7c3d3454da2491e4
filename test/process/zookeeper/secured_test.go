package zookeeper

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/testnode"
)

const assignment = `{"version":1,"partitions":{"0":[4]}}`

func connect(t *testing.T, n *testnode.Node) *zk.Conn {
	t.Helper()
	conn, _, err := zk.Connect([]string{n.Prop("weir.zookeeper.listener")}, 40*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	testnode.Until(t, time.Minute, "a ZooKeeper session", func() error {
		_, err := conn.Sync("/")
		return err
	})
	return conn
}

func create(conn *zk.Conn, path, data string) error {
	_, err := conn.Create(path, []byte(data), 0, zk.WorldACL(zk.PermAll))
	return err
}

func wantChildren(t *testing.T, conn *zk.Conn, path string, want ...string) {
	t.Helper()
	if _, err := conn.Sync(path); err != nil {
		t.Fatal(err)
	}
	names, _, err := conn.Children(path)
	if slices.Sort(names); err != nil || !slices.Equal(names, want) {
		t.Errorf("ls %s at %s: %v, %v; want %v", path, conn.Server(), names, err, want)
	}
}

// startSecured starts three controllers and broker 4, with SASL and an authorizer. User:ANONYMOUS may use the topics open*.
func startSecured(t *testing.T) *testnode.Cluster {
	members := append(testnode.Nodes(3, testnode.Member{Roles: testnode.ControllerOnly}), testnode.Member{Roles: testnode.BrokerOnly})
	for i := range members {
		members[i].Props = map[string]string{
			"weir.zookeeper.listener": freeAddress(t), "weir.zookeeper.writes.enable": "true", "weir.metrics.listener": freeAddress(t),
		}
	}
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Security: &testnode.Security{Protocol: "SASL_PLAINTEXT"}})
	c.Start(t)
	admin := c.Node(4).Admin(t)
	if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "secret"); err != nil {
		t.Fatal(err)
	}
	open := kadm.NewACLs().Topics("open").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpAll)
	if res, err := admin.CreateACLs(t.Context(), open.Allow("User:ANONYMOUS").AllowHosts("127.0.0.1")); err != nil || res[0].Err != nil {
		t.Fatal(res, err)
	}
	return c
}

func TestSecuredCluster(t *testing.T) {
	t.Parallel()
	c := startSecured(t)
	// The active controller, its followers and a broker: none lends the client its own rights, which are a super user's.
	var topics []string
	for _, n := range c.Nodes {
		conn := connect(t, n)
		topics = append(topics, fmt.Sprint("open", n.ID))
		for _, w := range []struct {
			path, data string
			want       error
		}{
			{fmt.Sprint("/brokers/topics/open", n.ID), assignment, nil},
			{"/brokers/topics/closed", assignment, zk.ErrNoAuth},
			{"/brokers/topics/secret", assignment, zk.ErrNoAuth},
			{"/admin/delete_topics/secret", "", zk.ErrBadArguments},
			{"/admin/delete_topics/closed", "", zk.ErrBadArguments},
			{"/admin/preferred_replica_election", `{"partitions":[{"topic":"open1","partition":0}]}`, zk.ErrNoAuth},
			{"/config/users/u", `{"config":{"producer_byte_rate":"1"}}`, zk.ErrNoAuth},
			{"/config/brokers/4", `{"config":{"log.retention.ms":"1"}}`, zk.ErrNoAuth},
		} {
			if err := create(conn, w.path, w.data); !errors.Is(err, w.want) {
				t.Errorf("create %s at node %d: %v, want %v", w.path, n.ID, err, w.want)
			}
		}
		wantChildren(t, conn, "/brokers/topics", topics...)
		wantChildren(t, conn, "/config/brokers")
		wantMetrics(t, n, "serving 1", "connections 1", "writes_total 1", "refused_writes_total 7")
	}
	writeDuringFailover(t, c)
}

func wantMetrics(t *testing.T, n *testnode.Node, lines ...string) {
	t.Helper()
	res, err := http.Get("http://" + n.Prop("weir.metrics.listener") + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	for _, line := range lines {
		if !strings.Contains(string(text), "\nweir_zookeeper_"+line+"\n") {
			t.Errorf("the metrics of node %d lack weir_zookeeper_%s (%v)", n.ID, line, err)
		}
	}
}

// writeDuringFailover adds partitions one by one while the active controller is killed. Each write is applied once and succeeds.
func writeDuringFailover(t *testing.T, c *testnode.Cluster) {
	const path, count = "/brokers/topics/open1", 20
	leader := c.Node(c.WaitLeader(t, time.Minute, -1).Leader)
	conn := connect(t, c.Node(4))
	started, done := make(chan struct{}), make(chan error, 1)
	partitions := `"0":[4]`
	go func() {
		var failures error
		for i := 1; i < count; i++ {
			if i == 3 {
				close(started)
			}
			partitions += fmt.Sprintf(`,"%d":[4]`, i)
			_, err := conn.Set(path, []byte(`{"version":1,"partitions":{`+partitions+`}}`), -1)
			failures = errors.Join(failures, err)
		}
		done <- failures
	}()
	<-started
	leader.Kill(t)
	if err := <-done; err != nil {
		t.Errorf("writes during the failover: %v", err)
	}
	if data, _, err := conn.Get(path); err != nil || !strings.Contains(string(data), "{"+partitions+"}") {
		t.Errorf("after the failover: %s, %v", data, err)
	}
}
