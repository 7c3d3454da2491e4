package bench

import (
	"flag"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

var stressTime = flag.Duration("stress", 30*time.Minute, "how long each case of TestNoFalseAlarms runs")

// TestNoFalseAlarms stresses healthy nodes. No broker may be fenced, and no leader or ISR may change.
func TestNoFalseAlarms(t *testing.T) {
	testnode.NeedsNamespaces(t)
	for name, stress := range map[string]func(*testing.T, *hostedCluster){
		"overload": overload,
		"pauses":   pauseNodes,
		"delay": func(t *testing.T, c *hostedCluster) {
			c.Hosts.Delay(t, 50*time.Millisecond, 30*time.Millisecond)
			time.Sleep(*stressTime) // the duration of the soak
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newHostedCluster(t, testnode.Ours)
			for _, n := range c.Nodes {
				n.SetProp(t, "log.retention.check.interval.ms", "10000") // or the full load fills the disk
			}
			c.start(t)
			before, epoch, start := len(c.listFailovers(t)), c.WaitLeader(t, patience, -1).Epoch, time.Now()
			stress(t, c)
			acked, _ := c.writers[0].next("")
			t.Logf("%d probe writes in %v, longest gap %v", acked, *stressTime, c.writers.longestGap(start))
			if changes := c.listFailovers(t)[before:]; len(changes) > 0 {
				t.Errorf("%d changes of brokers and partitions:\n%s", len(changes), strings.Join(changes, "\n"))
			}
			if now := c.WaitLeader(t, patience, -1).Epoch; now != epoch {
				t.Errorf("the quorum epoch went from %d to %d", epoch, now)
			}
			c.writers.verify(t, c.trio)
		})
	}
}

// listFailovers returns the metadata records that fence or unfence a broker, or change a leader or an ISR.
func (c *hostedCluster) listFailovers(t *testing.T) []string {
	segment := filepath.Join(c.Node(1).LogDirs[0], "__cluster_metadata-0", "00000000000000000000.log")
	out := testnode.Weir(t, "", "dump-log", "--cluster-metadata-decoder", "--files", segment)
	found := regexp.MustCompile(`.*"(fenced":-?1|isr":|leader":).*`).FindAllString(out.Stdout, -1)
	var changes []string
	for _, line := range found {
		if strings.Contains(line, "_CHANGE_RECORD") {
			changes = append(changes, line)
		}
	}
	if out.Code != 0 || len(changes) < members { // each broker was unfenced when it started
		t.Fatalf("dump-log exited with %d and lists %d changes: %s", out.Code, len(changes), out.Stderr)
	}
	return changes
}

// overload produces and consumes as fast as possible, beside four busy processes for each core.
func overload(t *testing.T, c *hostedCluster) {
	c.createTopic(t, "load", 12, map[string]*string{
		"segment.bytes":        new("134217728"),
		"retention.bytes":      new("134217728"),
		"file.delete.delay.ms": new("1000"),
	})
	for range 4 * runtime.NumCPU() {
		spin := exec.CommandContext(t.Context(), "sh", "-c", "while :; do :; done")
		spin.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if err := spin.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { spin.Wait() })
	}
	client := c.Client(t, kgo.ConsumeTopics("load"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	var consumed, failed atomic.Int64
	var consuming sync.WaitGroup
	t.Cleanup(consuming.Wait)
	consuming.Go(func() {
		for t.Context().Err() == nil {
			consumed.Add(int64(client.PollFetches(t.Context()).NumRecords()))
		}
	})
	value, produced := make([]byte, 1024), 0
	for start := time.Now(); time.Since(start) < *stressTime; produced++ {
		client.Produce(t.Context(), &kgo.Record{Topic: "load", Value: value}, func(_ *kgo.Record, err error) {
			if err != nil && failed.Add(1) == 1 {
				t.Error(err)
			}
		})
	}
	if err := client.Flush(t.Context()); err != nil {
		t.Error(err)
	}
	t.Logf("records of 1 KiB: %d produced, %d failed, %d consumed", produced, failed.Load(), consumed.Load())
}

// pauseNodes stops a random node for 0.3 s, at random intervals.
func pauseNodes(t *testing.T, c *hostedCluster) {
	random, pauses := rand.New(rand.NewPCG(1, 2)), 0
	for start := time.Now(); time.Since(start) < *stressTime; pauses++ {
		n := c.Nodes[random.IntN(members)]
		n.Signal(t, syscall.SIGSTOP)
		time.Sleep(300 * time.Millisecond) // the pause under test
		n.Signal(t, syscall.SIGCONT)
		time.Sleep(time.Duration(500+random.IntN(10_000)) * time.Millisecond) // time between pauses
	}
	t.Logf("%d pauses", pauses)
}

// TestIdleCPU bounds what failure detection and the scrub cost a cluster without clients. The last release runs at the
// same time, so both meet the same machine.
func TestIdleCPU(t *testing.T) {
	testnode.NeedsNamespaces(t)
	last := startIdleCluster(t, released.Binary(t))
	ours := startIdleCluster(t, testnode.Binary(t))
	time.Sleep(5 * time.Second) // lets startup work finish
	before := map[*hostedCluster]float64{ours: cpu(t, ours), last: cpu(t, last)}
	start := time.Now()
	time.Sleep(30 * time.Second) // the measured interval
	percent := func(c *hostedCluster) float64 { return 100 * (cpu(t, c) - before[c]) / time.Since(start).Seconds() }
	testnode.CheckRatio(t, "the percentage of a core that three idle nodes use", percent(ours), percent(last))
}

func startIdleCluster(t *testing.T, binary string) *hostedCluster {
	c := newHostedCluster(t, testnode.Ours)
	for _, n := range c.Nodes {
		n.SetBinary(binary)
		n.Wipe(t)
	}
	c.Start(t)
	c.Ready(t)
	c.createTopic(t, gapTopic, 6, map[string]*string{})
	return c
}
