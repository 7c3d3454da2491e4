package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/seaweed"
	"weir/test/harness/testnode"
	"weir/test/harness/tierload"
)

const storeKey = "weir.remote.storage.url"

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func withStore(props map[string]string) map[string]string {
	props["rlmm.config.remote.log.metadata.topic.num.partitions"] = "3"
	props["remote.log.manager.task.interval.ms"] = "100"
	props["transaction.state.log.num.partitions"] = "1"
	return props
}

func restore(t *testing.T, n *testnode.Node, code int, want string, args ...string) {
	t.Helper()
	out := testnode.Weir(t, "", append([]string{"restore", "-c", n.Properties()}, args...)...)
	if out.Code != code || !strings.Contains(out.Stdout+out.Stderr, want) {
		t.Fatalf("want exit code %d and %q: %+v", code, want, out)
	}
}

// fill tiers a committed transaction, an aborted one, a plain record, and a transaction whose marker is never uploaded.
func fill(t *testing.T, props map[string]string) (committed []string) {
	n := testnode.New(t, testnode.Options{Props: props})
	n.Start(t)
	defer n.Kill(t)
	ctx, plain := t.Context(), n.Client(t, kgo.DefaultProduceTopic("t"))
	admin := kadm.NewClient(plain)
	// A segment has room for only one batch.
	_, err := admin.CreateTopic(ctx, 1, 1, map[string]*string{"remote.storage.enable": new("true"), "internal.segment.bytes": new("100")}, "t")
	check(t, err)
	producer := n.Client(t, kgo.DefaultProduceTopic("t"), kgo.TransactionalID("x"))
	send := func(c *kgo.Client, value string) error { return c.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr() }
	check(t, producer.BeginTransaction(), send(producer, "committed"), producer.EndTransaction(ctx, kgo.TryCommit))
	check(t, producer.BeginTransaction(), send(producer, "aborted"), producer.EndTransaction(ctx, kgo.TryAbort))
	check(t, producer.BeginTransaction(), send(producer, "undecided"), send(plain, "plain"), producer.EndTransaction(ctx, kgo.TryCommit))
	testnode.Until(t, testnode.Patience, "the upload of all but the last marker", func() error {
		if out := testnode.Weir(t, "", "get-offsets", "--bootstrap-server", n.Addr, "--topic", "t", "--time", "latest-tiered"); out.Stdout != "t:0:5\n" {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
	return []string{"committed", "plain"}
}

// readAll appends a record to topic t, and returns the committed ones before it.
func readAll(t *testing.T, n *testnode.Node) (values []string, last *kgo.Record) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*testnode.Patience)
	defer cancel()
	client := n.Client(t, kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	last = &kgo.Record{Topic: "t", Value: []byte("new")}
	check(t, client.ProduceSync(ctx, last).FirstErr())
	for offset := int64(-1); offset < last.Offset; {
		fetches := client.PollFetches(ctx)
		check(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { values, offset = append(values, string(r.Value)), r.Offset })
	}
	return values[:len(values)-1], last
}

func expect(t *testing.T, n *testnode.Node, want []string) {
	t.Helper()
	got, last := readAll(t, n)
	if !slices.Equal(got, want) || last.ProducerID < 1_000_000_000 {
		t.Fatalf("read %q, want %q; the new producer's id is %d", got, want, last.ProducerID)
	}
}

// rehearse reads and writes the topic in a rehearsal, and then deletes its records there.
func rehearse(t *testing.T, o testnode.Options, want []string) {
	t.Helper()
	o.ClusterID = "QOfnZcV2QUOKkeBBK4RQ4Q"
	n := testnode.New(t, o)
	restore(t, n, 0, "This is a rehearsal", "--rehearse", "--execute")
	n.Start(t)
	defer n.Kill(t)
	expect(t, n, want)
	// It stays a rehearsal when a tool replaces all cluster-wide settings.
	replaced, err := n.Admin(t).AlterBrokerConfigsState(t.Context(), []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("1")}})
	check(t, err)
	check(t, replaced[0].Err)
	var all kadm.Offsets
	all.AddOffset("t", 0, -1, -1)
	deleted, err := kadm.NewClient(n.Client(t)).DeleteRecords(t.Context(), all)
	check(t, err, deleted.Error())
	testnode.Until(t, testnode.Patience, "the rehearsal gives its segments up", func() error {
		if !strings.Contains(n.LogText(t), "deleted remote segments") {
			return errors.New("not logged")
		}
		return nil
	})
}

func restoreOneNode(t *testing.T, o testnode.Options) {
	want := fill(t, o.Props)
	o.Props["log.retention.ms"], o.Props["log.retention.check.interval.ms"] = "1", "50"
	rehearse(t, o, want)
	n := testnode.New(t, o)
	restore(t, n, 0, "nothing was changed")
	restore(t, n, 1, "may still run", "--execute")
	restore(t, n, 0, "is ready", "--execute", "--force")
	restore(t, n, 1, "restored or started before", "--execute", "--force")
	n.Start(t)
	expect(t, n, want)
	n.Kill(t)
	n.Start(t)
	expect(t, n, append(want, "new"))
}

func TestOneNode(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	restoreOneNode(t, testnode.Options{Dynamic: true, LogDirs: 2, Props: withStore(map[string]string{storeKey: "file://" + testnode.TempDir(t)})})
}

func TestFromS3(t *testing.T) {
	restoreOneNode(t, testnode.Options{Props: withStore(seaweed.Start(t).Settings("a/b"))})
}

func TestApacheKafkaServesARestoredNode(t *testing.T) {
	if out, err := exec.CommandContext(t.Context(), testnode.Oracle(t), "tiered").CombinedOutput(); err != nil {
		t.Fatalf("fetching LocalTieredStorage: %v\n%s", err, out)
	}
	props := withStore(tierload.Props(1))
	maps.Copy(props, map[string]string{
		"remote.log.storage.system.enable":          "true",
		"remote.log.storage.manager.class.name":     "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
		"remote.log.metadata.manager.listener.name": "PLAINTEXT",
		"rsm.config.dir":                            testnode.TempDir(t),
	})
	want := fill(t, props)
	n := testnode.New(t, testnode.Options{Props: props})
	restore(t, n, 0, "is ready", "--execute", "--force")
	n.Start(t)
	expect(t, n, want)
	n.Stop(t)
	n.Become(t, testnode.Apache)
	n.Start(t)
	// Apache Kafka fails remote reads with a fatal error until it has loaded the remote metadata.
	first := n.Client(t, kgo.ConsumeTopics("t"))
	testnode.Until(t, testnode.Patience, "the first remote read", func() error { return first.PollFetches(t.Context()).Err() })
	expect(t, n, append(want, "new"))
}

func TestHalfRestoredNodeDoesNotStart(t *testing.T) {
	n := testnode.New(t, testnode.Options{})
	meta := filepath.Join(n.LogDirs[0], "meta.properties")
	check(t, os.Rename(meta, meta+".restoring"))
	dirs := "log.dirs=" + n.LogDirs[0]
	for _, args := range [][]string{
		{"server", n.Properties()},
		{"server", n.Properties(), "--check"},
		{"server", "--override", dirs},
		{"server", "--from-env", "--override", dirs},
		{"storage", "format", "--ignore-formatted", "-t", "4L6g3nShT-eMCtK--X86sw", "-c", n.Properties()},
	} {
		out := testnode.Weir(t, "", args...)
		text := out.Stdout + out.Stderr
		if out.Code == 0 || !strings.Contains(text, "same weir restore") || strings.Contains(text, "storage format") {
			t.Errorf("%v: %+v", args, out)
		}
	}
}

func TestCluster(t *testing.T) {
	if !testnode.Full() {
		t.Skip("slow: WEIR_FULL=1")
	}
	for name, members := range map[string][]testnode.Member{
		"combined": {{}, {Roles: testnode.BrokerOnly}, {}, {}},
		"separate": {{Roles: testnode.ControllerOnly}, {Roles: testnode.BrokerOnly}, {Roles: testnode.BrokerOnly}},
	} {
		t.Run(name, func(t *testing.T) {
			props := withStore(map[string]string{storeKey: "file://" + testnode.TempDir(t) + "?layout=local"})
			want := fill(t, props)
			props["unclean.leader.election.enable"] = "true"
			c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Props: props})
			restore(t, c.Node(1), 1, "--replicas is missing", "--execute")
			for _, n := range c.Nodes {
				restore(t, n, 0, "is ready", "--execute", "--force", "--replicas", "2,3")
			}
			// The empty replica comes first, and must not lead.
			(&testnode.Cluster{Nodes: append([]*testnode.Node{c.Node(1)}, c.Nodes[2:]...)}).Start(t)
			testnode.Until(t, testnode.Patience, "the controller waits for broker 2", func() error {
				for _, n := range c.Controllers() {
					if strings.Contains(n.LogText(t), "no leader until brokers [2]") {
						return nil
					}
				}
				return errors.New("not logged")
			})
			c.Node(2).Start(t)
			expect(t, c.Node(3), want)
			admin := kadm.NewClient(c.Client(t))
			testnode.Until(t, testnode.Patience, "all replicas in sync", func() error {
				topics, err := admin.ListTopics(t.Context())
				topics.EachPartition(func(p kadm.PartitionDetail) {
					if len(p.ISR) < max(2, len(p.Replicas)) { // the store's internal topic gains a third replica
						err = fmt.Errorf("%+v", p)
					}
				})
				return err
			})
			c.Node(2).Kill(t)
			c.Node(2).Start(t)
			expect(t, c.Node(3), append(want, "new"))
		})
	}
}

func TestSample(t *testing.T) {
	testnode.NeedsInterop(t)
	sample, dir := os.Getenv("WEIR_TIERED_SAMPLE"), testnode.TempDir(t)
	if sample == "" {
		t.Skip("the sample of Aiven's plug-in is optional: set WEIR_TIERED_SAMPLE")
	}
	if out, err := exec.CommandContext(t.Context(), "tar", "-xzf", sample, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	n := testnode.New(t, testnode.Options{Props: map[string]string{storeKey: "file://" + filepath.Join(dir, "bucket")}})
	restore(t, n, 0, "20131", "--execute", "--force")
	n.Start(t)
	if values, last := readAll(t, n); len(values) != 20_080 || last.Offset != 20_132 {
		t.Errorf("%d records, and the next has offset %d", len(values), last.Offset)
	}
}
