package weirtest_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"weir/weirtest"
)

const topic = "orders"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

func testContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func connect(t testing.TB, addrs []string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(addrs...), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(10 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }),
		kgo.RequestRetries(math.MaxInt), // the default of 20 would be used up in 200 ms; the retry timeout still applies
		kgo.FetchMaxWait(50 * time.Millisecond), kgo.DisableClientMetrics(),
	}, opts...)...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

// produce writes one record to each of three partitions, and returns their values.
func produce(t testing.TB, client *kgo.Client, name string) (values []string) {
	t.Helper()
	var records []*kgo.Record
	for p := range int32(3) {
		values = append(values, fmt.Sprint(name, "-", p))
		records = append(records, &kgo.Record{Partition: p, Value: []byte(values[p])})
	}
	must(t, client.ProduceSync(testContext(t), records...).FirstErr())
	return values
}

func wantRecords(t testing.TB, c *weirtest.Cluster, want []string, opts ...kgo.Opt) {
	t.Helper()
	client, ctx := connect(t, c.Addrs(), append(opts, kgo.ConsumeTopics(topic))...), testContext(t)
	defer client.Close() // at cleanup the nodes may be dead, and leaving the group would wait for timeouts
	var got []string
	for len(got) < len(want) {
		fetches := client.PollFetches(ctx)
		must(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("consumed %q, want %q", got, want)
	}
}

func TestEveryNodeIsReadyAfterStart(t *testing.T) {
	t.Parallel()
	c := weirtest.Start(t, weirtest.Nodes(3), weirtest.Topic(topic, 3, "retention.ms=1234567"), weirtest.Setting("message.max.bytes", "5000"))
	for _, addr := range strings.Split(c.Bootstrap(), ",") {
		m, err := kadm.NewClient(connect(t, []string{addr}, kgo.RequestRetries(0))).Metadata(testContext(t), topic)
		must(t, err)
		if len(m.Brokers) != 3 || len(m.Topics[topic].Partitions) != 3 {
			t.Fatalf("%s knows %+v", addr, m)
		}
		for _, b := range m.Brokers {
			if got := fmt.Sprintf("%s:%d", b.Host, b.Port); got != c.Node(b.NodeID).Addr() {
				t.Errorf("node %d is advertised at %s, but Addr is %s", b.NodeID, got, c.Node(b.NodeID).Addr())
			}
		}
		for _, p := range m.Topics[topic].Partitions {
			if p.Leader < 1 || len(p.ISR) != 3 {
				t.Errorf("%s knows %+v", addr, p)
			}
		}
	}
	client := connect(t, c.Addrs(), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
	produce(t, client, "first")
	configs, err := kadm.NewClient(client).DescribeTopicConfigs(testContext(t), topic)
	must(t, err)
	got := map[string]string{}
	for _, config := range configs[0].Configs {
		got[config.Key] = config.MaybeValue()
	}
	if got["retention.ms"] != "1234567" || got["max.message.bytes"] != "5000" {
		t.Errorf("the topic's configuration is %v", got)
	}
}

func TestFirstElectionNeedsNoTimeout(t *testing.T) {
	t.Parallel()
	c := weirtest.Start(t, weirtest.Nodes(3), weirtest.Topic(topic, 3), weirtest.Setting("controller.quorum.election.timeout.ms", "600000"))
	produce(t, connect(t, c.Addrs()), "a")
}

func TestTransactionsAndGroups(t *testing.T) {
	t.Parallel()
	for nodes := 1; nodes <= 3; nodes++ {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			t.Parallel()
			c := weirtest.Start(t, weirtest.Nodes(nodes), weirtest.Topic(topic, 3))
			client := connect(t, c.Addrs(), kgo.TransactionalID("writer"))
			must(t, client.BeginTransaction())
			want := produce(t, client, "committed")
			must(t, client.EndTransaction(testContext(t), kgo.TryCommit))
			wantRecords(t, c, want, kgo.ConsumerGroup("readers"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		})
	}
}

func TestRecordsSurviveRestarts(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*weirtest.Node){"stop": (*weirtest.Node).Stop, "kill": (*weirtest.Node).Kill} {
		t.Run(name+" each node", func(t *testing.T) {
			t.Parallel()
			c := weirtest.Start(t, weirtest.Nodes(3), weirtest.Topic(topic, 3, "min.insync.replicas=2"))
			client := connect(t, c.Addrs())
			want := produce(t, client, "before")
			for id := int32(1); id <= 3; id++ {
				end(c.Node(id))
				end(c.Node(id)) // does nothing
				if _, err := net.Dial("tcp", c.Node(id).Addr()); !errors.Is(err, syscall.ECONNREFUSED) {
					t.Errorf("dialing node %d while it is down: %v", id, err)
				}
				want = append(want, produce(t, client, fmt.Sprint("without ", id))...)
				c.Node(id).Restart()
			}
			wantRecords(t, c, want)
		})
		for _, nodes := range []int32{1, 3} {
			t.Run(fmt.Sprint(name, " all of ", nodes), func(t *testing.T) {
				t.Parallel()
				c := weirtest.Start(t, weirtest.Nodes(int(nodes)), weirtest.Topic(topic, 3))
				client := connect(t, c.Addrs())
				want := produce(t, client, "before")
				for id := range nodes {
					end(c.Node(id + 1))
				}
				for id := range nodes {
					c.Node(id + 1).Restart()
				}
				wantRecords(t, c, append(want, produce(t, client, "after")...))
			})
		}
	}
}

func TestOnlyStopLeavesCleanData(t *testing.T) {
	t.Parallel()
	for want, end := range map[int]func(*weirtest.Node){1: (*weirtest.Node).Stop, 0: (*weirtest.Node).Kill} {
		runFake(t, func(f testing.TB) {
			c := weirtest.Start(f)
			end(c.Node(1))
			markers, err := filepath.Glob(filepath.Join(c.Dir(), "*", ".kafka_cleanshutdown"))
			if err != nil || len(markers) != want {
				t.Errorf("found the markers %q, want %d: %v", markers, want, err)
			}
		}).wantPassed(t)
	}
}

func TestSASL(t *testing.T) {
	t.Parallel()
	c := weirtest.Start(t, weirtest.Topic(topic, 3),
		weirtest.Setting("listener.security.protocol.map", "CLIENT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT"),
		weirtest.Setting("sasl.enabled.mechanisms", "PLAIN"),
		weirtest.Setting("listener.name.client.plain.sasl.jaas.config",
			`org.apache.kafka.common.security.plain.PlainLoginModule required user_app="secret";`))
	login := func(password string) kgo.Opt { return kgo.SASL(plain.Auth{User: "app", Pass: password}.AsMechanism()) }
	wantRecords(t, c, produce(t, connect(t, c.Addrs(), login("secret")), "a"), login("secret"))
	if err := connect(t, c.Addrs(), login("wrong")).Ping(testContext(t)); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("with a wrong password: %v", err)
	}
}

func TestMistakesFailTheTest(t *testing.T) {
	t.Parallel()
	for want, option := range map[string]weirtest.Option{
		"1 to 9 nodes":                      weirtest.Nodes(0),
		"did you mean num.partitions":       weirtest.Setting("num.partition", "2"),
		"num.partitions":                    weirtest.Setting("num.partitions", "many"),
		"Start chooses":                     weirtest.Setting("log.dirs", "data"),
		"starting node 1: replica.selector": weirtest.Setting("replica.selector.class", "Custom"),
		"not of the form key=value":         weirtest.Topic(topic, 1, "compact"),
		`creating topic "a b"`:              weirtest.Topic("a b", 1),
		"no.such.key":                       weirtest.Topic(topic, 1, "no.such.key=1"),
		"there is no node 2":                weirtest.Nodes(1),
	} {
		f := runFake(t, func(f testing.TB) { weirtest.Start(f, option).Node(2) })
		if first, _, _ := strings.Cut(f.output.String(), "\n"); !f.failed || !strings.Contains(first, want) {
			t.Errorf("want a failure with %q, got %q", want, first)
		}
	}
}

func TestLogIsPrintedOnlyOnFailure(t *testing.T) {
	t.Parallel()
	runFake(t, func(f testing.TB) { weirtest.Start(f) }).wantPassed(t)
	f := runFake(t, func(f testing.TB) {
		weirtest.Start(f)
		f.Errorf("a failure")
	})
	if log := f.output.String(); !strings.Contains(log, "[node 1] ") || !strings.Contains(log, "registered with the controller") {
		t.Errorf("the output is %q", log)
	}
}

// It is not parallel, so that no other test has goroutines or files meanwhile.
func TestNothingIsLeft(t *testing.T) {
	life := func(f testing.TB) {
		c := weirtest.Start(f, weirtest.Nodes(3), weirtest.Topic(topic, 3))
		wantRecords(f, c, produce(f, connect(f, c.Addrs()), "a"), kgo.ConsumerGroup("readers"))
		c.Node(3).Restart()
		c.Node(1).Kill()
		c.Node(2).Kill()
		c.Node(3).Kill()
		c.Node(1).Restart() // still waits for a majority at the end
	}
	runFake(t, func(f testing.TB) { weirtest.Start(f) }).wantPassed(t) // the runtime opens its poller once
	defer debug.SetGCPercent(debug.SetGCPercent(-1))                   // finalizers would close leaked files
	before := openFiles(t)
	runFake(t, life).wantPassed(t)
	for deadline := time.Now().Add(10 * time.Second); ; {
		stacks := make([]byte, 1<<20)
		stacks = stacks[:runtime.Stack(stacks, true)]
		files := openFiles(t)
		if files <= before && !strings.Contains(string(stacks), "weir/internal/") && !strings.Contains(string(stacks), "weir/weirtest.") {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d files are open, %d before; goroutines:\n%s", files, before, stacks)
		}
		time.Sleep(10 * time.Millisecond) // goroutines that were told to end need a moment
	}
}

func openFiles(t *testing.T) int {
	files, err := os.ReadDir("/dev/fd")
	must(t, err)
	return len(files)
}
