package console

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"weir/test/harness/testnode"
)

var (
	benchPartitions = flag.Int("partitions", 200, "partitions in TestPagesAndIdleLoad; make bench-console has 10,000")
	benchGroups     = flag.Int("groups", 20, "groups in TestPagesAndIdleLoad; make bench-console has 1,000")
)

const (
	pageGoal      = time.Second
	partitionsPer = 10 // of each topic but the first
	idleWindow    = 10 * time.Second
)

// TestPagesAndIdleLoad opens one page of each kind, each time on a new console, which has no connection and nothing cached.
// "Page" is the time until the document is drawn and its script runs, "complete" until all its regions have loaded too.
func TestPagesAndIdleLoad(t *testing.T) {
	f := start(t, testnode.ClusterOptions{})
	f.fillCluster(*benchPartitions, *benchGroups)
	pages := f.crawl(func(string) {})
	f.checkIdle()
	rounds := 1
	if testnode.Timed() {
		rounds = 3
	}
	report := fmt.Sprintf("%d partitions, %d groups; median of %d\n%8s %8s\n", *benchPartitions, *benchGroups, rounds, "page", "complete")
	for _, address := range pages {
		var drawn, complete []time.Duration
		for range rounds {
			console := startProcess(t, "console", "--listen", "127.0.0.1:0", "--bootstrap-server", bootstrap(f.cluster))
			f.useConsole(console.url)
			first, last := f.measure(address)
			drawn, complete = append(drawn, first), append(complete, last)
			console.stop()
		}
		slices.Sort(drawn)
		slices.Sort(complete)
		report += fmt.Sprintf("%8s %8s  %s\n", drawn[rounds/2], complete[rounds/2], address)
		testnode.CheckDuration(t, address, drawn[rounds/2], pageGoal)
	}
	t.Log(report)
}

func (b *browser) measure(address string) (drawn, complete time.Duration) {
	b.t.Helper()
	b.open(address)
	ms, err := call[[2]float64](b, `async () => {
		const frame = () => new Promise(requestAnimationFrame);
		while (document.querySelector('[aria-busy="true"]') || !performance.getEntriesByName("first-contentful-paint").length) await frame();
		await frame();
		const painted = performance.getEntriesByName("first-contentful-paint")[0].startTime;
		return [Math.max(painted, performance.getEntriesByType("navigation")[0].domContentLoadedEventEnd), performance.now()];
	}`)
	b.check(err)
	if b.count(".state[role=alert]") > 0 {
		b.t.Errorf("%s shows an error:\n%s", address, b.text())
	}
	b.leave()
	return time.Duration(ms[0]) * time.Millisecond, time.Duration(ms[1]) * time.Millisecond
}

// fillCluster creates topics with three replicas and a record in each partition, and groups that have committed offsets.
// The first topic has a tenth of the partitions, and the first group reads it. Both sort first, so links lead to them.
func (f *fixture) fillCluster(partitions, groups int) {
	ctx := f.t.Context()
	topics, sizes := []string{"a-largest"}, map[string]int{"a-largest": max(1, partitions/10)}
	f.populate(names{topic: "with-transaction", record: "record", group: "with-member", client: "client", transaction: "open"})
	for i := range (partitions - sizes[topics[0]]) / partitionsPer {
		topics = append(topics, fmt.Sprintf("topic-%04d", i))
		sizes[topics[i+1]] = partitionsPer
	}
	f.createTopic(topics[0], int32(sizes[topics[0]]))
	for batch := range slices.Chunk(topics[1:], 50) {
		created, err := f.admin.CreateTopics(ctx, partitionsPer, 3, nil, batch...)
		f.check(errors.Join(err, created.Error()))
	}
	var records []*kgo.Record
	for topic, size := range sizes {
		for p := range int32(size) {
			records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: []byte(`{"order": 1}`)})
		}
	}
	producer := f.cluster.Client(f.t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	f.check(producer.ProduceSync(ctx, records...).FirstErr())
	producer.Close()
	var commits errgroup.Group
	commits.SetLimit(16)
	for i := range groups {
		commits.Go(func() error {
			var offsets kadm.Offsets
			topic := topics[i%len(topics)]
			for p := range int32(sizes[topic]) {
				offsets.AddOffset(topic, p, 0, -1)
			}
			return f.admin.CommitAllOffsets(ctx, fmt.Sprintf("group-%04d", i), offsets)
		})
	}
	f.check(commits.Wait())
}

// checkIdle closes the page, and checks that the console then closes its connections and sends nothing.
func (f *fixture) checkIdle() {
	f.leave()
	left := time.Now()
	testnode.Until(f.t, 3*testnode.Patience, "the console to close its connections to the cluster", func() error {
		if n := f.kafkaConnections(); n > 0 {
			return fmt.Errorf("%d are open", n)
		}
		return nil
	})
	closedAfter := time.Since(left)
	writesBefore, cpuBefore := f.console.usage(f.t)
	time.Sleep(idleWindow) // the window in which nothing may happen
	writes, cpu := f.console.usage(f.t)
	f.t.Logf("no page open: connections closed after %s; in the next %s, %d bytes written and %s of CPU",
		closedAfter.Round(time.Second), idleWindow, writes-writesBefore, cpu-cpuBefore)
	const smallestRequest = 14 // Go's runtime wakes itself with a write of 8 bytes
	if writes-writesBefore >= smallestRequest || f.kafkaConnections() > 0 {
		f.t.Error("the console sends requests although no page is open")
	}
}

// kafkaConnections counts the console's sockets whose other end is a node.
func (f *fixture) kafkaConnections() (count int) {
	descriptors, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", f.console.pid))
	f.check(err)
	owned := map[string]bool{}
	for _, path := range descriptors {
		if target, err := os.Readlink(path); err == nil { // it may have been closed since
			owned[target] = true
		}
	}
	for line := range strings.Lines(f.console.proc(f.t, "net/tcp")) {
		fields := strings.Fields(line)
		_, hexPort, _ := strings.Cut(fields[2], ":")
		port, err := strconv.ParseUint(hexPort, 16, 16)
		if err == nil && owned["socket:["+fields[9]+"]"] && strings.Contains(bootstrap(f.cluster)+",", fmt.Sprintf(":%d,", port)) {
			count++
		}
	}
	return count
}

func (p *process) proc(t *testing.T, name string) string {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", p.pid, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// usage returns the bytes that the process has written anywhere, and its CPU time in steps of 10 ms.
func (p *process) usage(t *testing.T) (written int64, cpu time.Duration) {
	var read, user, system int64
	_, ioErr := fmt.Sscanf(p.proc(t, "io"), "rchar: %d\nwchar: %d", &read, &written)
	_, afterName, _ := strings.Cut(p.proc(t, "stat"), ") ")
	_, statErr := fmt.Sscan(strings.Join(strings.Fields(afterName)[11:13], " "), &user, &system)
	if err := errors.Join(ioErr, statErr); err != nil {
		t.Fatal(err)
	}
	return written, time.Duration(user+system) * 10 * time.Millisecond
}
