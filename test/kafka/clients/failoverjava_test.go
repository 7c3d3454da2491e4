package clients

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

// tally is what consumers have read, by value.
type tally struct {
	mu     sync.Mutex
	values map[string]int
}

func newTally() *tally { return &tally{values: map[string]int{}} }

func (y *tally) add(value string) {
	y.mu.Lock()
	defer y.mu.Unlock()
	y.values[value]++
}

func (y *tally) count() int {
	y.mu.Lock()
	defer y.mu.Unlock()
	return len(y.values)
}

// complete fails unless the numbers below n were read, and nothing else. How many came twice is logged: the consumer of a
// partition that is moved begins at what was committed last.
func (y *tally) complete(t *testing.T, n int) {
	t.Helper()
	y.mu.Lock()
	defer y.mu.Unlock()
	again := 0
	for i := range n {
		times := y.values[strconv.Itoa(i)]
		if times == 0 {
			t.Errorf("%d was never read", i)
		}
		again += max(times-1, 0)
	}
	if len(y.values) != n {
		t.Errorf("%d different values were read, of %d", len(y.values), n)
	}
	t.Logf("%d numbers, %d of them read again", n, again)
}

// tool is a tool of Apache Kafka that works until it is stopped.
func tool(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(testnode.Oracle(t), append([]string{name}, args...)...)
	cmd.Env = append(os.Environ(), "KAFKA_FAST=1", "KAFKA_HEAP=-Xmx256m")
	return cmd
}

// positionRace is what the KIP-848 consumer of kafka-clients 4.3.1 dies of, rarely, when a partition gets a new leader:
// FetchCollector.fetchRecords checks that the position is valid, parses records and then advances it, while the network thread
// sets it aside for validation. No answer of a broker can prevent that.
const positionRace = "IllegalStateException: Cannot set a new position without a valid current position"

// TestVerifiableConsumer: two members of a group by either protocol, which commit every batch that they have read.
func TestVerifiableConsumer(t *testing.T) {
	together(t)
	for _, protocol := range []string{"consumer", "classic"} {
		t.Run(protocol, func(t *testing.T) {
			if protocol == "classic" && !testnode.Full() {
				t.Skip("WEIR_FULL=1 runs both protocols")
			}
			x, read := startTrio(t, "source"), newTally()
			hear := func(line string) {
				var event struct{ Name, Value string }
				if err := json.Unmarshal([]byte(line), &event); err != nil {
					t.Errorf("%q: %v", line, err)
				}
				if event.Name == "record_data" {
					read.add(event.Value)
				}
			}
			start := func() *worker {
				return startWorker(t, tool(t, "kafka-verifiable-consumer", "--bootstrap-server", x.seeds(), "--topic", "source",
					"--group-id", "verified", "--group-protocol", protocol, "--reset-policy", "earliest", "--verbose"), hear)
			}
			members := []*worker{start(), start()}
			supervise := func() {
				for i, m := range members {
					if m.ended() {
						if !m.said(positionRace) {
							t.Fatal("the program has ended")
						}
						t.Logf("member %d starts again after: %s", i, positionRace)
						members[i] = start()
					}
				}
			}
			numbers := testnode.Rounds(3_000, 60_000)
			x.ordeal(numbers, x.feeder("source"), func() int {
				supervise()
				return read.count()
			}, victim{group: "verified"}, victim{group: "verified"})
			testnode.Until(t, crewPatience, "all that was read is committed", func() error {
				supervise()
				return x.allCommitted("verified", "source")
			})
			read.complete(t, numbers)
		})
	}
}

// allCommitted is nil when a group has committed the ends of a topic's partitions.
func (x *trio) allCommitted(group, topic string) error {
	adm := x.c.Node(1).Admin(x.t)
	ends, err1 := adm.ListEndOffsets(x.t.Context(), topic)
	offsets, err2 := adm.FetchOffsets(x.t.Context(), group)
	errs := []error{err1, err2, ends.Error(), offsets.Error()}
	ends.Each(func(end kadm.ListedOffset) {
		if at, _ := offsets.Lookup(topic, end.Partition); at.At != end.Offset {
			errs = append(errs, fmt.Errorf("%s-%d: committed %d, the end is %d", topic, end.Partition, at.At, end.Offset))
		}
	})
	return errors.Join(errs...)
}

// TestConsoleReadCommitted: a group of one that must see what is committed, once, and nothing of what is aborted, while the
// coordinators of the group and of the producer are killed.
func TestConsoleReadCommitted(t *testing.T) {
	if !testnode.Full() {
		t.Skip("WEIR_FULL=1 runs more clients")
	}
	x := startTrio(t, "source")
	p := x.c.Client(t, kgo.DefaultProduceTopic("source"), kgo.TransactionalID("writer"), kgo.MetadataMinAge(200*time.Millisecond))
	feed := func(from, to int) {
		for i := from; i < to; i += 50 {
			x.transaction(p, "aborted ", i, i+10, kgo.TryAbort)
			x.transaction(p, "", i, min(i+50, to), kgo.TryCommit)
		}
	}
	var mu sync.Mutex
	var lines []string
	console := startWorker(t, tool(t, "kafka-console-consumer", "--bootstrap-server", x.seeds(), "--topic", "source", "--from-beginning",
		"--group", "console", "--isolation-level", "read_committed"), func(line string) {
		mu.Lock()
		defer mu.Unlock()
		lines = append(lines, line)
	})
	numbers := 30_000
	x.ordeal(numbers, feed, func() int {
		console.alive()
		mu.Lock()
		defer mu.Unlock()
		return len(lines)
	}, victim{group: "console"}, victim{txn: "writer"})
	console.stop(syscall.SIGTERM, 143)
	once(t, lines, numbers)
	if err := x.allCommitted("console", "source"); err != nil {
		t.Error(err)
	}
}

// transaction writes numbers in one transaction.
func (x *trio) transaction(p *kgo.Client, prefix string, from, to int, how kgo.TransactionEndTry) {
	x.t.Helper()
	if err := p.BeginTransaction(); err != nil {
		x.t.Fatal(err)
	}
	var records []*kgo.Record
	for i := from; i < to; i++ {
		records = append(records, kgo.KeyStringRecord(strconv.Itoa(i), prefix+strconv.Itoa(i)))
	}
	if err := p.ProduceSync(x.t.Context(), records...).FirstErr(); err != nil {
		x.t.Fatal(err)
	}
	if err := p.EndTransaction(x.t.Context(), how); err != nil {
		x.t.Fatal(err)
	}
}

// TestStreams: a word count of Kafka Streams with exactly_once_v2. Every record of a word leads to one of its count, so the
// counts of each word are 1, 2, 3 … without a gap and none comes twice.
func TestStreams(t *testing.T) {
	if !testnode.Full() {
		t.Skip("WEIR_FULL=1 runs more clients")
	}
	x := startTrio(t, "lines", "counts")
	out := x.shelf("counts")
	cmd := clientlib.JavaProgram(t, javaLibrary(t, "kafka-streams", javaNow), "WordCount", []string{"testdata/java/WordCount.java"},
		x.seeds(), "lines", "counts", t.TempDir(), "classic")
	w := startWorker(t, cmd, func(string) {})
	const words, numbers = 30, 30_000
	p := x.c.Client(t, kgo.DefaultProduceTopic("lines"), kgo.MetadataMinAge(200*time.Millisecond))
	feed := func(from, to int) {
		t.Helper()
		var records []*kgo.Record
		for i := from; i < to; i += 10 {
			var line []string
			for j := i; j < min(i+10, to); j++ {
				line = append(line, fmt.Sprint("word-", j%words))
			}
			records = append(records, kgo.KeyStringRecord(strconv.Itoa(i), strings.Join(line, " ")))
		}
		if err := p.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	x.ordeal(numbers, feed, func() int {
		w.alive()
		return len(out.values(t))
	}, victim{group: "word-count"}, victim{group: "word-count"})
	w.stop(nil)
	checkCounts(t, out.all(t), words, numbers/words)
}

// checkCounts requires the counts of each word to be 1, 2, 3 and so on, up to times.
func checkCounts(t *testing.T, counts []*kgo.Record, words, times int) {
	t.Helper()
	last := map[string]int{}
	for _, r := range counts {
		n, err := strconv.Atoi(string(r.Value))
		if err != nil || n != last[string(r.Key)]+1 {
			t.Errorf("%s: %s after %d", r.Key, r.Value, last[string(r.Key)])
		}
		last[string(r.Key)] = n
	}
	for i := range words {
		if n := last[fmt.Sprint("word-", i)]; n != times {
			t.Errorf("word-%d: %d times", i, n)
		}
	}
}

// TestConnect: a distributed worker of Kafka Connect, whose own group, configurations and offsets live in the cluster. One
// connector reads a file into a topic, another writes that topic into a file.
func TestConnect(t *testing.T) {
	if !testnode.Full() {
		t.Skip("WEIR_FULL=1 runs more clients")
	}
	x, dir := startTrio(t, "numbers"), t.TempDir()
	from, to := filepath.Join(dir, "from"), filepath.Join(dir, "to")
	in, err := os.Create(from)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	w, rest := x.connect(dir)
	x.connector(rest, "source", map[string]string{"connector.class": "FileStreamSource", "topic": "numbers", "file": from})
	x.connector(rest, "sink", map[string]string{"connector.class": "FileStreamSink", "topics": "numbers", "file": to})
	feed := func(from, to int) {
		var lines strings.Builder
		for i := from; i < to; i++ {
			fmt.Fprintln(&lines, i)
		}
		if _, err := in.WriteString(lines.String()); err != nil {
			t.Fatal(err)
		}
	}
	written := func() *tally {
		text, err := os.ReadFile(to)
		if err != nil && !os.IsNotExist(err) {
			t.Fatal(err)
		}
		y := newTally()
		for _, line := range strings.Fields(string(text)) {
			y.add(line)
		}
		return y
	}
	const numbers = 30_000
	x.ordeal(numbers, feed, func() int {
		w.alive()
		return written().count()
	}, victim{group: "workers"}, victim{group: "connect-sink"})
	w.stop(syscall.SIGTERM, 143)
	written().complete(t, numbers)
}
