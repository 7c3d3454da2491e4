package cluster

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

// expectValues waits until partition 0 serves exactly these values.
func (s *cast) expectValues(t *testing.T, topic string, want ...string) {
	t.Helper()
	testnode.Until(t, testnode.Patience, fmt.Sprintf("%s holds %q", topic, want), func() error {
		if got := s.read(t, topic); !slices.Equal(got, want) {
			return fmt.Errorf("it holds %q", got)
		}
		return nil
	})
}

// expectDoctor waits until weir doctor prints a text, and returns all that it printed.
func expectDoctor(t *testing.T, n *testnode.Node, text string) (out string) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "doctor says "+text, func() error {
		res := testnode.Weir(t, "", "doctor", "--quick", "--bootstrap-server", n.Addr)
		if out = res.Stdout + res.Stderr; !strings.Contains(out, text) {
			return fmt.Errorf("it says:\n%s", out)
		}
		return nil
	})
	return out
}

// startBrokers starts a dedicated controller, node 1, and one broker of each given system.
func startBrokers(t *testing.T, systems ...testnode.System) *cast {
	t.Helper()
	members := []testnode.Member{{Roles: testnode.ControllerOnly}}
	for _, system := range systems {
		members = append(members, testnode.Member{Roles: testnode.BrokerOnly, System: system})
	}
	s := hire(t, testnode.ClusterOptions{
		Members: members,
		Props:   map[string]string{"replica.high.watermark.checkpoint.interval.ms": "3600000"},
	})
	s.Start(t)
	return s
}

func TestWipedDiskWithItsOldDirectoryIDDoesNotLead(t *testing.T) {
	t.Parallel()
	s := startTrio(t, true)
	s.place(t, "t", [][]int32{{3, 1, 2}}, "min.insync.replicas=2")
	s.must(t, "t", "kept")
	id := s.Node(3).DirectoryID(t)
	cutPower(t, s.Nodes...)
	s.Node(3).Wipe(t)
	if got := s.Node(3).DirectoryID(t); got != id {
		t.Fatalf("the directory id changed from %s to %s", id, got)
	}
	startTogether(t, s.Node(3), s.Node(1), s.Node(2))
	s.full(t, "t")
	s.expectValues(t, "t", "kept")
}

func TestReplicaThatShrankAfterACleanStopDoesNotLead(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	for name, shrink := range map[string]func(t *testing.T, n *testnode.Node, backup string){
		"folder removed": func(t *testing.T, n *testnode.Node, _ string) {
			noError(t, os.RemoveAll(filepath.Join(n.LogDirs[0], "t-0")))
		},
		"segment cut": func(t *testing.T, n *testnode.Node, _ string) {
			path := firstSegment(n, "t", 0)
			noError(t, os.Truncate(path, int64(len(readWhole(t, path))/2))) // between two batches of equal size
		},
		"old copy restored": func(t *testing.T, n *testnode.Node, backup string) {
			noError(t, os.RemoveAll(n.LogDirs[0]))
			noError(t, os.Rename(backup, n.LogDirs[0]))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startBrokers(t, testnode.Ours, testnode.Ours)
			n, backup := s.Node(2), filepath.Join(s.Node(2).Dir, "backup")
			s.place(t, "t", [][]int32{{2, 3}})
			s.must(t, "t", "one")
			n.Stop(t)
			noError(t, os.CopyFS(backup, os.DirFS(n.LogDirs[0])))
			s.back(t, 2, "t")
			s.must(t, "t", "two")
			s.Node(3).Stop(t)
			n.Stop(t)
			shrink(t, n, backup)
			n.Start(t)
			s.back(t, 3, "t")
			s.expectValues(t, "t", "one", "two")
		})
	}
}

func TestElectionPassesADamagedReplicaUnlessItHoldsMore(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startBrokers(t, testnode.Ours, testnode.Ours)
	topics := []string{"equal", "longer"}
	for _, topic := range topics {
		s.place(t, topic, [][]int32{{2, 3}})
		s.must(t, topic, "one")
		s.must(t, topic, "two")
	}
	damaged, intact := s.Node(2), s.Node(3)
	cutPower(t, intact)
	s.until(t, testnode.Patience, "longer", "one replica is in sync", func(p kadm.PartitionDetail) bool { return len(p.ISR) == 1 })
	s.must(t, "longer", "three")
	damaged.Stop(t)
	for _, topic := range topics {
		path := firstSegment(damaged, topic, 0)
		raw := readWhole(t, path)
		raw[16] ^= 0x40 // the first batch's magic
		noError(t, os.WriteFile(path, raw, 0o644))
	}
	startTogether(t, damaged, intact)
	s.full(t, "equal")
	s.expectValues(t, "equal", "one", "two")
	leaderless(t, s, "longer")
	expectDoctor(t, intact, "let broker 3 lead longer-0")
	noError(t, s.elect(t, "longer", 1))
	s.full(t, "longer")
	s.expectValues(t, "longer", "one", "two")
	kept, err := filepath.Glob(filepath.Join(damaged.LogDirs[0], "longer-0.*-stray", "*.log"))
	if err != nil || len(kept) != 1 || !strings.Contains(string(readWhole(t, kept[0])), "three") {
		t.Errorf("the damaged log is not kept: %v, %v", kept, err)
	}
}

func TestFailedStartKeepsTheReplicaEligible(t *testing.T) {
	t.Parallel()
	s := startBrokers(t, testnode.Ours, testnode.Ours)
	s.place(t, "t", [][]int32{{2, 3}}, "min.insync.replicas=2")
	s.must(t, "t", "kept")
	n := s.Node(3)
	n.Stop(t)
	s.Node(2).Stop(t)
	taken, err := net.Listen("tcp", n.Addr)
	noError(t, err)
	n.Launch(t)
	if n.ExitCode() == 0 {
		t.Error("the start succeeded on a port that is taken")
	}
	noError(t, taken.Close())
	n.Start(t)
	s.until(t, testnode.Patience, "t", "the eligible replica leads", func(p kadm.PartitionDetail) bool { return p.Leader == 3 })
}

func TestForcedElectionKeepsAndReportsWhatIsLost(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	for name, c := range map[string]struct {
		end     func(*testnode.Node, testing.TB)
		finding string
	}{
		"known high watermark": {(*testnode.Node).Stop, "committed records were lost: broker 4"},
		"stale high watermark": {(*testnode.Node).Kill, "broker 4 truncated records"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startBrokers(t, testnode.Ours, testnode.Ours, testnode.Ours)
			s.place(t, "t", [][]int32{{4, 2, 3}})
			s.must(t, "t", "one")
			s.Node(2).Stop(t)
			s.must(t, "t", "two")
			s.Node(3).Stop(t)
			s.must(t, "t", "three")
			c.end(s.Node(4), t)
			startTogether(t, s.Node(2), s.Node(3))
			if out := expectDoctor(t, s.Node(2), " lead t-0"); !strings.Contains(out, "let broker 3 lead") {
				t.Errorf("doctor recommends the shorter replica:\n%s", out)
			}
			noError(t, s.elect(t, "t", 1))
			s.back(t, 4, "t")
			files, err := filepath.Glob(filepath.Join(s.Node(4).LogDirs[0], "t-0.*-stray", "*.log"))
			if err != nil || len(files) != 1 {
				t.Fatalf("copies of the truncated records: %v, %v", files, err)
			}
			s.expectValues(t, "t", "one", "two")
			if out := testnode.Weir(t, "", "dump-log", "--print-data-log", "--files", files[0]); !strings.Contains(out.Stdout, "payload: three") {
				t.Errorf("dump-log: %+v", out)
			}
			s.Node(4).Restart(t)
			if out := expectDoctor(t, s.Node(2), c.finding); !strings.Contains(out, filepath.Dir(files[0])) {
				t.Errorf("doctor does not name the copy:\n%s", out)
			}
			r := advice.New(t, s.Node(2))
			r.Remember()
			r.Follow(advice.Step{Finding: c.finding, Fix: "read the copy", Stays: true, Prints: "payload: three"})
		})
	}
}

// Apache Kafka reports its log's last epoch in another way. Each system holds the shorter log with the later epoch for one topic.
func TestRecoveryComparesApacheKafkaReplicas(t *testing.T) {
	testnode.Oracle(t)
	t.Parallel()
	s := startBrokers(t, testnode.Ours, testnode.Ours, testnode.Ours)
	diverge := func(topic string, stale, best int32) {
		s.Node(best).Stop(t)
		s.must(t, topic, "stale 1")
		s.must(t, topic, "stale 2")
		s.Node(stale).Stop(t)
		s.Node(best).Start(t)
		noError(t, s.elect(t, topic, 1))
		s.must(t, topic, "later")
		s.Node(best).Kill(t)
	}
	s.place(t, "copied", [][]int32{{2, 3}})
	diverge("copied", 2, 3)
	startTogether(t, s.Node(2), s.Node(3))
	s.full(t, "copied")
	copies, err := filepath.Glob(filepath.Join(s.Node(2).LogDirs[0], "copied-0.*-stray", "*.log"))
	if err != nil || len(copies) != 1 {
		t.Fatalf("copies of the truncated records: %v, %v", copies, err)
	}
	s.place(t, "weir", [][]int32{{2, 3}})
	s.place(t, "kafka", [][]int32{{4, 2}})
	diverge("weir", 2, 3)
	s.Node(2).Start(t)
	s.full(t, "kafka")
	diverge("kafka", 4, 2)

	s.Node(2).Become(t, testnode.Apache)
	startTogether(t, s.Node(2))
	if out := expectDoctor(t, s.Node(2), "let broker 2 lead kafka-0"); strings.Contains(out, "log ends") {
		t.Errorf("doctor cannot read Apache Kafka's log ends:\n%s", out)
	}
	startTogether(t, s.Node(3), s.Node(4))
	for _, topic := range []string{"weir", "kafka"} {
		s.full(t, topic)
		s.expectValues(t, topic, "later")
	}
	if !strings.Contains(string(readWhole(t, copies[0])), "stale 2") {
		t.Error("Apache Kafka has changed the copy of the truncated records")
	}
}

func TestBestOfAMajorityLeadsAfterTheRecoveryTimeout(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startTrio(t, false)
	s.place(t, "t", [][]int32{{1, 2, 3}}, "min.insync.replicas=2")
	s.must(t, "t", "kept")
	cutPower(t, s.Nodes...)
	noError(t, os.Truncate(firstSegment(s.Node(1), "t", 0), 0))
	for _, n := range s.Nodes {
		n.SetProp(t, "weir.unclean.recovery.timeout.ms", "200")
	}
	startTogether(t, s.Node(1), s.Node(2))
	s.expectValues(t, "t", "kept")
}
