package clients

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// A trio is a cluster of three nodes that a client works with while its coordinators are killed, one after the other. The
// client is not told and gets no help; what it leaves in the end must be right.
type trio struct {
	t *testing.T
	c *testnode.Cluster
}

func startTrio(t *testing.T, topics ...string) *trio {
	t.Helper()
	x := &trio{t, testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Props: map[string]string{
			"offsets.topic.num.partitions": "3", "offsets.topic.replication.factor": "3",
			"transaction.state.log.num.partitions": "3", "transaction.state.log.replication.factor": "3",
			"default.replication.factor": "3", "min.insync.replicas": "2", "transaction.state.log.min.isr": "2",
		},
	})}
	x.c.Start(t)
	for _, topic := range topics {
		if _, err := x.c.Node(1).Admin(t).CreateTopic(t.Context(), 3, 3, nil, topic); err != nil {
			t.Fatal(err)
		}
	}
	return x
}

// seeds are the addresses of all nodes.
func (x *trio) seeds() string {
	var all []string
	for _, n := range x.c.Nodes {
		all = append(all, n.Addr)
	}
	return strings.Join(all, ",")
}

// victim names a coordinator by what it coordinates.
type victim struct{ group, txn string }

// find asks for the node that coordinates.
func (x *trio) find(v victim) *testnode.Node {
	x.t.Helper()
	var n *testnode.Node
	testnode.Until(x.t, crewPatience, fmt.Sprintf("a coordinator of %+v", v), func() error {
		adm := x.c.Node(1).Admin(x.t)
		found := adm.FindGroupCoordinators(x.t.Context(), v.group)[v.group]
		if v.txn != "" {
			found = adm.FindTxnCoordinators(x.t.Context(), v.txn)[v.txn]
		}
		if found.Err == nil {
			n = x.c.Node(found.NodeID)
		}
		return found.Err
	})
	return n
}

// ordeal feeds a client and kills two coordinators in the midst of its work. Each stays away until the client has gone on
// without it. done tells how many of the numbers that were fed the client has dealt with.
func (x *trio) ordeal(numbers int, feed func(from, to int), done func() int, first, second victim) {
	x.t.Helper()
	await := func(want int) {
		x.t.Helper()
		testnode.Until(x.t, 2*crewPatience, fmt.Sprintf("%d of %d numbers are dealt with", want, numbers), func() error {
			if n := done(); n < want {
				return fmt.Errorf("it is at %d", n)
			}
			return nil
		})
	}
	third := numbers / 3
	feed(0, third)
	await(third / 2)
	for i, v := range []victim{first, second} {
		n := x.find(v)
		n.Kill(x.t)
		from, to := (i+1)*third, (i+2)*third
		if i == 1 {
			to = numbers
		}
		feed(from, to)
		await(from + third/2)
		n.Start(x.t)
	}
	await(numbers)
}

// feeder is a producer of numbers, each the key and the value of one record. Not every client knows every codec.
func (x *trio) feeder(topic string) func(from, to int) {
	c := x.c.Client(x.t, kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(200*time.Millisecond))
	return func(from, to int) {
		x.t.Helper()
		var records []*kgo.Record
		for i := from; i < to; i++ {
			records = append(records, kgo.KeyStringRecord(strconv.Itoa(i), strconv.Itoa(i)))
		}
		if err := c.ProduceSync(x.t.Context(), records...).FirstErr(); err != nil {
			x.t.Fatal(err)
		}
	}
}

// shelf is what is committed in a topic, read all the time.
type shelf struct {
	mu      sync.Mutex
	records []*kgo.Record
	err     error
}

func (x *trio) shelf(topic string) *shelf {
	s := &shelf{}
	c := x.c.Client(x.t, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(200*time.Millisecond), kgo.FetchMaxWait(100*time.Millisecond))
	go func() {
		for {
			fs := c.PollFetches(x.t.Context())
			if fs.IsClientClosed() || x.t.Context().Err() != nil {
				return
			}
			s.mu.Lock()
			s.records, s.err = append(s.records, fs.Records()...), errors.Join(s.err, fs.Err())
			s.mu.Unlock()
		}
	}()
	return s
}

// all is what has been read, in the order of reading.
func (s *shelf) all(t *testing.T) []*kgo.Record {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		t.Fatal(s.err)
	}
	return s.records[:len(s.records):len(s.records)]
}

func (s *shelf) values(t *testing.T) []string {
	t.Helper()
	var out []string
	for _, r := range s.all(t) {
		out = append(out, string(r.Value))
	}
	return out
}

// once fails unless the numbers below n are there, each exactly once, and nothing else.
func once(t *testing.T, values []string, n int) {
	t.Helper()
	seen := map[string]int{}
	for _, v := range values {
		seen[v]++
	}
	wrong := []string{}
	for i := range n {
		if times := seen[strconv.Itoa(i)]; times != 1 {
			wrong = append(wrong, fmt.Sprintf("%d: %d times", i, times))
		}
		delete(seen, strconv.Itoa(i))
	}
	if len(wrong) > 0 || len(seen) > 0 {
		t.Errorf("%d values; of %d numbers %d are wrong: %.20q; others: %d", len(values), n, len(wrong), wrong, len(seen))
	}
}

// worker is a program beside a cluster.
type worker struct {
	t     *testing.T
	cmd   *exec.Cmd
	stdin io.WriteCloser
	gone  chan struct{}

	mu   sync.Mutex
	err  error
	told []string // standard error
}

// startWorker starts a program; hear gets each line that it writes on standard output.
func startWorker(t *testing.T, cmd *exec.Cmd, hear func(line string)) *worker {
	t.Helper()
	w := &worker{t: t, cmd: cmd}
	var err error
	if w.stdin, err = cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	w.gone = run(cmd, hear, w.grumble, w.fail, func(err error) {
		if err != nil {
			w.fail(fmt.Errorf("%v: %w", cmd.Args, err))
		}
	})
	t.Cleanup(func() {
		if cmd.Process != nil {
			_ = cmd.Process.Kill() // fails only when it has ended
		}
		<-w.gone
		if t.Failed() {
			w.mu.Lock()
			defer w.mu.Unlock()
			t.Logf("%v: %v\n%s", cmd.Args, w.err, strings.Join(w.told[max(0, len(w.told)-60):], "\n"))
		}
	})
	return w
}

func (w *worker) grumble(line string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.told = append(w.told, line)
}

func (w *worker) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = errors.Join(w.err, err)
}

// said tells whether a line of the program's standard error holds text.
func (w *worker) said(text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.told, func(line string) bool { return strings.Contains(line, text) })
}

func (w *worker) ended() bool {
	select {
	case <-w.gone:
		return true
	default:
		return false
	}
}

// alive fails the test when the program has ended before it was asked to.
func (w *worker) alive() {
	w.t.Helper()
	if w.ended() {
		w.t.Fatal("the program has ended")
	}
}

// stop ends the program, by a signal or at the end of its input when there is none, and checks how it ends.
func (w *worker) stop(how os.Signal, codes ...int) {
	w.t.Helper()
	if how != nil {
		if err := w.cmd.Process.Signal(how); err != nil {
			w.t.Fatal(err)
		}
	} else if err := w.stdin.Close(); err != nil {
		w.t.Fatal(err)
	}
	limit := time.NewTimer(crewPatience)
	defer limit.Stop()
	select {
	case <-w.gone:
	case <-limit.C:
		w.t.Fatalf("%v does not end", w.cmd.Args)
	}
	if code := w.cmd.ProcessState.ExitCode(); !slices.Contains(append(codes, 0), code) {
		w.t.Fatalf("%v: exit code %d", w.cmd.Args, code)
	}
}
