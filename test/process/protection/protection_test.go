package protection

import (
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/topics"
	"weir/test/harness/testnode"
)

const lift = "weir topic unprotect"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func checkOutput(out testnode.Output, code int, text string) error {
	if out.Code != code || !strings.Contains(out.Stdout+out.Stderr, text) {
		return fmt.Errorf("want exit code %d and %q, got %+v", code, text, out)
	}
	return nil
}

func runWeir(t *testing.T, n *testnode.Node, line string) testnode.Output {
	t.Helper()
	return testnode.Weir(t, "", append(strings.Fields(line), "-b", n.Addr)...)
}

func expect(t *testing.T, n *testnode.Node, line string, code int, text string) {
	t.Helper()
	must(t, checkOutput(runWeir(t, n, line), code, text))
}

// await repeats a command that changes nothing.
func await(t *testing.T, n *testnode.Node, line string, code int, text string) {
	t.Helper()
	testnode.Until(t, testnode.Patience, line, func() error {
		return checkOutput(runWeir(t, n, line).IgnoreHostDisk(), code, text)
	})
}

// createOrders creates the protected topic "orders" with one record.
func createOrders(t *testing.T, n *testnode.Node, flags string) {
	t.Helper()
	expect(t, n, "topic create orders "+flags, 0, "")
	producer := n.Client(t, kgo.DefaultProduceTopic("orders"))
	must(t, producer.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr())
	expect(t, n, "topic protect orders --yes", 0, "Protected topic orders")
}

func startNode(t *testing.T, props map[string]string) *testnode.Node {
	n := testnode.New(t, testnode.Options{Props: props})
	n.Start(t)
	return n
}

// aroundFailover calls check before and after it kills the active controller, and returns a node that still runs.
func aroundFailover(t *testing.T, check func(*testnode.Node)) *testnode.Node {
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{})})
	c.Start(t)
	createOrders(t, c.Node(1), "-r 3")
	for _, n := range c.Nodes {
		awaitProtection(t, n)
	}
	check(c.Node(1))
	old := c.WaitLeader(t, testnode.Patience, -1).Leader
	c.Node(old).Kill(t)
	n := c.Node(c.WaitLeader(t, testnode.Patience, old).Leader)
	admin := n.Admin(t)
	testnode.Until(t, testnode.Patience, "the fencing", func() error {
		brokers, err := admin.ListBrokers(t.Context())
		if err == nil && len(brokers) != 2 {
			return fmt.Errorf("got %v", brokers)
		}
		return err
	})
	await(t, n, "topic describe orders", 0, lift)
	check(n)
	return n
}

func awaitProtection(t *testing.T, n *testnode.Node) {
	broker := n.Client(t).SeedBrokers()[0]
	req := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: []string{"weir.protections"}},
	}}
	testnode.Until(t, testnode.Patience, "the protection", func() error {
		res, err := req.RequestWith(t.Context(), broker)
		if err == nil && len(res.Resources[0].Configs) != 2 {
			return fmt.Errorf("got %+v", res)
		}
		return err
	})
}

func TestCommandsAndConsoleAreRefused(t *testing.T) {
	t.Parallel()
	n := aroundFailover(t, func(n *testnode.Node) {
		expect(t, n, "topic delete orders --yes", 1, lift+" orders")
		expect(t, n, "topic empty orders --yes", 1, lift)
		expect(t, n, "topic set orders retention.ms=1h --yes", 1, lift)
		expect(t, n, "cluster set log.retention.ms=1h --yes", 1, lift)
		expect(t, n, "topic protections", 0, "orders")
		// The commands above check first, so these reach the brokers' own refusals.
		deleted, err := n.Admin(t).DeleteTopics(t.Context(), "orders")
		must(t, err)
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, 1, -1)
		trimmed, err := n.Admin(t).DeleteRecords(t.Context(), offsets)
		must(t, err)
		for _, err := range []error{deleted.Error(), trimmed.Error()} {
			if !errors.Is(err, kerr.PolicyViolation) {
				t.Errorf("got %v, want a refusal", err)
			}
		}
		direct := "configs --alter --topic orders --add-config retention.ms=1 --bootstrap-controller " + n.Controller
		must(t, checkOutput(testnode.Weir(t, "", strings.Fields(direct)...), 1, lift))

		console := pagetest.New(t, n.Addr, topics.Register)
		console.Await("/topics/topic?name=orders&refresh=1", "Topic orders is protected")
		console.Expect(console.Post("/topics/delete", "name", "orders"), lift)
		console.Expect(console.Post("/topics/empty?name=orders"), lift)
		console.Expect(console.Post("/topics/configure", "name", "orders", "key", "retention.ms", "value", "1h"), lift)
	})
	expect(t, n, "topic protect ordres", 1, "ordres")
	expect(t, n, "topic protect --prefix ord*", 1, "patterns are not supported")
	expect(t, n, "topic unprotect orders", 0, "Removed")
	expect(t, n, "topic delete orders --yes", 0, "Deleted")
}

// readState returns what a tool such as Terraform compares with its plan.
func readState(t *testing.T, admin *kadm.Client) map[string]string {
	topic, err := admin.DescribeTopicConfigs(t.Context(), "orders")
	must(t, err)
	cluster, err := admin.DescribeBrokerConfigs(t.Context())
	must(t, err)
	state := map[string]string{}
	for _, resource := range append(topic, cluster...) {
		must(t, resource.Err)
		for _, c := range resource.Configs {
			state[resource.Name+"/"+c.Key] = c.MaybeValue() + " " + c.Source.String()
		}
	}
	return state
}

func TestDeclarativeToolSeesNoDrift(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	admin := n.Admin(t)
	apply := func(settings ...kadm.AlterConfig) error {
		defaults := []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("1")}}
		cluster, err := admin.AlterBrokerConfigsState(t.Context(), defaults)
		must(t, err)
		topic, err := admin.AlterTopicConfigsState(t.Context(), settings, "orders")
		must(t, err)
		return errors.Join(cluster[0].Err, topic[0].Err)
	}
	forever := kadm.AlterConfig{Name: "retention.ms", Value: new("-1")}
	expect(t, n, "topic create orders", 0, "")
	must(t, apply(forever))
	planned := readState(t, admin)
	expect(t, n, "topic protect orders --prefix ord", 0, "")
	for range 2 {
		if state := readState(t, admin); !maps.Equal(state, planned) {
			t.Errorf("got %v, want %v", state, planned)
		}
		must(t, apply(forever))
	}
	if err := apply(); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("dropping the retention: %v", err)
	}
	expect(t, n, "topic delete orders --yes", 1, lift+" orders")
	expect(t, n, "topic unprotect orders --yes", 0, "is exempt")
	for _, line := range []string{"set weir.protection.prefix.ord=true", "delete weir.protection.topic.orders"} {
		testnode.Until(t, testnode.Patience, "the admin log", func() error {
			return checkOutput(testnode.Output{Stdout: n.LogText(t)}, 0, line)
		})
	}
}

func TestDefaultInABrokersFileCounts(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{
		{Roles: testnode.ControllerOnly},
		{Roles: testnode.BrokerOnly, Props: map[string]string{"log.retention.hours": "720"}},
	}})
	c.Start(t)
	createOrders(t, c.Node(2), "")
	expect(t, c.Node(2), "topic set orders retention.ms=10d --yes", 1, lift)
	expect(t, c.Node(2), "topic set orders retention.ms=30d --yes", 0, "")
}

func TestZooKeeperClientIsRefused(t *testing.T) {
	t.Parallel()
	address := fmt.Sprint("127.0.0.1:", testnode.FreePort(t))
	n := startNode(t, map[string]string{"weir.zookeeper.listener": address})
	createOrders(t, n, "")
	conn, _, err := zk.Connect([]string{address}, testnode.Patience, zk.WithLogger(log.New(io.Discard, "", 0)))
	must(t, err)
	defer conn.Close()
	change := func() (settings, deletion error) {
		_, settings = conn.Set("/config/topics/orders", []byte(`{"version":1,"config":{"retention.ms":"1"}}`), -1)
		_, deletion = conn.Create("/admin/delete_topics/orders", nil, 0, zk.WorldACL(zk.PermAll))
		return settings, deletion
	}
	if settings, deletion := change(); settings == nil || deletion == nil {
		t.Fatalf("settings: %v, deletion: %v", settings, deletion)
	}
	expect(t, n, "topic unprotect orders", 0, "")
	must(t, errors.Join(change()))
}

func TestRejoinNeedsTheProtectionLifted(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	source := startNode(t, nil)
	createOrders(t, source, "-c retention.ms=-1")
	standby := testnode.New(t, testnode.Options{ClusterID: "YmFja3VwLWNsdXN0ZXItMQ"})
	standby.Start(t)
	expect(t, standby, "topic protect --prefix ord", 0, "")
	expect(t, standby, "cluster set weir.topic.rule.max.retention.ms=1d --yes", 0, "")
	link := "mirror --name dr --topics orders --source-bootstrap-server " + source.Addr
	expect(t, standby, link+" --create", 0, "")
	await(t, standby, "topic describe orders", 0, "It is a mirror")
	out := runWeir(t, standby, "mirror --name dr --failover --execute")
	if out.Code != 0 || strings.Contains(out.Stdout, "Unprotected") {
		t.Fatalf("the failover of a protected mirror: %+v", out)
	}
	const rejoin = "mirror --name dr --topics orders --rejoin --execute"
	expect(t, standby, rejoin, 1, lift)
	expect(t, standby, "topic unprotect --prefix ord", 0, "")
	expect(t, standby, rejoin, 0, "")
	expect(t, standby, "mirror --name dr --promote", 0, "Unprotected here: orders")
	expect(t, standby, "mirror --name dr --failover --execute", 0, "Unprotected here: orders")
}

func TestRules(t *testing.T) {
	t.Parallel()
	n := startNode(t, map[string]string{"auto.create.topics.enable": "true"})
	expect(t, n, "topic create old", 0, "")
	expect(t, n, "cluster set weir.topic.rule.name.pattern=team-.+ weir.topic.rule.max.retention.ms=30d --yes", 0, "")
	expect(t, n, "topic create other", 1, "does not match the rule")
	expect(t, n, "topic create team-a -c retention.ms=31d", 1, "weir.topic.rule.max.retention.ms")
	expect(t, n, "topic set old retention.ms=30d", 0, "")
	req := kmsg.MetadataRequest{
		AllowAutoTopicCreation: true,
		Topics:                 []kmsg.MetadataRequestTopic{{Topic: new("other")}, {Topic: new("team-b")}},
	}
	_, err := req.RequestWith(t.Context(), n.Client(t))
	must(t, err)
	await(t, n, "topic describe team-b", 0, "")
	expect(t, n, "topic describe other", 1, "no topic")
	await(t, n, "doctor", 0, "1 topic outside its rules")
}
