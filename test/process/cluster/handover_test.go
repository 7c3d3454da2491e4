package cluster

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// startHandoverCluster starts nodes whose session and lag timeouts are too long to explain any failover.
func startHandoverCluster(t *testing.T, logDirs int) *cast {
	s := hire(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{LogDirs: logDirs}),
		Faulty:  true,
		Dynamic: true,
		Props:   map[string]string{"broker.session.timeout.ms": "600000", "replica.lag.time.max.ms": "600000"},
	})
	s.Start(t)
	s.place(t, "t", [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}, "min.insync.replicas=2")
	return s
}

func (s *cast) awaitReadiness(t *testing.T, n *testnode.Node, status int, text string) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "/readyz reports "+text, func() error {
		res, err := http.Get("http://" + s.metrics[n.ID] + "/readyz")
		if err != nil {
			return err
		}
		defer res.Body.Close()
		body, err := io.ReadAll(res.Body)
		if res.StatusCode != status || !strings.Contains(string(body), text) {
			return fmt.Errorf("%s: %s", res.Status, body)
		}
		return err
	})
}

// awaitInSync waits until another node lists n in so many ISRs of the topic.
func (s *cast) awaitInSync(t *testing.T, n *testnode.Node, topic string, want int) {
	t.Helper()
	testnode.Until(t, testnode.Patience, fmt.Sprintf("node %d is in %d ISRs of %s", n.ID, want, topic), func() error {
		req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
		res, err := req.RequestWith(t.Context(), s.client.SeedBrokers()[n.ID%3])
		if err != nil {
			return err
		}
		in := slices.DeleteFunc(res.Topics[0].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
			return !slices.Contains(p.ISR, n.ID)
		})
		if len(in) != want {
			return fmt.Errorf("it is in %d", len(in))
		}
		return nil
	})
}

func TestQuorumLeaderWithBadDiskHandsOver(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	for name, c := range map[string]struct{ rule, fault, finding string }{
		"writes hang": {"write * hang", "hung", "is hung or very slow"},
		"fsyncs hang": {"sync * hang", "hung", "is hung or very slow"},
		"full":        {"write * ENOSPC", "full", "is 100 % full"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startHandoverCluster(t, 1)
			load := s.burdenOn(t, "t", 3)
			load.AwaitProgress(t, testnode.Patience)
			n := s.Node(s.WaitLeader(t, testnode.Patience, -1).Leader)

			n.Faults(t, c.rule)
			s.awaitInSync(t, n, "t", 0)
			load.AwaitProgress(t, testnode.Patience)
			says(t, n, 0, "handing over leadership", "is "+c.fault)
			s.awaitReadiness(t, n, http.StatusServiceUnavailable, "is "+c.fault)
			if s.metric(t, n.ID, fmt.Sprintf("weir_disk_fault{dir=%q,fault=%q}", n.LogDirs[0], c.fault)) != 1 {
				t.Error("the metric does not show the fault")
			}
			out := testnode.Weir(t, "", "doctor", "--quick", "--bootstrap-server", n.Addr)
			if !strings.Contains(out.Stdout, c.finding) || strings.Contains(out.Stdout, "start broker") {
				t.Errorf("doctor reports:\n%s%s", out.Stdout, out.Stderr)
			}

			n.Faults(t)
			s.awaitReadiness(t, n, http.StatusOK, "ok")
			s.awaitInSync(t, n, "t", 3)
			load.end(t)
		})
	}
}

func TestPartialCuts(t *testing.T) {
	t.Parallel()
	s := hire(t, testnode.ClusterOptions{
		Members: append(testnode.Nodes(3, testnode.Member{Roles: testnode.BrokerOnly}), testnode.Member{Roles: testnode.ControllerOnly}),
		Wired:   true,
		Props:   map[string]string{"broker.session.timeout.ms": "600000"},
		Unset:   []string{"replica.lag.time.max.ms"},
	})
	s.Start(t)
	s.place(t, "t", [][]int32{{1, 2, 3}}, "min.insync.replicas=2")
	n, load := s.Node(1), s.burdenOn(t, "t", 1)
	says(t, n, 0, "watching link for cuts", "broker=2")
	says(t, n, 0, "watching link for cuts", "broker=3")

	s.Wires.Cut(1, 2)
	says(t, n, 0, "ISR changed", "2 has stopped fetching")
	load.AwaitProgress(t, testnode.Patience)

	s.Wires.Cut(1, 3)
	s.awaitReadiness(t, n, http.StatusServiceUnavailable, "brokers [2 3] cannot reach this broker")
	s.awaitInSync(t, n, "t", 0)
	load.AwaitProgress(t, testnode.Patience)

	s.Wires.HealAll()
	s.awaitReadiness(t, n, http.StatusOK, "ok")
	s.awaitInSync(t, n, "t", 1)
	load.end(t)
}

func TestFullDirectoryReleasesOnlyItsReplicas(t *testing.T) {
	t.Parallel()
	s := startHandoverCluster(t, 2)
	n := s.Node(1)
	s.place(t, "alone", [][]int32{{1}})
	s.place(t, "other", [][]int32{{1, 2, 3}})
	moveTo(t, n, "t", 3, n.LogDirs[1])
	moveTo(t, n, "alone", 1, n.LogDirs[1])
	moveTo(t, n, "other", 1, n.LogDirs[0])
	s.must(t, "alone", "kept")
	load := s.burdenOn(t, "t", 3)

	n.Faults(t, "write "+n.LogDirs[1]+"/* ENOSPC", "write "+n.LogDirs[1]+"/*/* ENOSPC")
	s.awaitInSync(t, n, "t", 0)
	load.AwaitProgress(t, testnode.Patience)
	s.must(t, "other", "written")
	if got, leader := s.read(t, "alone"), s.leader(t, "other", 0); len(got) != 1 || leader != n.ID {
		t.Errorf("read %q from the only replica; node %d leads the partition in the healthy directory", got, leader)
	}

	n.Faults(t)
	s.awaitInSync(t, n, "t", 3)
	load.end(t)
}

func TestNoHandoverWhenAllDisksAreFull(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startHandoverCluster(t, 1)
	for _, n := range s.Nodes { // the metadata log keeps working, so a handover would take effect
		n.Faults(t, "free * ENOSPC", "write "+n.LogDirs[0]+"/t-*/* ENOSPC")
	}
	load := s.burdenOn(t, "t", 3)
	for _, n := range s.Nodes {
		says(t, n, 0, "cannot move leadership", "is full")
		s.awaitReadiness(t, n, http.StatusOK, "ok")
		if got := s.metric(t, n.ID, "weir_handovers_total"); got != 0 {
			t.Errorf("node %d handed over %v times", n.ID, got)
		}
	}
	for _, n := range s.Nodes {
		n.Faults(t)
	}
	load.AwaitProgress(t, testnode.Patience)
}
