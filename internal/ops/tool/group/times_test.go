package group

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/lag/probe"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

var timed = Options{Times: true}

func describeTimes(id string) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error { return timed.Describe(ctx, s, []string{id}) }
}

// startAged gives each topic one batch whose records are 50.5, 30.5 and 10.5 hours old. A group of the same name has
// read the first.
func startAged(t *testing.T, topics map[string][]string, more ...weirtest.Option) *shorttest.Cluster {
	t.Parallel()
	for name, settings := range topics {
		more = append(more, weirtest.Topic(name, 1, settings...))
	}
	more = append(more, weirtest.Setting("offsets.topic.num.partitions", "1"))
	c := shorttest.Connect(t, weirtest.Start(t, more...).Bootstrap())
	producer := client.Library(c.NewClient(kgo.ManualFlushing()))
	for name := range topics {
		for _, minutes := range []time.Duration{3030, 1830, 630} {
			at := time.Now().Add(-minutes * time.Minute)
			r := &kgo.Record{Topic: name, Key: []byte("k"), Timestamp: at}
			producer.Produce(t.Context(), r, func(_ *kgo.Record, err error) {
				if err != nil {
					t.Error(err)
				}
			})
		}
		c.Check(producer.Flush(t.Context()))
		c.Check(group.Store(t.Context(), c.Client, name, group.Offsets{{Topic: name}: 1}))
	}
	return c
}

func TestLagInTime(t *testing.T) {
	c := startAged(t, map[string][]string{
		"aging": nil, "compacted": {"cleanup.policy=compact"}, "full": {"retention.bytes=1"},
	}, weirtest.Topic("two", 2), weirtest.Topic("marked", 1), weirtest.Topic("undated", 1),
		weirtest.Setting("transaction.state.log.num.partitions", "1"))
	c.Expect(plain, timed.List, 0, `LAG BEHIND LOSES RECORDS IN .* aging 2 1d6h 5d17h \(retention.ms\) `+
		`.* compacted 2 1d6h - .* full 2 1d6h 0s \(retention.bytes\)$`)
	c.Expect(plain, Options{}.List, 0, `TOPICS LAG aging classic Empty 0 aging 2 compacted`)
	c.Expect(asJSON, Options{}.List, 0, `"lagComplete": true, "lost": 0 ?} \]$`)
	c.Expect(plain, describe("aging"), 0, `LAG MEMBERS aging 0 1 3 2$`)
	c.Expect(shorttest.Answer("", nil), describe("aging"), 0, `IN MEMBERS aging 0 1 3 2 1d6h 5d17h`)
	c.Expect(asJSON, describeTimes("aging"), 0, `"lagSeconds":109\d\d\d,.*"lagSeconds": 109\d\d\d, `+
		`"retentionLeftSeconds": 49\d\d\d\d, "retentionLimit": "retention.ms", "timesComplete": true`)

	store := func(id string, offsets group.Offsets) { c.Check(group.Store(t.Context(), c.Client, id, offsets)) }
	store("idle", group.Offsets{{Topic: "aging"}: 3})
	c.Expect(asJSON, describeTimes("idle"), 0,
		`"lagSeconds": 0, "retentionLeftSeconds": null, "retentionLimit": "none", "timesComplete": true`)

	c.Write("two", 1, 1)
	store("uncommitted", group.Offsets{{Topic: "two"}: 0})
	c.Expect(asJSON, describeTimes("uncommitted"), 0,
		`"lagSeconds": null, "retentionLeftSeconds": null, "retentionLimit": null, "timesComplete": false`)
	store("uncommitted", group.Offsets{{Topic: "aging"}: 2})
	c.Expect(plain, timed.List, 0, `aging,two ≥1 ≥10h3\dmin ≤6d13h`)

	c.Check(c.ProduceSync(t.Context(), &kgo.Record{Topic: "undated", Timestamp: time.UnixMilli(5)}).FirstErr())
	store("undated", group.Offsets{{Topic: "undated"}: 0})
	c.Expect(plain, describeTimes("undated"), 0, `undated 0 0 1 1 not measured not measured`)

	transactional := client.Library(c.NewClient(kgo.TransactionalID("id")))
	c.Check(transactional.BeginTransaction())
	c.Check(transactional.ProduceSync(t.Context(), &kgo.Record{Topic: "marked"}).FirstErr())
	c.Check(transactional.EndTransaction(t.Context(), kgo.TryCommit))
	store("marked", group.Offsets{{Topic: "marked"}: 1})
	c.Await(plain, describeTimes("marked"), 0, `marked 0 1 2 0 0s -`)
}

func TestLostRecordsAreShown(t *testing.T) {
	c := startAged(t, map[string][]string{"orders": nil})
	trim := func(offset int64) {
		starts := map[client.Partition]int64{{Topic: "orders"}: offset}
		c.Check(admin.DeleteRecords(t.Context(), c.Client, starts)[0].Err)
	}
	trim(1)
	c.Expect(plain, describeTimes("orders"), 0, `lag 2 TOPIC .* orders 0 1 3 2 1d6h 5d17h`)
	trim(2)
	c.Expect(plain, describeTimes("orders"), 0,
		`lag 2 The group has lost 1 unread record .* LAG LOST BEHIND .* orders 0 1 3 2 1 ≥10h3\dmin already lost$`)
	c.Expect(plain, Options{}.List, 0, `orders 2 \(1 lost\)$`)
	c.Expect(asJSON, timed.List, 0, `"lag": 2, .*"lost": 1, .* "retentionLeftSeconds": 0, "retentionLimit": "lost"`)
	trim(3)
	c.Expect(plain, timed.List, 0, `orders 2 \(2 lost\) not measured already lost$`)
}

func TestAbortedRecordsAreNoLag(t *testing.T) {
	c := startAged(t, nil, weirtest.Topic("t", 1), weirtest.Setting("transaction.state.log.num.partitions", "1"))
	uncompressed := kgo.ProducerBatchCompression(kgo.NoCompression())
	producer := client.Library(c.NewClient(kgo.TransactionalID("id"), uncompressed))
	write := func(batches int, age time.Duration) {
		c.Check(producer.BeginTransaction())
		for range batches {
			r := &kgo.Record{Topic: "t", Timestamp: time.Now().Add(-age), Value: make([]byte, 5000)}
			c.Check(producer.ProduceSync(t.Context(), r).FirstErr())
		}
	}
	write(1, 160*time.Hour)
	c.Check(producer.EndTransaction(t.Context(), kgo.TryCommit))
	write(40, 9630*time.Minute)
	c.Check(group.Store(t.Context(), c.Client, "g", group.Offsets{{Topic: "t"}: 1}))
	c.Await(plain, describeTimes("g"), 0, `t 0 1 42 40 6d16h 7h2\dmin`) // an open transaction may still commit

	c.Check(producer.EndTransaction(t.Context(), kgo.TryAbort))
	c.Await(plain, describeTimes("g"), 0, `lag 0 The lag leaves out 42 offsets .* t 0 1 43 0 0s -$`)
	c.Expect(asJSON, Options{}.List, 0, `"lag": 0,`)

	write(1, 90*time.Minute)
	c.Check(producer.EndTransaction(t.Context(), kgo.TryCommit))
	c.Await(plain, describeTimes("g"), 0, `t 0 1 45 2 1h3\dmin`)
}

func TestLagInTimeWithFewRights(t *testing.T) {
	c := startAged(t, map[string][]string{"described": nil, "read": nil, "secret": nil},
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		weirtest.Setting("allow.everyone.if.no.acl.found", "true"), weirtest.Setting("super.users", "User:root"))
	c.Check(group.Store(t.Context(), c.Client, "read", group.Offsets{{Topic: "secret"}: 0}))
	for _, acl := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics("secret").Allow("User:other").Operations(kadm.OpAll),
		kadm.NewACLs().Topics("read").Allow("User:*").Operations(kadm.OpRead),
		kadm.NewACLs().Topics("described").Allow("User:*").Operations(kadm.OpDescribe),
	} {
		acl.ResourcePatternType(kadm.ACLPatternLiteral)
		_, err := kadm.NewClient(client.Library(c.Client)).CreateACLs(t.Context(), acl)
		c.Check(err)
	}
	c.Await(plain, describeTimes("described"), 0, `3 2 not measured not measured hint: .* READ on the topic is needed$`)
	c.Expect(plain, describeTimes("read"), 0, `MEMBERS read 0 1 3 2 1d6h not measured hint: .* DESCRIBE_CONFIGS`)
	c.Expect(asJSON, describeTimes("described"), 0,
		`"lag": 2, .* "lagSeconds": null, .*false} \] hint: .* READ on the topic is needed$`)
}

func TestMeasuringLeavesATopicUnread(t *testing.T) {
	c := startAged(t, map[string][]string{"abandoned": nil})
	expectReaders := func(want int) {
		t.Helper()
		uses, err := load.ReadTopicUse(t.Context(), c.Client, "abandoned")
		c.Check(err)
		if got := uses["abandoned"].Reads.Users; len(got) != want {
			t.Errorf("the readers are %+v, want %d", got, want)
		}
	}
	c.Client = c.NewClient(kgo.ClientID("weir-group-list"))
	c.Expect(plain, timed.List, 0, `abandoned 2 1d6h`)
	expectReaders(0)

	// A scrape fetches as a node, which may lack the right to be marked as one.
	asScrape := []kgo.Opt{kgo.ClientID("broker-2-metrics"), kgo.ConsumeTopics("abandoned")}
	c.Check(client.Library(c.NewClient(asScrape...)).PollFetches(t.Context()).Err())
	expectReaders(0)

	asConsume := []kgo.Opt{kgo.ClientID("weir-consume"), kgo.ConsumeTopics("abandoned")}
	c.Check(client.Library(c.NewClient(asConsume...)).PollFetches(t.Context()).Err())
	expectReaders(1)
}

// fetchCounter adds up the responses to a client's fetches.
type fetchCounter struct{ bytes atomic.Int64 }

func (f *fetchCounter) OnBrokerRead(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if key == kmsg.Fetch.Int16() {
		f.bytes.Add(int64(bytes))
	}
}

// startLimited gives the group busy a backlog of 20 kB in each of ten partitions, and its user 10 kB/s.
func startLimited(t *testing.T, more ...weirtest.Option) (*shorttest.Cluster, *fetchCounter) {
	const partitions = 10
	c := startAged(t, nil, append(more, weirtest.Topic("busy", partitions))...)
	producer := c.NewClient(
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	offsets := group.Offsets{}
	for p := range int32(partitions) {
		r := &kgo.Record{Topic: "busy", Partition: p, Value: make([]byte, 20_000)}
		c.Check(producer.ProduceSync(t.Context(), r).FirstErr())
		offsets[client.Partition{Topic: "busy", Partition: p}] = 0
	}
	c.Check(group.Store(t.Context(), c.Client, "busy", offsets))
	_, err := kadm.NewClient(client.Library(c.Client)).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ANONYMOUS")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 10_000}},
	}})
	c.Check(err)
	c.Await(plain, listQuotas, 0, `^1$`)
	fetched := new(fetchCounter)
	c.Client = c.NewClient(kgo.WithHooks(fetched))
	return c, fetched
}

func listQuotas(ctx context.Context, s *short.Session) error {
	quotas, err := admin.ReadQuotas(ctx, s.Client)
	s.Printf("%d", len(quotas))
	return err
}

func TestMeasuringSparesASharedQuota(t *testing.T) {
	c, fetched := startLimited(t)
	c.Expect(shorttest.Answer("", nil), describe("busy"), 0, `busy 0 0 1 1 not measured .* use up a quota .* --time`)
	c.Expect(asJSON, Options{}.List, 0, `"lag": 10,.*\]$`)
	if n := fetched.bytes.Load(); n > 0 {
		t.Errorf("%d bytes were fetched", n)
	}
	c.Expect(plain, describeTimes("busy"), 0, `0 1 1 \d+s .* a quota delays the reads`)
}

func TestMeasuringReadsLittleIfTheQuotasAreHidden(t *testing.T) {
	c, fetched := startLimited(t,
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		weirtest.Setting("allow.everyone.if.no.acl.found", "true"), weirtest.Setting("super.users", "User:root"))
	acl := kadm.NewACLs().Clusters().Allow("User:*").Operations(kadm.OpDescribe)
	acl.ResourcePatternType(kadm.ACLPatternLiteral)
	_, err := kadm.NewClient(client.Library(c.Client)).CreateACLs(t.Context(), acl)
	c.Check(err)
	c.Await(plain, listQuotas, 1, ``)

	c.Expect(asJSON, Options{}.List, 0, `"lag": 10,.*\]$`)
	if n := fetched.bytes.Load(); n > 0 {
		t.Errorf("%d bytes were fetched for a script", n)
	}

	// As in the console, each measurement goes on where the last one has ended.
	listed, err := group.ListAvailable(t.Context(), c.Client)
	c.Check(err)
	busy := []*group.Status{group.Survey(t.Context(), c.Client, listed, time.Minute)["busy"]}
	effort := group.Effort{Timeout: time.Minute, Bytes: 1 << 30, Memory: new(group.Memory)}
	measure := func() error { return group.Measure(t.Context(), c.Client, busy, effort) }
	if err := measure(); !group.NeedsMoreEffort(err) || fetched.bytes.Load() > 100_000 {
		t.Fatalf("%d bytes were fetched, and the error is %v", fetched.bytes.Load(), err)
	}
	if err := measure(); !errors.Is(err, probe.ErrThrottled) {
		t.Fatalf("the second measurement returns %v", err)
	}
	before := fetched.bytes.Load()
	if err := measure(); !errors.Is(err, probe.ErrThrottled) || fetched.bytes.Load() != before {
		t.Errorf("it has fetched again after a delay, and the error is %v", err)
	}
}
