package protection

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/test/harness/testnode"
)

func TestJavaToolsAreRefused(t *testing.T) {
	testnode.Oracle(t)
	offsets := filepath.Join(t.TempDir(), "offsets.json")
	const text = `{"version":1,"partitions":[{"topic":"orders","partition":0,"offset":1}]}`
	must(t, os.WriteFile(offsets, []byte(text), 0o600))
	aroundFailover(t, func(n *testnode.Node) {
		run := func(tool, args string) testnode.Output { return n.Tool(t, "", tool, strings.Fields(args)...) }
		must(t, checkOutput(run("kafka-topics", "--delete --topic orders"), 1, lift))
		must(t, checkOutput(run("kafka-configs", "--alter --topic orders --add-config retention.ms=1"), 1, lift))
		must(t, checkOutput(run("kafka-delete-records", "--offset-json-file "+offsets), 0, "PolicyViolationException"))
	})
}

func TestApacheKafkaKeepsAndIgnoresTheState(t *testing.T) {
	testnode.Oracle(t)
	n := testnode.New(t, testnode.Options{})
	n.EnableRegistry(t)
	n.Start(t)
	createOrders(t, n, "")
	expect(t, n, "topic protect --prefix team-", 0, "")
	expect(t, n, "cluster set weir.topic.rule.name.pattern=team-.+ --yes", 0, "")
	n.Stop(t)

	n.Become(t, testnode.Apache)
	n.Start(t)
	await(t, n, "topic describe orders", 0, "")
	expect(t, n, "topic protect orders", 1, "cannot protect topics")
	expect(t, n, "topic create other team-a", 0, "")
	expect(t, n, "cluster set log.retention.ms=1d --yes", 0, "")
	expect(t, n, "topic delete orders --yes", 0, "")
	n.Stop(t)

	n.Become(t, testnode.Ours)
	n.Start(t)
	expect(t, n, "topics --delete --topic team-a", 1, lift)
	expect(t, n, "topic create another", 1, "does not match the rule")
}

func TestBrokerProtectsUnderApacheKafkasController(t *testing.T) {
	testnode.Oracle(t)
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{
		{System: testnode.Apache, Roles: testnode.ControllerOnly}, {Roles: testnode.BrokerOnly},
	}})
	broker := c.Node(2)
	broker.EnableRegistry(t)
	c.Start(t)
	createOrders(t, broker, "")
	expect(t, broker, "topics --delete --topic orders", 1, lift)
	await(t, broker, "doctor", 1, "1 node cannot enforce")

	registry := broker.Registry(t)
	_, err := registry.CreateSchema(t.Context(), "a", sr.Schema{Schema: `"string"`})
	must(t, err)
	expect(t, broker, "topic delete _schemas --yes", 1, "delete all subjects permanently")
	for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
		_, err = registry.DeleteSubject(t.Context(), "a", how)
		must(t, err)
	}
	expect(t, broker, "topic delete _schemas --yes", 0, "Deleted")
}
