package consume

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

type fixture struct {
	*testing.T
	cluster *weirtest.Cluster
	c       *client.Client
	base    time.Time
	config  []string
}

func start(t *testing.T, options ...weirtest.Option) *fixture {
	t.Parallel()
	options = append(options, weirtest.Setting("offsets.topic.num.partitions", "1"), weirtest.Setting("transaction.state.log.num.partitions", "1"),
		weirtest.Setting("group.initial.rebalance.delay.ms", "0"))
	f := &fixture{T: t, cluster: weirtest.Start(t, options...), base: time.Now().Add(-time.Hour).Truncate(time.Second)}
	f.c = f.connect()
	return f
}

func (f *fixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) options() client.Options {
	return client.Options{Bootstrap: f.cluster.Bootstrap(), Name: "test", Properties: append([]string{"default.api.timeout.ms=60000"}, f.config...)}
}

func (f *fixture) connect(more ...kgo.Opt) *client.Client {
	c, err := client.Connect(f.options(), append(more, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	f.check(err)
	f.Cleanup(c.Close)
	return c
}

func (f *fixture) at(second int) *time.Time {
	return new(f.base.Add(time.Duration(second) * time.Second))
}

// write writes records whose values are their seconds after the base.
func (f *fixture) write(c *client.Client, topic string, partition int32, seconds ...int) {
	for _, s := range seconds {
		r := &kgo.Record{Topic: topic, Partition: partition, Key: []byte("k"), Value: fmt.Append(nil, s), Timestamp: *f.at(s)}
		f.check(c.ProduceSync(f.Context(), r).FirstErr())
	}
}

func (f *fixture) run(ctx context.Context, stdout io.Writer, o Options) (stderr string, code int) {
	if o.Decoding = func(string) string { return "" }; o.Topics == nil {
		o.Topics = []string{"t"}
	}
	return shorttest.Run(ctx, nil, stdout, func(ctx context.Context, e *cli.Env) error { return Run(ctx, e, f.options(), o) })
}

func (f *fixture) read(o Options) (stdout, stderr string, code int) {
	var out strings.Builder
	stderr, code = f.run(f.Context(), &out, o)
	return strings.Join(strings.Fields(out.String()), " "), stderr, code
}

func (f *fixture) expect(o Options, want string, hints ...string) {
	f.Helper()
	got, stderr, code := f.read(o)
	if got != want || code != 0 || slices.ContainsFunc(hints, func(h string) bool { return !strings.Contains(stderr, h) }) {
		f.Errorf("got %q, exit code %d and %q; want %q and %q", got, code, stderr, want, hints)
	}
}

// await reads until the output is as wanted, for what brokers do in the background.
func (f *fixture) await(o Options, want string) {
	f.Helper()
	timeout := time.After(time.Minute)
	for tick := time.Tick(20 * time.Millisecond); ; <-tick {
		got, stderr, _ := f.read(o)
		if got == want {
			return
		}
		select {
		case <-timeout:
			f.Fatalf("got %q and %q, want %q", got, stderr, want)
		default:
		}
	}
}

// follow returns a function that expects the next line of a running command.
func (f *fixture) follow(o Options) (expect func(string), stop func()) {
	ctx, cancel := context.WithTimeout(f.Context(), 2*time.Minute)
	r, w := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		stderr, _ := f.run(ctx, w, o)
		w.CloseWithError(fmt.Errorf("the command has ended: %s", stderr))
	}()
	stop = func() { cancel(); r.Close(); <-done }
	f.Cleanup(stop)
	lines := bufio.NewReader(r)
	return func(want string) {
		f.Helper()
		if got, err := lines.ReadString('\n'); got != want+"\n" {
			f.Fatalf("got %q, %v; want %q", got, err, want)
		}
	}, stop
}

func TestRanges(t *testing.T) {
	f := start(t, weirtest.Topic("t", 3), weirtest.Topic("other", 1), weirtest.Topic("empty", 2))
	f.write(f.c, "t", 0, 1, 3, 5, 7)
	f.write(f.c, "t", 2, 2, 4, 8)
	f.write(f.c, "other", 0, 6)
	f.expect(Options{}, "1 3 5 7 2 4 8")
	f.expect(Options{Count: 2}, "1 3")
	f.expect(Options{Partitions: []int32{2}}, "2 4 8")
	f.expect(Options{Last: new(4)}, "4 5 7 8")
	f.expect(Options{Last: new(3), Topics: []string{"t", "other", "empty", "t"}}, "6 7 8")
	f.expect(Options{Last: new(99)}, "1 2 3 4 5 7 8")
	f.expect(Options{Last: new(2), Until: f.at(5)}, "3 4")
	f.expect(Options{Last: new(2), Filter: "offset < 1"}, "1 2")
	f.expect(Options{From: reader.Position{Time: f.at(4)}, Until: f.at(8)}, "5 7 4")
	f.expect(Options{From: reader.Position{Time: f.at(9)}}, "")
	f.expect(Options{From: reader.Position{Offset: 3}}, "7", "t-1 ends at offset 0")
	f.expect(Options{Topics: []string{"empty"}, Last: new(5)}, "")

	f.check(admin.DeleteRecords(f.Context(), f.c, map[client.Partition]int64{{Topic: "t"}: 3})[0].Err)
	f.expect(Options{Last: new(99)}, "2 4 7 8")
	f.expect(Options{Partitions: []int32{0}, From: reader.Position{Offset: 1}}, "7", "t-0 begins at offset 3")

	for want, o := range map[string]Options{"did you mean other?": {Topics: []string{"t", "othr"}}, "no partition 3": {Partitions: []int32{3}}} {
		if out, stderr, code := f.read(o); out != "" || code != 1 || !strings.Contains(stderr, want) {
			t.Errorf("got %q, exit code %d and %q; want %q", out, code, stderr, want)
		}
	}
	topics, err := f.c.AllTopics(f.Context(), false)
	f.check(err)
	if groups, err := group.List(f.Context(), f.c, group.Filter{}); len(topics) != 3 || len(groups) > 0 || err != nil {
		t.Errorf("reading has left %d topics and the groups %v (%v)", len(topics), groups, err)
	}
}

func TestTransactions(t *testing.T) {
	f := start(t, weirtest.Topic("t", 1))
	timeout := kgo.TransactionTimeout(10 * time.Minute)
	first, second := f.connect(kgo.TransactionalID("a"), timeout), f.connect(kgo.TransactionalID("b"), timeout)
	f.check(first.BeginTransaction())
	f.write(first, "t", 0, 1)
	f.check(first.EndTransaction(f.Context(), kgo.TryCommit))
	f.await(Options{Last: new(1)}, "1") // the log ends in a marker

	// The stable part of the log ends in an aborted record whose marker lies beyond an open transaction.
	f.check(first.BeginTransaction())
	f.write(first, "t", 0, 2)
	f.check(second.BeginTransaction())
	f.write(second, "t", 0, 3)
	f.check(first.EndTransaction(f.Context(), kgo.TryAbort))
	f.check(first.BeginTransaction())
	f.write(first, "t", 0, 4) // waits for the marker
	f.expect(Options{}, "1", "open transaction at offset 3")
	f.expect(Options{Last: new(1)}, "1")
	f.expect(Options{Group: "g"}, "1")
	f.expect(Options{Committed: new(false)}, "1 2 3 4",
		"1 record of aborted transactions", "2 records whose transaction may still abort")

	following, stop := context.WithTimeout(f.Context(), 2*time.Minute)
	defer stop()
	var hint string
	notify := func(format string, args ...any) {
		hint = fmt.Sprintf(format, args...)
		stop()
	}
	topics, err := short.FindTopics(following, f.c, "t")
	f.check(err)
	stream := reader.NewStream(f.c, topics, reader.Range{Follow: true, Committed: true, Notify: notify})
	stream.Add(topics[0].Partitions[0].Name(), reader.NoOffset)
	for err == nil {
		_, err = stream.Step(following, func(*reader.Record) bool { return true })
	}
	if !strings.Contains(hint, "open transaction at offset 3") {
		t.Errorf("a follower gets the hint %q, and ends with %v", hint, err)
	}

	next, _ := f.follow(Options{Follow: true})
	next("1")
	f.check(second.EndTransaction(f.Context(), kgo.TryCommit))
	next("3")
}

func TestFollowerBeginsAtATimeBehindAnOpenTransaction(t *testing.T) {
	f := start(t, weirtest.Topic("t", 1))
	open := f.connect(kgo.TransactionalID("a"), kgo.TransactionTimeout(10*time.Minute))
	f.check(open.BeginTransaction())
	f.write(open, "t", 0, 1)
	f.write(f.c, "t", 0, 2, 3)
	ctx, cancel := context.WithTimeout(f.Context(), 2*time.Minute)
	defer cancel()
	topics, err := short.FindTopics(ctx, f.c, "t")
	f.check(err)
	since := reader.Position{Time: f.at(3)}
	stream := reader.NewStream(f.c, topics, reader.Range{From: since, Follow: true, Committed: true, Notify: t.Logf})
	stream.Add(topics[0].Partitions[0].Name(), reader.NoOffset)
	var offsets []int64
	step := func() {
		_, err := stream.Step(ctx, func(r *reader.Record) bool {
			offsets = append(offsets, r.Offset)
			return true
		})
		f.check(err)
	}
	step()
	f.check(open.EndTransaction(ctx, kgo.TryCommit))
	for len(offsets) == 0 {
		step()
	}
	if offsets[0] != 2 {
		t.Errorf("got the offsets %v, want only 2", offsets)
	}
}

func TestCompactedTopic(t *testing.T) {
	f := start(t, weirtest.Setting("log.cleaner.backoff.ms", "20"),
		weirtest.Topic("t", 1, "cleanup.policy=compact", "segment.ms=500", "min.cleanable.dirty.ratio=0"))
	f.write(f.c, "t", 0, 1, 2, 3, 4, 5) // each record's timestamp rolls the segment
	f.await(Options{}, "4 5")
	f.expect(Options{Last: new(3)}, "4 5")
	f.expect(Options{From: reader.Position{Offset: 1}, Until: f.at(5)}, "4")
}

func TestFollow(t *testing.T) {
	f := start(t, weirtest.Topic("t", 1))
	f.write(f.c, "t", 0, 1, 2)
	next, _ := f.follow(Options{Last: new(1), Follow: true})
	next("2")
	f.write(f.c, "t", 0, 3)
	next("3")
	f.cluster.Node(1).Restart()
	c := f.connect()
	f.check(admin.AddPartitions(f.Context(), c, "t", 2, false))
	f.await(Options{Partitions: []int32{1, 0}}, "1 2 3")
	f.write(f.connect(), "t", 1, 4)
	next("4")
}

type writerFunc func([]byte)

func (w writerFunc) Write(p []byte) (int, error) {
	w(p)
	return len(p), nil
}

func TestFollowerOfABusyTopicSeesItChange(t *testing.T) {
	f := start(t, weirtest.Topic("t", 1))
	f.write(f.c, "t", 0, 1)
	ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
	defer cancel()
	found := false
	stderr, _ := f.run(ctx, writerFunc(func(printed []byte) {
		switch text := string(printed); {
		case strings.Contains(text, "1"):
			f.check(admin.AddPartitions(f.Context(), f.c, "t", 2, false))
			for topic := (admin.Topic{}); len(topic.Partitions) < 2 && ctx.Err() == nil; {
				topic, _ = admin.DescribeTopic(ctx, f.c, "t") // any error is retried
			}
			f.write(f.connect(), "t", 1, 3)
		case strings.Contains(text, "3"):
			found = true
			cancel()
		}
		f.write(f.c, "t", 0, 2) // the follower always has more to read
	}), Options{Follow: true})
	if !found {
		t.Errorf("the new partition was not read: %s", stderr)
	}
}

type closedPipe struct{}

func (closedPipe) Write([]byte) (int, error) { return 0, syscall.EPIPE }

func TestGroupCommitsWhatWasPrinted(t *testing.T) {
	f := start(t, weirtest.Topic("t", 1))
	f.write(f.c, "t", 0, 1, 2, 3)
	f.expect(Options{Group: "g", Count: 1}, "1")
	if stderr, code := f.run(f.Context(), closedPipe{}, Options{Group: "g"}); code != 0 {
		t.Errorf("a closed pipe: exit code %d, %s", code, stderr)
	}
	f.expect(Options{Group: "g"}, "2 3")
	f.expect(Options{Group: "g", FromBeginning: true}, "", "weir group seek")
	f.expect(Options{Group: "late", From: reader.Position{Offset: math.MaxInt64}}, "")

	f.check(group.Store(f.Context(), f.c, "g", group.Offsets{{Topic: "t"}: 0}))
	f.check(admin.DeleteRecords(f.Context(), f.c, map[client.Partition]int64{{Topic: "t"}: 2})[0].Err)
	f.expect(Options{Group: "g"}, "3", "from offset 0 up to there have been deleted")

	f.write(f.c, "t", 0, 4)
	next, stop := f.follow(Options{Group: "late", Follow: true})
	next("4")
	stop()
	f.expect(Options{Group: "late"}, "")
}

func TestCommitToADeletedTopicIsExplained(t *testing.T) {
	f := start(t, weirtest.Topic("t", 1))
	f.write(f.c, "t", 0, 1)
	deleteTopic := writerFunc(func([]byte) {
		req := kmsg.NewPtrDeleteTopicsRequest()
		req.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: new("t")}}
		resp, err := client.Send[*kmsg.DeleteTopicsResponse](f.Context(), f.c, "deleteTopics", req)
		f.check(err)
		f.check(client.Refused(resp.Topics[0].ErrorCode, nil))
		for err == nil { // until the broker has applied the deletion
			_, err = admin.DescribeTopic(f.Context(), f.c, "t")
		}
	})
	stderr, code := f.run(f.Context(), deleteTopic, Options{Group: "g", Count: 1})
	if code != 1 || !strings.Contains(stderr, "a topic was deleted") || strings.Contains(stderr, "records again") {
		t.Errorf("exit code %d, %s", code, stderr)
	}
}

func TestUnavailableRegistry(t *testing.T) {
	f := start(t, weirtest.Topic("t", 1))
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer registry.Close()
	f.config = []string{"schema.registry.url=" + registry.URL}
	f.write(f.c, "t", 0, 1)
	f.check(f.c.ProduceSync(f.Context(), &kgo.Record{Topic: "t", Key: []byte("k"), Value: []byte("\x00\x00\x00\x00\x07\x04")}).FirstErr())
	f.write(f.c, "t", 0, 3)
	for _, o := range []Options{{}, {Last: new(5)}, {Group: "g"}} {
		o.Filter = "value > 0"
		if _, stderr, code := f.read(o); code != 1 || !strings.Contains(stderr, "cannot test t-0 at offset 1") {
			t.Errorf("%+v: exit code %d, %s", o, code, stderr)
		}
	}
	f.expect(Options{Group: "g", Filter: "key = k"}, "000000000704 3", "offset 1 cannot be decoded")
	if got, stderr, _ := f.read(Options{Last: new(1)}); got != "3" || strings.Contains(stderr, "decoded") {
		t.Errorf("a record that was not printed is reported: %q, %s", got, stderr)
	}
}

func TestAmbiguousProtobufMessageGetsOneWarning(t *testing.T) {
	const file = `syntax = "proto3"; message Event { map<string, string> labels = 1;
		message Paid { int64 paid = 1; } message Refunded { int64 refunded = 1; } }`
	f := start(t, weirtest.Topic("t", 1))
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"schemaType":"PROTOBUF","schema":%q}`, file)
	}))
	defer registry.Close()
	f.config = []string{"schema.registry.url=" + registry.URL}
	for _, index := range []byte{0, 1, 1} { // 1 is Refunded for Java's serializer, and Paid for Go's
		value := append([]byte("\x00\x00\x00\x00\x07\x04\x00"), 2*index, 8, 7)
		f.check(f.c.ProduceSync(f.Context(), &kgo.Record{Topic: "t", Value: value}).FirstErr())
	}
	f.expect(Options{}, `{"paid":7} {"refunded":7} {"refunded":7}`, "offset 1 may be misread", "Event.Paid")
	if _, stderr, _ := f.read(Options{}); strings.Count(stderr, "misread") != 1 {
		t.Error(stderr)
	}
}

func TestOfflinePartitionIsAnError(t *testing.T) {
	f := start(t, weirtest.Nodes(3), weirtest.Setting("default.replication.factor", "1"), weirtest.Topic("t", 3))
	for p := range int32(3) {
		f.write(f.c, "t", p, 1)
	}
	topic, err := admin.DescribeTopic(f.Context(), f.c, "t")
	f.check(err)
	f.cluster.Node(topic.Partitions[1].Leader).Stop()
	f.config = []string{"default.api.timeout.ms=1000"}
	for _, o := range []Options{{}, {Last: new(5)}} {
		f.await(o, "1 1")
		if _, stderr, code := f.read(o); code != 1 {
			t.Errorf("exit code %d, %s", code, stderr)
		}
	}
}

func TestRecordsStayTextOnATerminal(t *testing.T) {
	f := start(t, weirtest.Topic("t", 1))
	const hostile = "a\x1b[2J\u202e\u009b"
	headers := []kgo.RecordHeader{{Key: hostile, Value: []byte(hostile)}}
	for _, value := range []string{hostile, "b\r\u202e", "{\"c\":\"\u202e\"}"} {
		f.check(f.c.ProduceSync(f.Context(), &kgo.Record{Topic: "t", Key: []byte(value), Value: []byte(value), Headers: headers}).FirstErr())
	}
	for _, o := range []Options{{}, {Raw: true}, {Verbose: true}, {JSON: true}, {KeySeparator: ":"}} {
		var out strings.Builder
		o.Terminal = true
		if _, code := f.run(f.Context(), &out, o); code != 0 || strings.Count(out.String(), "\n") != 3 || strings.ContainsAny(out.String(), "\x1b\r\u202e\u009b") {
			t.Errorf("%+v: exit code %d, %q", o, code, out.String())
		}
	}
	f.expect(Options{Raw: true, Count: 1}, hostile)
}
