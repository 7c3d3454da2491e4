package mirroring

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

const linesTopic, countsTopic = "lines", "counts"

// wordCount is an exactly-once application of Kafka Streams, with a repartition topic and a store that it restores from its changelog.
type wordCount struct {
	cmd   *exec.Cmd
	stdin io.Closer // the program ends with its input
	gone  chan struct{}
}

func startWordCount(t *testing.T, s *site) *wordCount {
	dir := testnode.TempDir(t)
	file := filepath.Join(dir, "streams.properties")
	// The timeout suits a busy machine.
	const properties = "replication.factor=1\nnum.stream.threads=1\ntransaction.timeout.ms=120000\n"
	check(t, os.WriteFile(file, []byte(properties), 0o600))
	w := &wordCount{gone: make(chan struct{})}
	w.cmd = clientlib.JavaProgram(t, clientlib.JavaLibrary(t, "kafka-streams", clientlib.JavaVersion), "WordCount",
		[]string{"../clients/testdata/java/WordCount.java"}, s.servers[0], linesTopic, countsTopic, filepath.Join(dir, "state"), "classic", file)
	var output strings.Builder
	w.cmd.Stdout, w.cmd.Stderr, w.cmd.SysProcAttr = &output, &output, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var err error
	w.stdin, err = w.cmd.StdinPipe()
	check(t, err)
	check(t, w.cmd.Start())
	go func() {
		_ = w.cmd.Wait() // it is killed
		close(w.gone)
	}()
	t.Cleanup(func() {
		if w.kill(); t.Failed() {
			t.Logf("WordCount:\n%s", &output)
		}
	})
	return w
}

func (w *wordCount) kill() {
	_ = w.cmd.Process.Kill() // fails if it has ended
	<-w.gone
}

// tally follows the committed counts on one site from their start. Each line has the word "all" and a word of its own.
type tally struct {
	client *kgo.Client
	counts map[string]int
}

func newTally(t *testing.T, s *site) *tally {
	client, err := s.connect(kgo.ConsumeTopics(countsTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	check(t, err)
	t.Cleanup(client.Close)
	return &tally{client, map[string]int{}}
}

// poll requires each count to follow the one before it, and no line to be counted twice.
func (c *tally) poll(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	for _, r := range c.client.PollFetches(ctx).Records() { // errors show as a lack of progress
		word := string(r.Key)
		if c.counts[word]++; string(r.Value) != strconv.Itoa(c.counts[word]) || word != "all" && c.counts[word] > 1 {
			t.Fatalf("the count of %s is %s after %d", word, r.Value, c.counts[word]-1)
		}
	}
}

func lines(from, to int) (records []kgo.Record) {
	for i := from; i < to; i++ {
		records = append(records, kgo.Record{Topic: linesTopic, Partition: int32(i % partitions), Value: fmt.Append(nil, "all line-", i)})
	}
	return records
}

func TestExactlyOnceApplicationMovesByPromotion(t *testing.T) {
	testnode.NeedsInterop(t)
	start := func(id string, system testnode.System) *site {
		c := testnode.NewCluster(t, testnode.ClusterOptions{ClusterID: id, Members: []testnode.Member{{System: system}}, Props: smallCluster(1)})
		c.Start(t)
		return siteOf(c)
	}
	source, target := start(testnode.ClusterID, testnode.Apache), start(destinationID, testnode.Ours)
	source.createTopic(t, linesTopic, partitions)
	source.createTopic(t, countsTopic, partitions)
	target.link(t, source)

	// The application crashes under load, once the mirror has some of its results.
	app, seen, sent := startWordCount(t, source), newTally(t, target), 0
	testnode.Until(t, patience, "results in the mirror", func() error {
		source.produce(t, lines(sent, sent+4))
		sent += 4
		if seen.poll(t); seen.counts["all"] < 200 {
			return fmt.Errorf("%d of %d lines are counted", seen.counts["all"], sent)
		}
		return nil
	})
	app.kill()
	source.produce(t, lines(sent, sent+20))
	var transactions kadm.ListedTransactions
	source.administer(t, "the transactions", func(ctx context.Context, admin *kadm.Client) (err error) {
		transactions, err = admin.ListTransactions(ctx, nil, nil)
		return err
	})
	for id, txn := range transactions {
		t.Logf("the application has left %s in the state %s", id, txn.State)
		source.fence(t, id) // in place of its timeout
	}
	target.promote(t)
	source.stop(t)

	// A line that is processed again comes before the new ones in its partition.
	target.produce(t, lines(sent+20, sent+60))
	sent += 60
	startWordCount(t, target)
	testnode.Until(t, patience, "all results", func() error {
		if seen.poll(t); seen.counts["all"] < sent || len(seen.counts) <= sent {
			return fmt.Errorf("of %d lines, %d are counted in all and %d by themselves", sent, seen.counts["all"], len(seen.counts)-1)
		}
		return nil
	})
	if seen.counts["all"] != sent {
		t.Errorf("%d lines are counted %d times", sent, seen.counts["all"])
	}
	t.Logf("%d lines are counted exactly once", sent)
}
