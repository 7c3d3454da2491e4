package bench

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/sync/errgroup"

	"weir/test/harness/testnode"
)

var registryFlag = flag.Bool("registry", false, "measure the schema registry")

const (
	// bareHTTPVariable makes the benchmark's binary an HTTP server that responds with the variable's value.
	bareHTTPVariable = "WEIR_BENCH_HTTP"
	storedSchemas    = 100_000
)

func newRegistryBench(t *testing.T) *Bench {
	if !*registryFlag {
		t.Skip("needs an idle machine: make bench-registry")
	}
	return &Bench{T: t}
}

// numberedSchema returns an Avro record of ten fields and about 700 bytes. All are compatible with each other.
func numberedSchema(number int) sr.Schema {
	var fields []string
	for i := range 10 {
		fields = append(fields, fmt.Sprintf(`{"name":"field_%06d_%d","type":["null","string"],"default":null}`, number, i))
	}
	return sr.Schema{Schema: `{"type":"record","name":"Event","fields":[` + strings.Join(fields, ",") + `]}`}
}

func (b *Bench) awaitRegistration(n *testnode.Node, number int) (id int) {
	b.Helper()
	client := n.Registry(b)
	testnode.Until(b, testnode.Patience, "a registration", func() (err error) {
		id, err = client.RegisterSchema(b.Context(), "new", numberedSchema(number), -1, -1)
		return err
	})
	return id
}

func TestRegistryFailover(t *testing.T) {
	b := newRegistryBench(t)
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(members, testnode.Member{}), Unset: []string{"offsets.topic.replication.factor"},
	})
	for _, n := range c.Nodes {
		n.EnableRegistry(t)
	}
	c.Start(t)
	number := 0
	registerEverywhere := func() {
		for _, n := range c.Nodes {
			if number++; n.Running() {
				b.awaitRegistration(n, number)
			}
		}
	}
	for range 5 {
		registerEverywhere()
		leader, what := c.WaitRegistryLeader(t), "writes on both survivors of a killed leader"
		if c.WaitLeader(t, patience, -1).Leader == leader.ID {
			what += " that also led the quorum"
		}
		start := time.Now()
		leader.Kill(t)
		registerEverywhere()
		testnode.CheckDuration(t, what, time.Since(start), 2*time.Second)
		leader.Start(t)
	}
}

func TestRegistryLoadAndLookups(t *testing.T) {
	b := newRegistryBench(t)
	n := testnode.New(t, testnode.Options{})
	n.Start(t)
	b.storeSchemas(n)
	n.Stop(t)
	n.EnableRegistry(t)

	start := time.Now()
	n.Launch(t)
	if id := b.awaitRegistration(n, 0); id != storedSchemas+1 {
		t.Fatalf("got id %d after %d schemas", id, storedSchemas)
	}
	var response []byte
	b.check(n.Registry(t).Do(t.Context(), http.MethodGet, fmt.Sprint("/schemas/ids/", storedSchemas), nil, &response))
	testnode.CheckDuration(t, "from the process's start to a write and a read, with 100,000 schemas", time.Since(start), 5*time.Second)
	b.checkRegistryMemory(n, "loading")

	bareAddr := b.readLine(b.startChild(bareHTTPVariable, string(response)))
	var ours, bare []float64
	for range 3 {
		ours, bare = append(ours, b.measureLookups(n.RegistryAddr())), append(bare, b.measureLookups(bareAddr))
	}
	ratio := median(ours) / median(bare)
	t.Logf("lookups by id: %.0f/s, which is %.2f of a bare server's %.0f/s (at least 0.5)", median(ours), ratio, median(bare))
	if ratio < 0.5 {
		t.Error("lookups are too slow")
	}
	b.checkRegistryMemory(n, "the lookups")
}

func (b *Bench) checkRegistryMemory(n *testnode.Node, after string) {
	b.Helper()
	const limitMB = 300
	peakKiB, err := sumStatus([]int{n.PID()}, "VmHWM")
	b.check(err)
	peakMB, report := float64(peakKiB)*1024/1e6, b.Logf
	if peakMB > limitMB {
		report = b.Errorf
	}
	report("the node's peak memory after %s: %.1f MB (limit %d MB)", after, peakMB, limitMB)
}

// storeSchemas writes the topic as another registry would have left it, with five versions in each subject.
func (b *Bench) storeSchemas(n *testnode.Node) {
	_, err := n.Admin(b).CreateTopic(b.Context(), 1, 1, map[string]*string{"cleanup.policy": new("compact")}, "_schemas")
	b.check(err)
	var records []*kgo.Record
	for i := range storedSchemas {
		version := fmt.Sprintf(`"subject":"topic%d-value","version":%d`, i/5, i%5+1)
		records = append(records, kgo.KeyStringRecord(`{"keytype":"SCHEMA",`+version+`,"magic":1}`,
			fmt.Sprintf(`{%s,"id":%d,"schema":%q,"deleted":false}`, version, i+1, numberedSchema(i+1).Schema)))
	}
	const oneRecordBytes = 1500 // a registry writes a batch for each schema
	client := n.Client(b, kgo.DefaultProduceTopic("_schemas"), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(oneRecordBytes))
	defer client.Close()
	b.check(client.ProduceSync(b.Context(), records...).FirstErr())
}

// measureLookups returns the lookups of random ids per second. It avoids http.Client, which costs more than either server.
func (b *Bench) measureLookups(addr string) float64 {
	var done atomic.Int64
	var clients errgroup.Group
	start := time.Now()
	for range 16 {
		conn, err := net.Dial("tcp", addr)
		b.check(err)
		clients.Go(func() error {
			defer conn.Close()
			for reader := bufio.NewReader(conn); time.Since(start) < time.Second; done.Add(1) {
				if _, err := fmt.Fprintf(conn, "GET /schemas/ids/%d HTTP/1.1\r\nHost: %s\r\n\r\n", 1+rand.IntN(storedSchemas), addr); err != nil {
					return err
				}
				response, err := http.ReadResponse(reader, nil)
				if err != nil {
					return err
				}
				if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode != http.StatusOK {
					return fmt.Errorf("status %s: %v", response.Status, err)
				}
			}
			return nil
		})
	}
	b.check(clients.Wait())
	return float64(done.Load()) / time.Since(start).Seconds()
}

func serveBareHTTP(response string) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Println(listener.Addr())
	return http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
		io.WriteString(w, response)
	}))
}
