package broker_test

import (
	"errors"
	"io"
	"log"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	saslplain "github.com/twmb/franz-go/pkg/sasl/plain"

	"weir/internal/node/broker"
)

const zooKeeperProperties = nodeProperties + "weir.zookeeper.listener=127.0.0.1:0\n"

type zooKeeperNode struct {
	*zk.Conn
	t      *testing.T
	broker *broker.Broker
	logs   *logBuffer
}

func startZooKeeperNode(t *testing.T, properties string) *zooKeeperNode {
	t.Helper()
	logs := new(logBuffer)
	b, err := startNode(t, properties, formatted(t, properties), logs)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stopNode(t, b) })
	conn, events, err := zk.Connect([]string{b.ZooKeeperAddress().String()}, 30*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	for timeout := time.After(30 * time.Second); conn.State() != zk.StateHasSession; {
		select {
		case <-events:
		case <-timeout:
			t.Fatalf("no ZooKeeper session:\n%s", logs)
		}
	}
	return &zooKeeperNode{conn, t, b, logs}
}

func (n *zooKeeperNode) admin() *kadm.Client {
	c := newClient(n.t, n.broker)
	n.t.Cleanup(c.Close)
	return kadm.NewClient(c)
}

func (n *zooKeeperNode) create(path, data string, want error) {
	n.t.Helper()
	if _, err := n.Create(path, []byte(data), 0, zk.WorldACL(zk.PermAll)); !errors.Is(err, want) {
		n.t.Fatalf("create %s: %v, want %v\n%s", path, err, want, n.logs)
	}
}

func (n *zooKeeperNode) set(path, data string, want error) {
	n.t.Helper()
	if _, err := n.Set(path, []byte(data), -1); !errors.Is(err, want) {
		n.t.Fatalf("set %s: %v, want %v\n%s", path, err, want, n.logs)
	}
}

func (n *zooKeeperNode) wantData(path, want string) {
	n.t.Helper()
	if data, _, err := n.Get(path); err != nil || !strings.Contains(string(data), want) {
		n.t.Fatalf("get %s: %s, %v; want %s", path, data, err, want)
	}
}

func (n *zooKeeperNode) wantChildren(path string, want ...string) {
	n.t.Helper()
	if _, err := n.Sync(path); err != nil {
		n.t.Fatal(err)
	}
	if names, _, err := n.Children(path); err != nil || !slices.Equal(names, want) {
		n.t.Fatalf("ls %s: %v, %v; want %v", path, names, err, want)
	}
}

func (n *zooKeeperNode) wantLog(text string) {
	n.t.Helper()
	if !strings.Contains(n.logs.String(), text) {
		n.t.Fatalf("the log lacks %q:\n%s", text, n.logs)
	}
}

const onePartition = `{"version":1,"partitions":{"0":[1]}}`

func TestZooKeeperWrites(t *testing.T) {
	n := startZooKeeperNode(t, zooKeeperProperties+"weir.zookeeper.chroot=/k\n")
	n.wantChildren("/k/brokers/ids", "1")
	n.wantData("/k/cluster/id", n.broker.ClusterID())
	n.wantData("/k/controller", `"brokerid":1`)
	_, _, events, err := n.ChildrenW("/k/brokers/topics")
	if err != nil {
		t.Fatal(err)
	}

	n.set("/k/config/topics/t", `{"version":1,"config":{}}`, zk.ErrNoNode)
	n.create("/k/config/topics/t", `{"version":1,"config":{"retention.ms":"7777777"}}`, nil)
	n.create("/k/brokers/topics/t", onePartition, nil)
	if len(events) != 1 {
		t.Error("the watch did not fire before the write returned")
	}
	n.wantData("/k/config/topics/t", `{"retention.ms":"7777777"}`)
	n.set("/k/brokers/topics/t", `{"version":1,"partitions":{"1":[1],"0":[1]}}`, nil)
	n.wantData("/k/brokers/topics/t/partitions/1/state", `"leader":1`)
	n.set("/k/config/topics/t", `{"version":1,"config":{"cleanup.policy":"compact"}}`, nil)
	n.wantData("/k/config/topics/t", `"config":{"cleanup.policy":"compact"}}`)
	n.create("/k/config/users/u/clients/c", `{"version":1,"config":{"producer_byte_rate":"1024"}}`, nil)
	n.wantData("/k/config/users/u/clients/c", `{"producer_byte_rate":"1024"}`)
	n.create("/k/config/brokers/1", `{"version":1,"config":{"leader.replication.throttled.rate":"5"}}`, nil)
	n.wantChildren("/k/config/brokers", "<default>", "1")
	n.create("/k/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1]}]}`, nil)
	n.create("/k/admin/preferred_replica_election", `{"version":1,"partitions":[{"topic":"t","partition":0}]}`, nil)

	n.set("/k/config/topics/t", `{"version":1,"config":{"no.such":"1"}}`, zk.ErrBadArguments)
	n.wantLog("Unknown topic config name: no.such")
	n.create("/k/consumers/g", "", zk.ErrNoAuth)
	n.wantLog("--bootstrap-server")
	if err := n.Delete("/k/brokers/topics/t", -1); !errors.Is(err, zk.ErrNoAuth) {
		t.Errorf("deleting a topic's znode: %v", err)
	}
	n.create("/k/admin/delete_topics/t", "", nil)
	n.wantChildren("/k/brokers/topics")
}

func TestZooKeeperControllerStoresChroot(t *testing.T) {
	n := startZooKeeperNode(t, `
process.roles=controller
node.id=1
listeners=CONTROLLER://127.0.0.1:0
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:9093
log.dirs=/data/a
weir.zookeeper.listener=127.0.0.1:0
`)
	n.wantData("/controllers/1", `"endpoints":["CONTROLLER://127.0.0.1:9093"],"listener_security_protocol_map":{"CONTROLLER":"PLAINTEXT"}`)
	n.create("/a/b", "", nil)
	n.wantChildren("/", "a")
	n.wantData("/a/b/cluster/id", n.broker.ClusterID())
	n.wantChildren("/a/b/brokers/ids")
	n.create("/a/b", "", zk.ErrNodeExists)
	n.create("/other", "", zk.ErrNoAuth)
	n.wantLog("under /a/b")
}

func TestZooKeeperFollowsACLs(t *testing.T) {
	n := startZooKeeperNode(t, zooKeeperProperties+`
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow.everyone.if.no.acl.found=true
`)
	admin := n.admin()
	n.create("/brokers/topics/secret", onePartition, nil)
	n.create("/brokers/topics/kept", onePartition, nil)
	for _, b := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics("secret", "secret2").Operations(kadm.OpCreate),
		kadm.NewACLs().Topics("kept").Operations(kadm.OpDescribe),
		kadm.NewACLs().Clusters().Operations(kadm.OpDescribe),
	} {
		res, err := admin.CreateACLs(t.Context(), b.ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ANONYMOUS").AllowHosts("127.0.0.1"))
		if err != nil || res[0].Err != nil {
			t.Fatal(res, err)
		}
	}
	n.wantChildren("/brokers/topics", "kept")
	n.wantChildren("/config/topics")
	if _, _, err := n.Get("/brokers/topics/secret/partitions/0/state"); !errors.Is(err, zk.ErrNoNode) {
		t.Errorf("reading a hidden topic: %v", err)
	}
	n.create("/admin/delete_topics/secret", "", zk.ErrBadArguments)
	n.create("/admin/delete_topics/kept", "", zk.ErrNoAuth)
	n.create("/config/topics/kept", `{"version":1,"config":{"retention.ms":"1"}}`, zk.ErrNoAuth)
	n.set("/brokers/topics/kept", `{"version":1,"partitions":{"0":[1],"1":[1]}}`, zk.ErrNoAuth)
	n.wantLog("principal=User:ANONYMOUS host=127.0.0.1 operation=DELETE")

	_, _, events, err := n.ChildrenW("/brokers/topics")
	if err != nil {
		t.Fatal(err)
	}
	n.create("/brokers/topics/secret2", onePartition, nil)
	if len(events) != 0 {
		t.Error("a hidden topic fired the watch")
	}
	n.create("/brokers/topics/open", onePartition, nil)
	if len(events) != 1 {
		t.Error("a visible topic did not fire the watch")
	}
}

func TestZooKeeperReadOnly(t *testing.T) {
	const sasl = `
listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_a="b";
`
	for name, c := range map[string]struct {
		settings string
		want     error
	}{
		"authenticated listener": {sasl, zk.ErrNoAuth},
		"enabled":                {sasl + "weir.zookeeper.writes.enable=true\n", nil},
		"disabled":               {"weir.zookeeper.writes.enable=false\n", zk.ErrNoAuth},
	} {
		t.Run(name, func(t *testing.T) {
			n := startZooKeeperNode(t, zooKeeperProperties+c.settings)
			n.wantChildren("/brokers/ids", "1")
			n.create("/brokers/topics/t", onePartition, c.want)
			if c.want != nil {
				n.wantLog("weir.zookeeper.writes.enable")
			}
		})
	}
}

func TestZooKeeperHidesNamesIfEveryListenerIsSecured(t *testing.T) {
	const sasl = `
listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,OPEN:PLAINTEXT
inter.broker.listener.name=PLAINTEXT
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
  username="a" password="b" user_a="b";
`
	for more, isShown := range map[string]bool{
		"":                                   false,
		"weir.zookeeper.writes.enable=false": false,
		"weir.zookeeper.writes.enable=true":  true,
		"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0,OPEN://127.0.0.1:0": true,
	} {
		t.Run(more, func(t *testing.T) {
			n := startZooKeeperNode(t, zooKeeperProperties+sasl+more)
			c := newClient(t, n.broker, kgo.SASL(saslplain.Auth{User: "a", Pass: "b"}.AsMechanism()))
			defer c.Close()
			admin := kadm.NewClient(c)
			_, topicErr := admin.CreateTopic(t.Context(), 1, 1, nil, "secret")
			_, quotaErr := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
				Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("secret")}},
				Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1024}},
			}})
			if err := errors.Join(topicErr, quotaErr); err != nil {
				t.Fatal(err)
			}
			n.wantChildren("/brokers/ids", "1")
			for _, dir := range []string{"/brokers/topics", "/config/topics", "/config/clients"} {
				names, _, listErr := n.Children(dir)
				exists, _, err := n.Exists(dir + "/secret")
				if err != nil || exists != isShown || slices.Contains(names, "secret") != isShown {
					t.Errorf("%s: %v, %v; %t, %v", dir, names, listErr, exists, err)
				}
			}
			n.wantChildren("/controllers", "1")
		})
	}
}
