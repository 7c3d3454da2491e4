package backup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

const (
	linesTopic  = "lines"
	countsTopic = "counts"
	// Each line has this word, and one of its own.
	commonWord = "all"
)

// startWordCount starts an exactly-once application with a repartition topic and a store on disk.
// It returns a function that stops the application gracefully.
func startWordCount(t *testing.T, c *testnode.Cluster, stateDir string) (stop func()) {
	// The application trims its repartition topic often, so that it does so during the runs.
	const properties = "replication.factor=1\nnum.stream.threads=1\ntransaction.timeout.ms=120000\n" +
		"repartition.purge.interval.ms=1000\nword.count.on.disk=true\n"
	file := filepath.Join(t.TempDir(), "streams.properties")
	check(t, os.WriteFile(file, []byte(properties), 0o600))
	cmd := clientlib.JavaProgram(t, clientlib.JavaLibrary(t, "kafka-streams", clientlib.JavaVersion),
		"WordCount", []string{"../../kafka/clients/testdata/java/WordCount.java"},
		joinAddresses(c), linesTopic, countsTopic, stateDir, "classic", file)
	input, err := cmd.StdinPipe()
	check(t, err)
	app := startProcess(t, cmd)
	t.Cleanup(func() {
		app.killAfter(0)
		if t.Failed() {
			t.Logf("WordCount:\n%s", &app.output)
		}
	})
	return func() {
		check(t, input.Close())
		app.expectSuccess(t)
	}
}

// writeLines writes until the returned function is called.
func writeLines(t *testing.T, client *kgo.Client) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		tick := time.Tick(5 * time.Millisecond)
		for i := int32(0); ctx.Err() == nil; i++ {
			<-tick
			line := fmt.Append(nil, commonWord, " line-", i)
			record := &kgo.Record{Topic: linesTopic, Partition: i % partitions, Value: line}
			err := client.ProduceSync(ctx, record).FirstErr()
			if err != nil && ctx.Err() == nil {
				t.Errorf("writing a line: %v", err)
				return
			}
		}
	})
	t.Cleanup(writer.Wait)
	return cancel
}

// tally follows the latest committed count of each word.
type tally struct {
	client *kgo.Client
	counts map[string]int
}

func newTally(t *testing.T, c *testnode.Cluster) tally {
	return tally{client: connect(t, c, kgo.ConsumeTopics(countsTopic)), counts: map[string]int{}}
}

func (y tally) await(t *testing.T, word string, atLeast int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	for y.counts[word] < atLeast {
		fetches := y.client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%s has the count %d, want %d: %v", word, y.counts[word], atLeast, err)
		}
		for _, r := range fetches.Records() {
			count, err := strconv.Atoi(string(r.Value))
			check(t, err)
			y.counts[string(r.Key)] = count
		}
	}
}

func TestStreamsResumesWithoutSkipping(t *testing.T) {
	testnode.NeedsInterop(t)
	p := newDirectory(t)
	c := formatCluster(t, testnode.Ours, 1, testnode.ClusterID)
	c.Start(t)
	client := connect(t, c)
	createTopic(t, kadm.NewClient(client), linesTopic, partitions, nil)
	createTopic(t, kadm.NewClient(client), countsTopic, partitions, nil)
	stopApp := startWordCount(t, c, t.TempDir())
	stopLines := writeLines(t, client)
	seen := newTally(t, c)
	const points = 3
	for range points {
		seen.await(t, commonWord, seen.counts[commonWord]+500)
		p.startBackup(t, c).expectSuccess(t)
	}
	stopLines()
	stopApp()
	c.Node(1).Kill(t)

	for name, point := range map[string]int64{"offline": points - 1, "running": points} {
		t.Run(name, func(t *testing.T) {
			restored := formatCluster(t, testnode.Ours, 1, restoredID)
			restorers[name](p, t, restored, point)
			resumeWordCount(t, restored, t.TempDir())
		})
	}
}

func resumeWordCount(t *testing.T, c *testnode.Cluster, stateDir string) {
	lines := readTopics(t, c, linesTopic)
	client := connect(t, c)
	if len(fetchOffsets(t, kadm.NewClient(client), "word-count")[linesTopic]) == 0 {
		t.Fatal("the application has lost its offsets")
	}
	// These words follow all others through every partition of the repartition topic.
	const lastWords = "a b c d e f g h i j k l m n o p"
	for p := range int32(partitions) {
		record := &kgo.Record{Topic: linesTopic, Partition: p, Value: []byte(lastWords)}
		check(t, client.ProduceSync(t.Context(), record).FirstErr())
	}
	startWordCount(t, c, stateDir)
	seen := newTally(t, c)
	for word := range strings.FieldsSeq(lastWords) {
		seen.await(t, word, partitions)
	}

	var skipped, repeated int
	for _, line := range lines {
		count := seen.counts[strings.Fields(string(line.Value))[1]]
		if count == 0 {
			skipped++
		} else if count > 1 {
			repeated++
		}
	}
	total := seen.counts[commonWord]
	t.Logf("of %d lines, %d are skipped and %d repeated; the total is %d", len(lines), skipped, repeated, total)
	if skipped > 0 || total < len(lines) {
		t.Error("the application has skipped input or lost state")
	}
}
