package migration

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

const (
	wordCountID  = "word-count"
	linesTopic   = "lines"
	countsTopic  = "counts"
	wordsPerLine = 10
)

// wordCount is an exactly-once application of Kafka Streams, and a producer that sends it the same line again and again.
type wordCount struct {
	protocol string
	client   *kgo.Client
	stdin    io.Closer  // the program ends with its input
	ended    chan error // the program's result

	lines    atomic.Int64 // acknowledged
	stopFeed context.CancelFunc
	fed      chan error
	counts   map[string]int64 // the last committed count of each word
}

func startWordCount(t *testing.T, load *workload, protocol string) *wordCount {
	w := &wordCount{protocol: protocol, ended: make(chan error, 1), fed: make(chan error, 1), counts: map[string]int64{}}
	load.createTopic(t, linesTopic, partitions, nil)
	load.createTopic(t, countsTopic, partitions, nil)
	w.client = load.cluster.ClientAs(t, appUser, kgo.DefaultProduceTopic(linesTopic), kgo.UnknownTopicRetries(-1),
		kgo.ConsumeTopics(countsTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(200*time.Millisecond))
	var feeding context.Context
	feeding, w.stopFeed = context.WithCancel(t.Context())
	go func() { w.fed <- w.feed(t.Context(), feeding.Done()) }()
	w.launch(t, load.cluster)
	return w
}

func (w *wordCount) launch(t *testing.T, c *cluster) {
	dir := testnode.TempDir(t)
	properties := "commit.interval.ms=1000\ntransaction.timeout.ms=60000\n" // the defaults are too short for a busy machine
	if c.Secured != nil {
		login, err := os.ReadFile(c.Secured.ClientProperties(appUser))
		check(t, err)
		properties += string(login)
	}
	file := filepath.Join(dir, "streams.properties")
	check(t, os.WriteFile(file, []byte(properties), 0o600))
	args := []string{c.servers, linesTopic, countsTopic, filepath.Join(dir, "state"), w.protocol, file}
	cmd := clientlib.JavaProgram(t, clientlib.JavaLibrary(t, "kafka-streams", clientlib.JavaVersion),
		"WordCount", []string{"../clients/testdata/java/WordCount.java"}, args...)
	var output strings.Builder
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &output, &output, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var err error
	w.stdin, err = cmd.StdinPipe()
	check(t, err)
	check(t, cmd.Start())
	go func() {
		w.ended <- cmd.Wait()
		close(w.ended)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Kill) // fails only when it has ended
		<-w.ended
		if t.Failed() {
			t.Logf("WordCount:\n%s", &output)
		}
	})
}

func (w *wordCount) feed(ctx context.Context, stop <-chan struct{}) error {
	var words []string
	for i := range wordsPerLine {
		words = append(words, fmt.Sprint("word-", i))
	}
	pace := time.NewTicker(500 * time.Millisecond)
	defer pace.Stop()
	for {
		if err := w.client.ProduceSync(ctx, kgo.KeyStringRecord(fmt.Sprint(w.lines.Load()), strings.Join(words, " "))).FirstErr(); err != nil {
			return err
		}
		w.lines.Add(1)
		select {
		case <-stop:
			return nil
		case <-pace.C:
		}
	}
}

// awaitProgress waits until a line that is produced from now on is counted, and a streams group is stable.
func (w *wordCount) awaitProgress(t *testing.T) {
	w.awaitCounts(t, w.lines.Load()+1)
	if w.protocol != "streams" {
		return
	}
	retry(t, "a stable streams group", func(ctx context.Context) error {
		res, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{wordCountID}}).RequestWith(ctx, w.client)
		if err == nil && (res.Groups[0].ErrorCode != 0 || res.Groups[0].State != "Stable") {
			return fmt.Errorf("the group is %+v", res.Groups[0])
		}
		return err
	})
}

// awaitCounts reads the counts until every word has reached lines. They must be 1, 2, 3 and so on.
func (w *wordCount) awaitCounts(t *testing.T, lines int64) {
	testnode.Until(t, patience, "the word count", func() error {
		if len(w.ended) > 0 {
			t.Fatal("the application has ended: ", <-w.ended)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, r := range w.client.PollFetches(ctx).Records() { // errors show as a lack of progress
			word := string(r.Key)
			if w.counts[word]++; string(r.Value) != strconv.FormatInt(w.counts[word], 10) {
				t.Fatalf("the count of %s is %s after %d", word, r.Value, w.counts[word]-1)
			}
		}
		for i := range wordsPerLine {
			if w.counts[fmt.Sprint("word-", i)] < lines {
				return fmt.Errorf("%d lines are produced, and the counts are %v", w.lines.Load(), w.counts)
			}
		}
		return nil
	})
}

// finish requires every acknowledged line to be counted exactly once.
func (w *wordCount) finish(t *testing.T) {
	w.stopFeed()
	awaitResult(t, "the last line", w.fed)
	lines := w.lines.Load()
	w.awaitCounts(t, lines)
	check(t, w.stdin.Close())
	awaitResult(t, "the end of the application", w.ended)
	for word, count := range w.counts {
		if count != lines {
			t.Errorf("%s is counted %d times in %d lines", word, count, lines)
		}
	}
	t.Logf("%d lines counted exactly once", lines)
}

func awaitResult(t *testing.T, what string, result <-chan error) {
	t.Helper()
	select {
	case err := <-result:
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	case <-time.After(patience):
		t.Fatalf("%s: not within %v", what, patience)
	}
}
