package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// startWithDefaultTiming starts a cluster whose files set no timeout.
func startWithDefaultTiming(t *testing.T, o testnode.ClusterOptions) *cast {
	o.Unset = []string{
		"broker.session.timeout.ms", "broker.heartbeat.interval.ms", "replica.lag.time.max.ms", "controller.quorum.fetch.timeout.ms",
	}
	s := hire(t, o)
	s.Start(t)
	return s
}

// freezeUntilFenced freezes a broker and returns the time until the witness no longer lists it.
func (s *cast) freezeUntilFenced(t *testing.T, victim, witness int32) time.Duration {
	client := s.Node(witness).Client(t, prompt...)
	start := time.Now()
	s.Node(victim).Pause(t)
	t.Cleanup(func() { s.Node(victim).Signal(t, syscall.SIGCONT) })
	testnode.Until(t, testnode.Patience, "the frozen broker is fenced", func() error {
		res, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client.SeedBrokers()[0])
		if err == nil && slices.ContainsFunc(res.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == victim }) {
			err = fmt.Errorf("broker %d still lists it", witness)
		}
		return err
	})
	return time.Since(start)
}

func TestFrozenBrokerIsFencedEarly(t *testing.T) {
	t.Parallel()
	brokers := testnode.Nodes(3, testnode.Member{Roles: testnode.BrokerOnly})
	s := startWithDefaultTiming(t, testnode.ClusterOptions{Members: append(brokers, testnode.Member{Roles: testnode.ControllerOnly})})
	s.place(t, "t", [][]int32{{1, 2, 3}}, "min.insync.replicas=2")
	says(t, s.Node(4), 0, "watching node for silence", "node=1 ")
	s.must(t, "t", "before")
	testnode.CheckDuration(t, "fenced", s.freezeUntilFenced(t, 1, 2), 1500*time.Millisecond)
	says(t, s.Node(4), 0, "broker 1 fenced", "silent for")
	if s.metric(t, 4, "weir_detector_silent_brokers_total") == 0 {
		t.Error("the verdict is not counted")
	}
	if offset := s.must(t, "t", "after", kgo.SeedBrokers(s.Node(2).Addr)); offset != 1 {
		t.Errorf("the second record has offset %d", offset)
	}
	out := testnode.Weir(t, "", "doctor", "--quick", "--bootstrap-server", s.Node(2).Addr)
	if !strings.Contains(out.Stdout, "broker 1 is fenced and silent") {
		t.Errorf("doctor says:\n%s%s", out.Stdout, out.Stderr)
	}
	s.Node(1).Signal(t, syscall.SIGCONT)
	s.full(t, "t")
}

// A broker without a vote has to find the new quorum leader by itself.
func TestFrozenQuorumLeaderIsFencedEarly(t *testing.T) {
	t.Parallel()
	members := append(testnode.Nodes(3, testnode.Member{}), testnode.Member{Roles: testnode.BrokerOnly})
	s := startWithDefaultTiming(t, testnode.ClusterOptions{Members: members, Dynamic: true})
	leader := s.WaitLeader(t, testnode.Patience, -1).Leader
	s.place(t, "t", [][]int32{{leader, 4, leader%3 + 1}}, "min.insync.replicas=2")
	for _, id := range []int32{leader%3 + 1, (leader+1)%3 + 1} {
		says(t, s.Node(id), 0, "watching node for silence", fmt.Sprintf("node=%d role=broker", leader))
	}
	testnode.CheckDuration(t, "fenced", s.freezeUntilFenced(t, leader, 4), 1500*time.Millisecond)
	s.must(t, "t", "after", kgo.SeedBrokers(s.Node(4).Addr))
	logs := s.Node(leader%3+1).LogText(t) + s.Node((leader+1)%3+1).LogText(t)
	if !regexp.MustCompile(fmt.Sprintf(`broker %d fenced, epoch \d+: silent for`, leader)).MatchString(logs) {
		t.Error("the old leader was not fenced early")
	}
}

func TestNodesThatKeepKafkasTiming(t *testing.T) {
	t.Parallel()
	members := []testnode.Member{{Roles: testnode.ControllerOnly}}
	for key, value := range map[string]string{"weir.fast.failure.detection.enable": "false", "broker.heartbeat.interval.ms": "2000"} {
		members = append(members, testnode.Member{Roles: testnode.BrokerOnly, Props: map[string]string{key: value}})
	}
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members})
	c.Start(t)
	says(t, c.Node(1), 0, "node keeps Kafka's timeouts", "node=2 ")
	says(t, c.Node(1), 0, "node keeps Kafka's timeouts", "node=3 ")
}

// In a new mount namespace a process cannot prove that its predecessor has ended, just as without .weir-holders.
func TestRestartedContainersDoNotWaitForSessions(t *testing.T) {
	t.Parallel()
	s := startWithDefaultTiming(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{})})
	for _, n := range s.Nodes {
		n.Signal(t, syscall.SIGSTOP) // so that none sees another die
	}
	for _, n := range s.Nodes {
		n.Kill(t)
		if err := os.Remove(filepath.Join(n.LogDirs[0], ".weir-holders")); err != nil && !os.IsNotExist(err) {
			t.Fatal(err)
		}
	}
	start := time.Now()
	s.Start(t)
	testnode.CheckDuration(t, "all nodes serve", time.Since(start), 3*time.Second)
	for _, n := range s.Nodes {
		if strings.Contains(n.LogText(t), "heartbeat timeout") {
			t.Errorf("node %d waited for a session to end", n.ID)
		}
	}
}

// Slow commits hold up heartbeats and metadata fetches for longer than the detector's timeout, but not its probes.
func TestSlowFsyncsCauseNoVerdict(t *testing.T) {
	testnode.NeedsIdleMachine(t, "a node may really stall")
	s := startWithDefaultTiming(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Faulty: true})
	for _, n := range s.Nodes {
		n.Faults(t, "sync * 600ms")
	}
	for i := range 8 {
		s.topic(t, fmt.Sprint("t", i), 1, 3)
	}
	for _, n := range s.Nodes {
		for _, name := range []string{"weir_detector_silent_brokers_total", "weir_detector_silent_leaders_total"} {
			if got := s.metric(t, n.ID, name); got > 0 {
				t.Errorf("node %d: %s is %v", n.ID, name, got)
			}
		}
		n.Faults(t)
	}
}
