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

	"weir/test/harness/released"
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
	ours := b.newFilledRegistry(testnode.Binary(t))
	last := b.newFilledRegistry(released.Binary(t))
	for range 3 {
		b.measureRegistry(ours)
		b.measureRegistry(last)
	}
	testnode.CheckRatio(t, "seconds from a start to a write and a read, with 100,000 schemas",
		median(ours.loadSeconds), median(last.loadSeconds))
	testnode.CheckRatio(t, "peak MB after loading", median(ours.loadedMB), median(last.loadedMB))
	testnode.CheckRatio(t, "peak MB after the lookups", median(ours.finalMB), median(last.finalMB))

	rate := median(ours.lookups)
	bareRate := median(ours.bareLookups)
	ratio := rate / bareRate
	t.Logf("lookups by id: %.0f/s, which is %.2f of a bare server's %.0f/s (at least 0.5)", rate, ratio, bareRate)
	if ratio < 0.5 {
		t.Error("lookups are too slow")
	}
}

// filledRegistry is a node with storedSchemas, and the samples of its runs.
type filledRegistry struct {
	node *testnode.Node

	loadSeconds, loadedMB, lookups, bareLookups, finalMB []float64
}

func (b *Bench) newFilledRegistry(binary string) *filledRegistry {
	n := testnode.New(b, testnode.Options{Binary: binary})
	n.Start(b)
	b.storeSchemas(n)
	n.Stop(b)
	n.EnableRegistry(b)
	return &filledRegistry{node: n}
}

// measureRegistry starts the node, adds to its samples, and stops it.
func (b *Bench) measureRegistry(r *filledRegistry) {
	n := r.node
	schemas := storedSchemas + len(r.loadSeconds) // each run adds one
	start := time.Now()
	n.Launch(b)
	id := b.awaitRegistration(n, schemas+1)
	if id != schemas+1 {
		b.Fatalf("got id %d after %d schemas", id, schemas)
	}
	var response []byte
	b.check(n.Registry(b).Do(b.Context(), http.MethodGet, fmt.Sprint("/schemas/ids/", storedSchemas), nil, &response))
	r.loadSeconds = append(r.loadSeconds, time.Since(start).Seconds())
	r.loadedMB = append(r.loadedMB, b.readPeakMB(n))
	bareAddr := b.readLine(b.startChild(bareHTTPVariable, string(response)))
	for range 3 {
		r.lookups = append(r.lookups, b.measureLookups(n.RegistryAddr()))
		r.bareLookups = append(r.bareLookups, b.measureLookups(bareAddr))
	}
	r.finalMB = append(r.finalMB, b.readPeakMB(n))
	n.Stop(b)
}

func (b *Bench) readPeakMB(n *testnode.Node) float64 {
	peakKiB, err := sumStatus([]int{n.PID()}, "VmHWM")
	b.check(err)
	return float64(peakKiB) * 1024 / 1e6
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
