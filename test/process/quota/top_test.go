package quota

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	adminclient "weir/internal/ops/admin/client"
	adminload "weir/internal/ops/admin/load"
	"weir/test/harness/testnode"
)

type topRow struct {
	ClientID, Kind, Error                    string
	Connections                              int
	RequestsPerSecond, Busy, ErrorsPerSecond float64
}

func runTop(t *testing.T, n *testnode.Node) map[string]topRow {
	out := testnode.Weir(t, "", "top", "-b", n.Addr, "--output", "json")
	var rows []topRow
	if err := json.Unmarshal([]byte(out.Stdout), &rows); err != nil {
		t.Fatalf("%v: %+v", err, out)
	}
	byID := map[string]topRow{}
	for _, r := range rows {
		byID[r.ClientID] = r
	}
	return byID
}

func readUse(t *testing.T, n *testnode.Node, topic string) *adminload.TopicUse {
	c, err := adminclient.Connect(adminclient.Options{Bootstrap: n.Addr, Name: "test"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	uses, err := adminload.ReadTopicUse(t.Context(), c, topic)
	if err != nil || len(uses[topic].Unmeasured) > 0 {
		t.Fatal(err, uses[topic])
	}
	return uses[topic]
}

func TestTopAndTopicUse(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{})
	n.Start(t)
	if _, err := n.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	const disguised, garbled = "broker-1-fetcher-0", "a\x1b[2J\xff"
	writer := n.Client(t, kgo.ClientID(disguised))
	if err := writer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	orders := kgo.ConsumeTopics("orders")
	reader := n.Client(t, orders, kgo.ClientID("weir-backup"), kgo.FetchMaxWait(100*time.Millisecond))
	console := n.Client(t, orders, kgo.ClientID("weir-console"), kgo.SoftwareNameAndVersion("weir", "1"))
	for _, c := range []*kgo.Client{reader, console} {
		if err := c.PollFetches(t.Context()).Err(); err != nil {
			t.Fatal(err)
		}
	}
	missing := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("missing")}}}
	lost := n.Client(t, kgo.ClientID(garbled))
	testnode.Until(t, testnode.Patience, "the error", func() error {
		_, err := lost.Request(t.Context(), missing)
		if rows := runTop(t, n); rows[`"a\x1b[2J\xff"`].ErrorsPerSecond == 0 {
			return fmt.Errorf("%v, %+v", err, rows)
		}
		return nil
	})
	if got := runTop(t, n)[`"a\x1b[2J\xff"`].Error; got != "UNKNOWN_TOPIC_OR_PARTITION" {
		t.Errorf("the error is %q", got)
	}
	if rows := runTop(t, n); rows[disguised].Kind != "application" || rows["weir-console"].Kind != "tool" {
		t.Errorf("rows: %+v", rows)
	}
	for _, by := range []string{"client", "user", "address", "topic"} {
		out := testnode.Weir(t, "", "top", "-b", n.Addr, "--by", by)
		if t.Log("\n" + out.Stdout); out.Code != 0 || strings.Contains(out.Stdout, "\x1b") {
			t.Errorf("by %s: %+v", by, out)
		}
	}
	reader.Close()
	console.Close()

	before := readUse(t, n, "orders")
	n.Stop(t)
	n.Start(t)
	after := readUse(t, n, "orders")
	if len(after.Writes.Users) != 1 || len(after.Reads.Users) != 1 || after.Reads.Users[0].ID != "weir-backup" {
		t.Errorf("after a restart: %+v", after)
	}
	if after.WatchedMs < before.WatchedMs || after.WatchedMs < after.Writes.Last.AgeMs {
		t.Errorf("watched for %d ms, and for %d ms after a restart", before.WatchedMs, after.WatchedMs)
	}
	n.Kill(t)
	n.Start(t)
	if got := readUse(t, n, "orders"); got.WatchedMs >= got.Writes.Last.AgeMs {
		t.Errorf("watching has continued over a crash: %+v", got)
	}
}

// sendMetadata asks for all topics over a new connection until the test ends, and counts the responses.
func sendMetadata(t *testing.T, wg *sync.WaitGroup, address, id string, pause time.Duration, done *atomic.Int64) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	format := kmsg.NewRequestFormatter(kmsg.FormatterClientID(id))
	request := format.AppendRequest(nil, &kmsg.MetadataRequest{Version: 4}, 0)
	wg.Go(func() {
		defer conn.Close()
		for size := make([]byte, 4); t.Context().Err() == nil; done.Add(1) {
			conn.Write(request)
			if _, err := io.ReadFull(conn, size); err != nil {
				return
			}
			io.CopyN(io.Discard, conn, int64(size[1])<<16|int64(size[2])<<8|int64(size[3]))
			select {
			case <-time.After(pause):
			case <-t.Context().Done():
			}
		}
	})
}

func TestTopWith5000Connections(t *testing.T) {
	if !testnode.Full() {
		t.Skip("needs WEIR_FULL=1")
	}
	n := testnode.New(t, testnode.Options{})
	n.Start(t)
	if _, err := n.Admin(t).CreateTopic(t.Context(), 300, 1, nil, "wide"); err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	var quiet, steady, loop atomic.Int64
	for i := range 5000 {
		sendMetadata(t, &wg, n.Addr, fmt.Sprint("quiet-", i), time.Hour, &quiet)
	}
	sendMetadata(t, &wg, n.Addr, "steady", 100*time.Millisecond, &steady)
	for range 24 {
		sendMetadata(t, &wg, n.Addr, "loop", 0, &loop)
	}
	time.Sleep(5 * time.Second) // the start leaves the broker's window
	began, steadyAtStart, loopAtStart := time.Now(), steady.Load(), loop.Load()
	time.Sleep(12 * time.Second) // the length of that window
	seconds := time.Since(began).Seconds()
	want := map[string]float64{
		"steady": float64(steady.Load()-steadyAtStart) / seconds, "loop": float64(loop.Load()-loopAtStart) / seconds,
	}
	began = time.Now()
	rows := runTop(t, n)
	t.Logf("weir top took %v", time.Since(began))
	testnode.CheckDuration(t, "weir top", time.Since(began), 2*time.Second)
	for id, rate := range want {
		got := rows[id].RequestsPerSecond
		if t.Logf("%s sends %.1f requests a second: %+v", id, rate, rows[id]); math.Abs(got-rate) > rate/10 {
			t.Errorf("%s: got %.1f requests a second, want %.1f", id, got, rate)
		}
	}
	var busy []float64
	for _, r := range rows {
		busy = append(busy, r.Busy)
	}
	if rows["loop"].Busy != slices.Max(busy) || rows["loop"].Connections != 24 {
		t.Errorf("the loop is not first: %+v", rows["loop"])
	}
}
