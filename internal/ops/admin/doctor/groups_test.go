package doctor_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func oldRecord(topic string) *kgo.Record {
	return &kgo.Record{Topic: topic, Timestamp: time.Now().Add(-time.Hour)}
}

func TestStuckGroupsOfBothProtocolsAreFound(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(1, testnode.Member{}), Props: map[string]string{
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "group.initial.rebalance.delay.ms": "0",
	}})
	c.Start(t)
	n := c.Node(1)
	run := func(line string) testnode.Output {
		return testnode.Weir(t, "", append(strings.Fields(line), "--bootstrap-server", n.Addr)...)
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, line := range []string{"doctor", "topics --create --topic plain", "topics --create --topic txn", "topics --create --topic held"} {
		if out := run(line).IgnoreHostDisk(); out.Code != 0 {
			t.Fatalf("%s: %+v", line, out)
		}
	}
	must(n.Client(t).ProduceSync(t.Context(), oldRecord("plain"), oldRecord("plain")).FirstErr())
	creator := n.Client(t, kgo.AllowAutoTopicCreation())
	must(creator.ProduceSync(t.Context(), oldRecord("fresh"), &kgo.Record{Topic: "fresh"}).FirstErr())
	p := n.Client(t, kgo.TransactionalID("id"))
	must(p.BeginTransaction())
	must(p.ProduceSync(t.Context(), &kgo.Record{Topic: "txn"}).FirstErr())
	must(p.EndTransaction(t.Context(), kgo.TryCommit))
	testnode.Until(t, testnode.Patience, "the marker", func() error {
		if out := run("get-offsets --topic txn"); !strings.Contains(out.Stdout, "txn:0:2") {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
	must(n.Client(t).ProduceSync(t.Context(), &kgo.Record{Topic: "held"}).FirstErr())
	open := n.Client(t, kgo.TransactionalID("job-17"), kgo.TransactionTimeout(10*time.Minute))
	must(open.BeginTransaction())
	must(open.ProduceSync(t.Context(), oldRecord("held")).FirstErr())
	// Each group commits offset 1 of 2.
	readOne := func(group, topic string, more ...kgo.Opt) *kgo.Client {
		member := n.Client(t, append(more, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())...)
		ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
		defer cancel()
		fetches := member.PollRecords(ctx, 1)
		must(fetches.Err())
		must(member.CommitRecords(ctx, fetches.Records()...))
		return member
	}
	readOne("classic", "plain")
	readOne("modern", "plain", kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer()))
	readOne("finished", "txn")
	readOne("seldom", "fresh")
	for id, want := range map[string]bool{"finished": true, "classic": false} {
		out := run("group describe " + id)
		if out.Code != 0 || strings.Contains(out.Stdout, "leaves out 1 offset of transaction markers") != want {
			t.Errorf("%+v", out)
		}
	}
	readOne("crashing", "plain").Close()
	for range 2 {
		member := n.Client(t, kgo.ConsumerGroup("crashing"), kgo.ConsumeTopics("plain"), kgo.DisableAutoCommit())
		must(member.PollRecords(t.Context(), 1).Err())
		member.Close()
	}
	readOne("stopped", "plain").Close()
	readOne("patient", "held", kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if out := run("groups --list --group-type consumer"); !strings.Contains(out.Stdout, "modern") {
		t.Fatalf("%+v", out)
	}
	out := run("doctor").IgnoreHostDisk()
	if !strings.Contains(out.Stdout, "group crashing makes no progress") ||
		strings.Contains(out.Stdout, "group stopped") {
		t.Errorf("only the group that keeps restarting is stuck: %+v", out)
	}
	if strings.Contains(out.Stdout, "seldom") {
		t.Errorf("a group between two commits is reported: %+v", out)
	}
	if out.Code != 1 || out.Stderr != "" || strings.Contains(out.Stdout, "finished") ||
		!strings.Contains(out.Stdout, "group classic makes no progress") || !strings.Contains(out.Stdout, "group modern makes no progress") {
		t.Errorf("%+v", out)
	}
	if !strings.Contains(out.Stdout, "group patient waits for an open transaction") || !strings.Contains(out.Stdout, "--transactionalId=job-17") ||
		strings.Contains(out.Stdout, "patient makes no progress") {
		t.Errorf("%+v", out)
	}
}
