package produce

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/usage"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

type fixture struct {
	*shorttest.Cluster
	t          *testing.T
	bootstrap  string
	properties []string
	fetches    atomic.Int32 // of the last command
}

func start(t *testing.T, options ...weirtest.Option) *fixture {
	t.Parallel()
	bootstrap := weirtest.Start(t, options...).Bootstrap()
	return &fixture{Cluster: shorttest.Connect(t, bootstrap), t: t, bootstrap: bootstrap}
}

func user(n int) []byte { return fmt.Append(nil, "user", n) }

// fill writes a value for each of the first keys, as a producer with that hash does.
func (f *fixture) fill(topic string, keys int, h keyed.Hash, count int) {
	var records []*kgo.Record
	for n := range keys {
		records = append(records,
			&kgo.Record{Topic: topic, Partition: h.Partition(user(n), count), Key: user(n), Value: []byte("old")})
	}
	f.Check(f.ProduceSync(f.t.Context(), records...).FirstErr())
}

func (f *fixture) expect(o Options, stdin string, wantCode int, texts ...string) string {
	f.t.Helper()
	f.fetches.Store(0)
	cluster := client.Options{
		Bootstrap: f.bootstrap, Name: "weir-produce",
		Properties: append([]string{"default.api.timeout.ms=60000"}, f.properties...),
		Observe: func(_ string, resp kmsg.Response) {
			if resp.Key() == kmsg.Fetch.Int16() {
				f.fetches.Add(1)
			}
		},
	}
	run := func(ctx context.Context, e *cli.Env) error { return Run(ctx, e, cluster, o) }
	stderr, code := shorttest.Run(f.t.Context(), strings.NewReader(stdin), new(strings.Builder), run)
	isMissing := func(text string) bool { return !strings.Contains(stderr, text) }
	if code != wantCode || slices.ContainsFunc(texts, isMissing) {
		f.t.Errorf("exit code %d and %q, want %d and %q", code, stderr, wantCode, texts)
	}
	return stderr
}

func (f *fixture) describe(topic string) admin.Topic {
	t, err := admin.DescribeTopic(f.t.Context(), f.Client, topic)
	f.Check(err)
	return t
}

func (f *fixture) visit(topic string, visit func(*reader.Record)) {
	stream := (&reader.Reader{Client: f.Client, Topic: f.describe(topic), RetryFor: time.Minute}).Stream()
	for more := true; more; {
		var err error
		more, err = stream.Step(f.t.Context(), func(r *reader.Record) bool { visit(r); return true })
		f.Check(err)
	}
}

// expectTombstones checks that each of the first keys has tombstones in just these partitions.
func (f *fixture) expectTombstones(topic string, keys int, want func(key []byte) []int32) {
	f.t.Helper()
	got := map[string][]int32{}
	f.visit(topic, func(r *reader.Record) {
		if r.Value == nil {
			got[string(r.Key)] = append(got[string(r.Key)], r.Partition)
		}
	})
	for n := range keys {
		want := slices.Compact(slices.Sorted(slices.Values(want(user(n)))))
		if got := slices.Sorted(slices.Values(got[string(user(n))])); !slices.Equal(got, want) {
			f.t.Errorf("%s has tombstones of %s in %v, want %v", topic, user(n), got, want)
		}
	}
}

func writtenTo(topic string, h keyed.Hash, key []byte, count int) string {
	return fmt.Sprintf("%s-%d at", topic, h.Partition(key, count))
}

func TestKeysFollowTheTopicsProducers(t *testing.T) {
	options := []weirtest.Option{weirtest.Topic("empty", 7), weirtest.Topic("single", 1), weirtest.Topic("wide", 250)}
	for _, h := range keyed.Hashes() {
		options = append(options, weirtest.Topic(string(h), 7))
	}
	f := start(t, options...)
	for _, h := range keyed.Hashes() {
		topic := string(h)
		f.fill(topic, 40, h, 7)
		for n := 100; n < 103; n++ {
			f.expect(Options{Topic: topic, Key: user(n), Value: []byte("v")}, "", 0, writtenTo(topic, h, user(n), 7))
		}
		f.expect(Options{Topic: topic, KeySeparator: ":", Tombstone: true}, "user0:\nuser1:\nuser2:\n", 0, "Wrote 3")
		f.expectTombstones(topic, 3, func(key []byte) []int32 { return []int32{h.Partition(key, 7)} })
	}
	for range 2 {
		o := Options{Topic: "empty", Key: user(0), Value: []byte("v")}
		f.expect(o, "", 0, writtenTo("empty", keyed.Murmur2, user(0), 7))
	}
	f.fill("single", 3, keyed.CRC32, 1)
	f.expect(Options{Topic: "single", Key: user(0), Value: []byte("v")}, "", 0, "single-0 at")
	if n := f.fetches.Load(); n > 0 {
		t.Errorf("a topic with one partition was read with %d fetches", n)
	}
	f.expect(Options{Topic: "single", Key: user(0), Tombstone: true}, "", 0, "single-0 at")
	f.fill("wide", 1000, keyed.CRC32, 250)
	f.expect(Options{Topic: "wide", JSON: true}, `{"partition":0,"key":"new","value":"v"}`, 0,
		writtenTo("wide", keyed.CRC32, []byte("new"), 250))
	if n := f.fetches.Load(); n != 1 {
		t.Errorf("a wide topic was sampled with %d fetches", n)
	}
}

// The old places of the keys are far behind the newest records.
func TestTombstoneReachesEveryHolder(t *testing.T) {
	f := start(t, weirtest.Topic("t", 5))
	f.fill("t", 6, keyed.Murmur2, 5)
	f.fill("t", 6, keyed.CRC32, 3)
	f.fill("t", 6000, keyed.CRC32, 5)
	f.expect(Options{Topic: "t", Key: user(0), Tombstone: true}, "", 0)
	f.expect(Options{Topic: "t", KeySeparator: ":", Tombstone: true}, "user1:\nuser2:\nuser3:\nuser4:\n", 0)
	f.properties = []string{"partitioner=consistent_random"}
	f.expect(Options{Topic: "t", Key: user(5), Tombstone: true}, "", 0)
	f.expectTombstones("t", 6, func(key []byte) []int32 {
		return []int32{keyed.Murmur2.Partition(key, 5), keyed.CRC32.Partition(key, 3), keyed.CRC32.Partition(key, 5)}
	})
}

func TestUnknownPartitionIsRefused(t *testing.T) {
	f := start(t, weirtest.Topic("t", 7))
	var records []*kgo.Record
	for n := range 70 {
		records = append(records, &kgo.Record{Topic: "t", Partition: int32(n / 10), Key: user(n), Value: []byte("v")})
	}
	f.Check(f.ProduceSync(t.Context(), records...).FirstErr())
	fresh := Options{Topic: "t", Key: []byte("new"), Value: []byte("v")}
	f.expect(fresh, "", 1, "after writing 0 records", "none of the common hashes", "--partitioner")
	f.expect(Options{Topic: "t", Key: fresh.Key, Tombstone: true}, "", 1, "no partition holds the key")
	f.expect(Options{Topic: "t", Key: user(35), Value: []byte("v")}, "", 1, "none of the common hashes")
	f.expect(Options{Topic: "t", Key: user(45), Tombstone: true}, "", 0, "t-4 at")
	f.expect(Options{Topic: "t"}, "without a key", 0)
	f.properties = []string{"partitioner.ignore.keys=true"}
	f.expect(fresh, "", 0)
	f.properties = []string{"partitioner=fnv1a_random"}
	f.expect(fresh, "", 0, writtenTo("t", keyed.FNV1a, fresh.Key, 7))
	fresh.Partitioner = keyed.CRC32
	f.expect(fresh, "", 0, writtenTo("t", keyed.CRC32, fresh.Key, 7))
	f.properties = []string{"partitioner=md5"}
	f.expect(fresh, "", 1, `"md5" is not one of`)
}

// Idempotence says nothing about the hash, because librdkafka and Sarama can have it too.
func TestOneKeyThatFitsTwoHashes(t *testing.T) {
	f := start(t, weirtest.Topic("t", 7))
	both := &kgo.Record{Topic: "t", Partition: 6, Key: []byte("new"), Value: []byte("v")}
	f.Check(f.ProduceSync(t.Context(), both).FirstErr())
	f.expect(Options{Topic: "t", KeySeparator: ":"}, "new:v\nother:v", 1, "after writing 1 record", "murmur2 and crc32")
}

func TestKeysBehindRecordsWithoutKeys(t *testing.T) {
	f := start(t, weirtest.Topic("long", 2), weirtest.Topic("short", 2))
	f.fill("long", 40, keyed.CRC32, 2)
	var records []*kgo.Record
	for n := range int32(4000) {
		records = append(records, &kgo.Record{Topic: "long", Partition: n % 2, Value: []byte("v")})
	}
	records = append(records, &kgo.Record{Topic: "short", Value: []byte("v")})
	f.Check(f.ProduceSync(t.Context(), records...).FirstErr())
	f.expect(Options{Topic: "long", Key: user(0), Value: []byte("v")}, "", 1, "have no keys", "--partitioner")
	f.expect(Options{Topic: "short", Key: user(0), Value: []byte("v")}, "", 0,
		writtenTo("short", keyed.Murmur2, user(0), 2))
}

func TestSampleIsNoUseOfTheTopic(t *testing.T) {
	f := start(t, weirtest.Topic("t", 3))
	f.fill("t", 40, keyed.CRC32, 3)
	f.expect(Options{Topic: "t", Key: user(0), Tombstone: true}, "", 0)
	f.properties = []string{"client.id=billing"}
	f.expect(Options{Topic: "t", Key: user(1), Tombstone: true}, "", 0)
	use := usage.Read(t.Context(), f.Client, []admin.Topic{f.describe("t")}, time.Minute)[0].Use
	if use.Writes.Last == nil || use.Reads.Last != nil || f.fetches.Load() == 0 {
		t.Errorf("after %d fetches, the use is %+v", f.fetches.Load(), use)
	}
}

func TestWriterWhoMayNotRead(t *testing.T) {
	f := start(t, weirtest.Topic("t", 7), weirtest.Setting("allow.everyone.if.no.acl.found", "true"),
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	acl := kadm.NewACLs().Allow("User:ANONYMOUS").ResourcePatternType(kadm.ACLPatternLiteral).Topics("t")
	results, err := kadm.NewClient(client.Library(f.Client)).CreateACLs(t.Context(), acl.Operations(kadm.OpWrite))
	f.Check(err)
	f.Check(results[0].Err)
	tick := time.Tick(10 * time.Millisecond)
	for !readMissingRights(t.Context(), f.Client, "t")(kmsg.ACLOperationRead) {
		<-tick
	}
	value := Options{Topic: "t", Key: user(0), Value: []byte("v")}
	tombstone := Options{Topic: "t", Key: user(0), Tombstone: true}
	f.expect(value, "", 0, writtenTo("t", keyed.Murmur2, user(0), 7)) // it is empty
	for _, o := range []Options{value, tombstone} {
		f.expect(o, "", 1, "needs READ", "--partitioner")
		if n := f.fetches.Load(); n > 0 {
			t.Errorf("%d fetches were denied", n)
		}
	}
	f.properties = []string{"partitioner=murmur2"}
	f.expect(tombstone, "", 0, writtenTo("t", keyed.Murmur2, user(0), 7))
}

func TestPlacerFollowsAddedPartitions(t *testing.T) {
	f := start(t, weirtest.Topic("t", 3))
	f.fill("t", 40, keyed.CRC32, 3)
	rd := &reader.Reader{Client: f.Client, Topic: f.describe("t"), RetryFor: time.Minute}
	placer := &keyed.Placer{Reader: rd, MayRead: true}
	for _, count := range []int{3, 7} {
		if count > 3 {
			f.Check(admin.AddPartitions(t.Context(), f.Client, "t", int32(count), false))
		}
		for tick := time.Tick(10 * time.Millisecond); len(f.describe("t").Partitions) < count; {
			<-tick
		}
		for n := range 5 {
			in := input{record: &kgo.Record{Key: user(n), Value: []byte("v"), Partition: keyed.Anywhere}}
			placed, err := Options{}.place(t.Context(), placer, count, in)
			f.Check(err)
			if got, want := placed[0].Partition, keyed.CRC32.Partition(user(n), count); got != want {
				t.Errorf("%s goes to partition %d of %d, want %d", user(n), got, count, want)
			}
		}
	}
}

func TestRefusedRecordIsNamed(t *testing.T) {
	f := start(t, weirtest.Topic("t", 2, "cleanup.policy=compact"))
	f.properties = []string{"linger.ms=60000"} // one batch for each partition
	var lines strings.Builder
	for _, line := range []string{`0,"key":"a"`, `1,"key":"b"`, `1,"key":"c"`, `0,"key":"d"`, `1,"key":null`} {
		fmt.Fprintf(&lines, `{"value":"v","partition":%s}`+"\n", line)
	}
	f.expect(Options{Topic: "t", JSON: true, KeepPartitions: true}, lines.String(), 1,
		"2 of 5 records acknowledged; the broker refused line 5: Compacted topic cannot accept message without key",
		"Lines that were not written: 2-3,5\n", "The other lines up to 5 were written")
}

func TestInputStopsAtTheRefusal(t *testing.T) {
	tally := &tally{failed: make(chan struct{})}
	respond := func(code int16) {
		partitions := []kmsg.ProduceResponseTopicPartition{{ErrorCode: code}}
		tally.observe("", &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: partitions}}})
	}
	countSent := func() (sent int) {
		inputs := make(chan []input, 1)
		inputs <- []input{{}, {err: io.EOF}}
		if err := send(t.Context(), inputs, tally, func(input) error { sent++; return nil }); err != nil {
			t.Fatal(err)
		}
		return sent
	}
	respond(kerr.NotLeaderForPartition.Code)
	if countSent() != 1 {
		t.Error("a retriable error stopped the input")
	}
	respond(kerr.InvalidRecord.Code)
	if countSent() != 0 || tally.result("t", nil) == nil {
		t.Error("a line was sent after a refusal, or the stop was taken for a success")
	}
}

// A producer has five batches of a partition in flight, so few batches mean few round trips.
func TestBatchesAreLarge(t *testing.T) {
	f := start(t, weirtest.Topic("t", 1), weirtest.Topic("small", 1, "max.message.bytes=20000"),
		weirtest.Topic("many", 4))
	f.properties = []string{"linger.ms=60000"}
	lines := strings.Repeat(strings.Repeat("x", 199)+"\n", 5000)
	batches, partitions := map[int64]bool{}, map[int32]bool{}
	for _, topic := range []string{"t", "small", "many"} {
		f.expect(Options{Topic: topic}, lines, 0, "Wrote 5000")
	}
	f.visit("t", func(r *reader.Record) { batches[r.Entry.LastOffset()] = true })
	f.visit("many", func(r *reader.Record) { partitions[r.Partition] = true })
	if len(batches) > 10 || len(partitions) < 4 {
		t.Errorf("1 MB went into %d batches, and into %d of 4 partitions", len(batches), len(partitions))
	}
}

func TestTombstoneSaysWhenItErasesNothing(t *testing.T) {
	f := start(t, weirtest.Topic("events", 1), weirtest.Topic("table", 1, "cleanup.policy=compact"))
	f.expect(Options{Topic: "events", Key: user(1), Tombstone: true}, "", 0, "erases nothing")
	compacted := Options{Topic: "table", Key: user(1), Tombstone: true}
	for _, o := range []Options{compacted, {Topic: "events", Value: []byte("v")}} {
		if stderr := f.expect(o, "", 0, "Wrote 1"); strings.Contains(stderr, "erases") {
			t.Errorf("%s: %s", o.Topic, stderr)
		}
	}
}
