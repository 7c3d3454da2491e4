package console

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// waitShape waits until a topic has so many partitions with so many replicas in sync; 0 partitions means that it is gone.
func (f *fixture) waitShape(topic string, partitions, replicas int) {
	f.t.Helper()
	for _, node := range f.cluster.Nodes {
		c := node.Client(f.t)
		testnode.Until(f.t, testnode.Patience, "the shape of "+topic, func() error {
			req := kmsg.NewPtrMetadataRequest()
			req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
			resp, err := req.RequestWith(f.t.Context(), c.SeedBrokers()[0])
			if err != nil {
				return err
			}
			got := resp.Topics[0].Partitions
			if len(got) != partitions || slices.ContainsFunc(got, func(p kmsg.MetadataResponseTopicPartition) bool {
				return len(p.Replicas) != replicas || len(p.ISR) != replicas
			}) {
				return fmt.Errorf("it has %+v", got)
			}
			return nil
		})
	}
}

func (f *fixture) reloadUntil(path string, texts ...string) {
	f.t.Helper()
	testnode.Until(f.t, testnode.Patience, path, func() error {
		f.open(path)
		if text := f.text(); slices.ContainsFunc(texts, func(want string) bool { return !strings.Contains(text, want) }) {
			return fmt.Errorf("want %q in %s", texts, text)
		}
		return nil
	})
}

// Each change is made once with the button and once by pasting its equivalent command.
func TestTopicChanges(t *testing.T) {
	f := start(t, testnode.ClusterOptions{})
	f.open("/topics")
	f.waitText("No topics")
	f.createTopic("-axb", 1) // the pattern -a.b would match it
	f.changeTopic("orders", f.confirm)
	f.changeTopic("-a.b", func(string) { f.pasteCommand() })
	f.waitShape("-axb", 1, 3)
}

func (f *fixture) changeTopic(name string, apply func(confirm string)) {
	shot := func(page string) {
		if name == "orders" {
			f.screenshot(page)
		}
	}
	page, config := "/topics/topic?name="+name, "/topics/config?name="+name
	f.open("/topics")
	f.click("Create topic")
	for field, value := range map[string]string{"name": markup, "partitions": "2", "replicas": "1", "config": "retention.ms=86400000"} {
		f.fill(field, value)
	}
	f.click("Preview")
	f.waitText("Check your input")
	f.fill("name", name)
	shot("topic-create")
	f.click("Preview")
	apply("")
	f.waitShape(name, 2, 1)

	f.open(page)
	f.click("Add partitions")
	f.fill("partitions", "3")
	f.click("Preview")
	apply(name)
	f.waitShape(name, 3, 1)
	f.appendRecords(name, 3, 20, 1000)
	for _, factor := range []int{3, 2} {
		f.open(page)
		f.click("Change replication")
		f.fill("replicas", fmt.Sprint(factor))
		f.click("Preview")
		shot(fmt.Sprint("topic-replication-", factor))
		apply(map[int]string{2: name}[factor])
		f.waitShape(name, 3, factor)
	}

	f.open(config + "&q=cleanup.policy")
	f.click("Edit")
	f.fill("value", "compact,delete")
	shot("topic-configure")
	f.click("Preview")
	f.waitText("This can delete records")
	apply(name)
	f.reloadUntil(config, "compact,delete", "86400000")
	shot("topic-config")
	f.open(config + "&q=86400000+retention.ms&sort=source")
	f.click("Reset")
	apply("") // the default is longer
	f.reloadUntil(config, "604800000")

	f.open(page)
	f.click("Delete")
	f.waitText("60")
	shot("topic-delete")
	preview := f.location()
	f.open(page)
	f.click("Empty")
	f.waitText("Up to 60 records")
	shot("topic-empty")
	apply(name)
	f.open(page)
	f.click("Empty")
	f.waitText("is empty already")
	f.open(preview)
	apply(name)
	f.waitShape(name, 0, 0)
}

func TestTopicHealth(t *testing.T) {
	f := start(t, testnode.ClusterOptions{})
	f.createTopic("payments", 2)
	f.createTopic("orders", 6)
	f.waitShape("orders", 6, 3)
	f.appendRecords("orders", 6, 100, 200)
	f.open("/topics/partition?name=orders&partition=0")
	f.waitText("No problem found", "High watermark 100")

	f.cluster.Node(3).Stop(t)
	f.appendRecords("orders", 6, 50, 200)
	f.waitText("Under-replicated", "Broker 3 is down", "Start broker 3", "offline", "High watermark 150")
	f.screenshot("topic-partition")
	f.open("/topics")
	f.waitText("6 of 6", "kB")
	f.screenshot("topics")
	f.fill("q", "ord")
	f.waitNoText("payments")
	f.click("orders")
	f.waitText("Under-replicated", "900")
	f.screenshot("topic")
	f.cluster.Node(3).Start(t)
	f.waitNoText("Under-replicated")
}

func TestTopicProgressOfReassignment(t *testing.T) {
	f := start(t, testnode.ClusterOptions{})
	_, err := f.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{
		"leader.replication.throttled.replicas": new("*"), "follower.replication.throttled.replicas": new("*"),
	}, "orders")
	f.check(err)
	f.waitShape("orders", 1, 1)
	f.appendRecords("orders", 1, 60, 100_000)
	throttle := func(rate string) {
		_, err := f.admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "leader.replication.throttled.rate", Value: &rate}})
		f.check(err)
	}
	throttle("20000")
	f.open("/topics/replication?name=orders")
	f.fill("replicas", "2")
	f.click("Preview")
	f.confirm("")
	f.click("Show the progress")
	f.waitText("Reassignment in progress", "1 partition left", "behind")
	f.screenshot("topic-reassigning")
	throttle("1000000000")
	f.waitText("Healthy")
	f.waitShape("orders", 1, 2)
}

func TestTopicsWithPartialRights(t *testing.T) {
	f := start(t, securedWithAlice())
	f.createTopic("orders", 1)
	f.createTopic("hidden", 1)
	f.appendRecords("orders", 1, 1, 1)
	f.grantACLs(kadm.NewACLs().Allow("User:alice").Topics("orders").Operations(kadm.OpDescribe))
	f.open("/topics")
	f.signIn("alice")
	f.waitText("orders", "need DESCRIBE on the cluster")
	f.waitNoText("hidden")
	for path, right := range map[string]string{
		"/topics/topic?name=hidden": "DESCRIBE on topic hidden", "/topics/config?name=orders": "DESCRIBE_CONFIGS on topic orders",
		"/records?topic=orders": "READ on topic orders", "/records/search?topic=orders&q=a": "READ on topic orders",
		"/records/download?topic=orders&partition=0&offset=0&part=value": "READ on topic orders",
	} {
		f.open(path)
		f.waitText(right)
	}
	f.open("/topics/topic?name=orders")
	f.waitText("Healthy")
	f.waitNoText("Produce")
	f.waitNoText("Delete")
}
