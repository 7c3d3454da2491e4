package cluster

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// TestRecoveryIsToldOf is C10 on a disk that is so slow that recovery takes a while. The broker says how far it is and how long
// it still takes. It is fenced, leads nothing, and the others go on, until it has the logs that others can lead; those that it
// has alone are recovered after them, and are served as they come.
func TestRecoveryIsToldOf(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := hire(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}), Faulty: true,
		// A broker that flushes recovers all its logs first, because its registration claims every record.
		Props: map[string]string{"weir.sync.enable": "false"},
	})
	s.Start(t)
	l := s.burden(t, "recovered", 6)
	l.AwaitProgress(t, testnode.Patience)
	const id, others = 3, 6
	n := s.Node(id)
	s.place(t, "alone", slices.Repeat([][]int32{{id}}, others))
	s.fill(t, "alone", others)
	n.Kill(t)
	l.AwaitProgress(t, testnode.Patience)
	slow := func(alone string) { // the logs, not the metadata
		n.Faults(t, "read "+n.LogDirs[0]+"/recovered-*/*.log 800ms", "read "+n.LogDirs[0]+"/alone-*/*.log "+alone)
	}
	slow("800ms") // two of them are begun before the node knows what others can lead
	since := mark(t, n)
	n.Launch(t)
	line := says(t, n, since, `msg="still `, "of=12", "eta=")
	slow("5s")
	m := regexp.MustCompile(`bytes=(\d+) "of bytes"=(\d+) eta=(\S+)`).FindStringSubmatch(line)
	if m == nil || m[2] == "0" {
		t.Errorf("no progress: %s", line)
	} else if d, err := time.ParseDuration(m[3]); err != nil || d <= 0 || d > 10*time.Minute {
		t.Errorf("ETA %q: %s", m[3], line)
	}
	if !strings.Contains(n.LogText(t)[since:], "msg=serving") {
		if !s.fenced(t)[id] {
			t.Errorf("node %d is unfenced before the logs that others lead are recovered", id)
		}
		s.absent(t, "recovered", id)
		l.AwaitProgress(t, testnode.Patience)
	}
	n.WaitReady(t)
	if !slices.Contains(s.ends(t, "alone"), "NOT_LEADER_FOR_PARTITION") {
		t.Errorf("partitions that are still recovered answer %v", s.ends(t, "alone"))
	}
	if strings.Contains(n.LogText(t)[since:], "loaded all logs") {
		t.Errorf("node %d is unfenced only after all logs are recovered", id)
	}
	n.Faults(t)
	testnode.Until(t, testnode.Patience, "all partitions are served", func() error {
		if got := s.ends(t, "alone"); slices.ContainsFunc(got, func(end string) bool { return end != "1" }) {
			return fmt.Errorf("they end at %v", got)
		}
		return nil
	})
	says(t, n, since, "loaded all logs")
	inOrder(t, n.LogText(t)[since:], "registered with the controller", "still ", "msg=serving", "loaded all logs")
	s.full(t, "recovered")
	l.end(t)
}

// fill produces one record to each partition.
func (s *cast) fill(t *testing.T, topic string, partitions int32) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.seeds()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for p := range partitions {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: p, Value: []byte("kept")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// ends lists where the partitions of a topic end, or the names of the errors.
func (s *cast) ends(t *testing.T, topic string) (out []string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.seeds()...), kgo.RequestRetries(0))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	list, err := kadm.NewClient(client).ListEndOffsets(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	list.Each(func(o kadm.ListedOffset) {
		var known *kerr.Error
		if errors.As(o.Err, &known) {
			out = append(out, known.Message)
			return
		}
		out = append(out, fmt.Sprint(o.Offset))
	})
	return out
}

// absent is an error unless a node leads nothing of a topic and is in no ISR of it.
func (s *cast) absent(t *testing.T, topic string, id int32) {
	t.Helper()
	list, err := s.look(t.Context(), topic)
	for _, p := range list {
		if p.Leader == id || slices.Contains(p.ISR, id) {
			err = errors.Join(err, fmt.Errorf("%s-%d: leader %d, ISR %v", topic, p.Partition, p.Leader, p.ISR))
		}
	}
	if err != nil {
		t.Error(err)
	}
}

// inOrder looks for texts in a log, one behind the other.
func inOrder(t *testing.T, log string, texts ...string) {
	t.Helper()
	for i, text := range texts {
		_, rest, ok := strings.Cut(log, text)
		if !ok {
			t.Errorf("the log does not say %q after %q", text, texts[:i])
			return
		}
		log = rest
	}
}
