package cluster

import (
	"crypto/rand"
	"fmt"
	"math"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

// requireWeir runs a command and checks its exit code and a part of its output.
func (s *cast) requireWeir(t *testing.T, line string, code int, want string) string {
	t.Helper()
	out := testnode.Weir(t, "", append(strings.Fields(line), "--bootstrap-server", s.Node(1).Addr)...)
	if out.Code != code || !strings.Contains(out.Stdout+out.Stderr, want) {
		t.Fatalf("weir %s: want exit code %d and %q, got %d:\n%s%s", line, code, want, out.Code, out.Stdout, out.Stderr)
	}
	return out.Stdout + out.Stderr
}

// fillUnevenly writes one to four times 50 kB to each partition.
func (s *cast) fillUnevenly(t *testing.T, topic string, partitions int32) {
	var records []*kgo.Record
	for p := range partitions {
		value := make([]byte, 50_000*(1+p%4))
		rand.Read(value)
		records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: value})
	}
	c := s.Client(t, append(slices.Clone(prompt), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err := c.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// awaitThrottles waits until the dynamic configuration mentions throttles or a run record exactly as often as wanted.
func (s *cast) awaitThrottles(t *testing.T, want int) (text string) {
	t.Helper()
	testnode.Until(t, time.Minute, "no leftovers", func() error {
		text = s.requireWeir(t, "configs --describe --entity-type brokers --entity-default", 0, "") +
			s.requireWeir(t, "topics --describe", 0, "")
		if strings.Count(text, ".throttled.") != want || strings.Contains(text, "weir.balancing") {
			return fmt.Errorf("%s", text)
		}
		return nil
	})
	return text
}

// requireEvenAfter runs a command that has to leave all data evenly on brokers 1 to n. Sizes come from the files.
func (s *cast) requireEvenAfter(t *testing.T, line string, n int32) {
	before, err := s.Node(1).Admin(t).ListTopics(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Log("\n" + s.requireWeir(t, line, 0, "done"))
	var was, now, leaders [7]float64
	var total, count, moved, minimum, byteSkew, leaderSkew float64
	for topic, old := range before {
		list, err := s.look(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range list {
			data, err := batches(s.Node(p.Leader), topic, p.Partition)
			if err != nil || len(data) == 0 || len(p.Replicas) != 3 || slices.Max(p.Replicas) > n {
				t.Fatalf("%+v: %d bytes, %v", p, len(data), err)
			}
			size, from := float64(len(data)), old.Partitions[p.Partition].Replicas
			leaders[p.Leader]++
			count++
			for i, id := range p.Replicas {
				was[from[i]] += size
				now[id] += size
				if total += size; !slices.Contains(from, id) {
					moved += size
				}
			}
		}
	}
	for id := int32(1); id <= n; id++ {
		minimum += max(0, total/float64(n)-was[id])
		byteSkew = max(byteSkew, math.Abs(now[id]*float64(n)/total-1))
		leaderSkew = max(leaderSkew, math.Abs(leaders[id]*float64(n)/count-1))
	}
	t.Logf("%d brokers: bytes within %.1f %%, leaders within %.1f %%, moved %.0f bytes, %.2f times the minimum",
		n, 100*byteSkew, 100*leaderSkew, moved, moved/minimum)
	if byteSkew > 0.1 || leaderSkew > 0.1 || moved > 1.2*minimum {
		t.Error("the limits are 10 % and 1.2 times")
	}
	s.awaitThrottles(t, 0)
}

func TestBalancingThreeSixFour(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	members := testnode.Nodes(6, testnode.Member{Roles: testnode.BrokerOnly})
	members[0].Roles = testnode.Both
	s := hire(t, testnode.ClusterOptions{Members: members, Props: balancingProps()})
	for _, n := range s.Nodes[:3] {
		n.Start(t)
	}
	s.topic(t, "stored", 48, 3)
	s.fillUnevenly(t, "stored", 48)
	load := s.burden(t, "live", 24)
	s.requireWeir(t, "decommission 3 --execute", 1, "too few live, uncordoned brokers")
	s.requireWeir(t, "decommission 9", 1, "there is no broker 9")
	for _, n := range s.Nodes[3:] {
		n.Start(t)
	}
	load.AwaitProgress(t, time.Minute)
	s.requireEvenAfter(t, "rebalance --execute", 6)
	s.requireEvenAfter(t, "decommission 5 6 --execute", 4)
	load.AwaitProgress(t, time.Minute)
	load.end(t)
	s.requireStored(t, 48)
	t.Logf("%d records acknowledged under load", load.NumAcked())
}

// balancingProps keep a slow machine from shrinking ISRs, and a fetch from carrying much before a throttle notices.
func balancingProps() map[string]string {
	return map[string]string{
		"broker.session.timeout.ms":        "30000",
		"replica.lag.time.max.ms":          "30000",
		"replica.fetch.response.max.bytes": "50000",
	}
}

func (s *cast) requireStored(t *testing.T, partitions int32) {
	got, err := readTopic(t.Context(), s.Node(1).Addr, "stored")
	for p := range partitions {
		if len(got[p]) != 1 || len(got[p][0]) != int(50_000*(1+p%4)) {
			t.Fatalf("stored-%d has lost its record: %v", p, err)
		}
	}
}

func TestBalancingInterrupted(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	interruptBalancing(t, testnode.Ours)
}

func TestBalancingApacheKafka(t *testing.T) {
	testnode.NeedsInterop(t)
	interruptBalancing(t, testnode.Apache)
}

// interruptBalancing stops slow runs in every way, beside someone else's throttle.
func interruptBalancing(t *testing.T, system testnode.System) {
	members := []testnode.Member{{System: system}, {System: system, Roles: testnode.BrokerOnly}}
	props := balancingProps()
	props["replication.quota.window.num"] = "600"
	s := hire(t, testnode.ClusterOptions{Members: members, Props: props})
	s.Start(t)
	const foreign = "leader.replication.throttled.replicas=0:2"
	s.place(t, "stored", slices.Repeat([][]int32{{2}}, 16), foreign)
	s.fillUnevenly(t, "stored", 16)
	interrupt := func(line string, signal syscall.Signal) {
		args := append(strings.Fields(line), "--execute", "--throttle", "1B/s", "--bootstrap-server", s.Node(1).Addr)
		cmd := exec.CommandContext(t.Context(), testnode.Binary(t), args...)
		cmd.Stderr = t.Output()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		last, repeats := "", 0
		testnode.Until(t, time.Minute, "a move that the throttle holds", func() error {
			list := s.requireWeir(t, "reassign-partitions --list", 0, "")
			if repeats++; list != last || !strings.Contains(list, "stored") {
				last, repeats = list, 0
			}
			if repeats < 10 {
				return fmt.Errorf("%s", list)
			}
			return nil
		})
		cmd.Process.Signal(signal)
		cmd.Wait()
	}
	r := advice.New(t, s.Nodes...)
	r.Remember()
	r.Follow(advice.Step{Finding: "brokers without replicas: 1", Fix: "review a plan", Stays: true, Prints: "--execute"})
	interrupt("rebalance", syscall.SIGINT)
	s.awaitThrottles(t, 1)
	interrupt("decommission 2", syscall.SIGKILL)
	s.requireWeir(t, "rebalance", 1, "a decommission is unfinished")
	r.Follow(advice.Step{Finding: "weir decommission 2 is running or was killed", Fix: "or cancel it", Prints: "cancelled"})
	s.requireWeir(t, "reassign-partitions --list", 0, "No partition reassignments")
	s.awaitThrottles(t, 1)
	interrupt("rebalance", syscall.SIGKILL) // it has moves only if the cordon is gone
	s.requireWeir(t, "rebalance --sample 0", 0, "at up to 1 B/s")
	s.requireWeir(t, "move throttle 50MB/s", 0, "") // or the resumed run would never end
	r.Follow(advice.Step{Finding: "weir rebalance is running or was killed", Fix: "resume it", Prints: "an unfinished run"})
	s.requireWeir(t, "rebalance", 0, "nothing to move")
	s.requireWeir(t, "decommission 2 --execute", 0, "broker 2 is empty")
	if text := s.awaitThrottles(t, 1); !strings.Contains(text, foreign) || strings.Contains(text, "Replicas: 2") {
		t.Error(text)
	}
	s.requireStored(t, 16)
}

func TestBalancingAutomatically(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	members, props := testnode.Nodes(3, testnode.Member{Roles: testnode.BrokerOnly}), balancingProps()
	members[0].Roles = testnode.Both
	props["weir.auto.balance.enable"] = "true"
	props["weir.auto.balance.delay.ms"], props["weir.auto.balance.dead.broker.timeout.ms"] = "100", "100"
	s := hire(t, testnode.ClusterOptions{Members: members, Props: props})
	s.Node(1).Start(t)
	s.Node(2).Start(t)
	s.topic(t, "stored", 12, 2)
	s.fillUnevenly(t, "stored", 12)
	s.Node(3).Start(t)
	says(t, s.Node(1), 0, "automatic balancing has ended")
	s.requireWeir(t, "rebalance", 0, "nothing to move")
	s.Node(2).Kill(t)
	s.until(t, time.Minute, "stored", "replaced", func(p kadm.PartitionDetail) bool {
		return len(p.ISR) == 2 && !slices.Contains(p.Replicas, 2)
	})
	s.awaitThrottles(t, 0)
	s.requireStored(t, 12)
	s.Node(3).Kill(t)
	says(t, s.Node(1), 0, "automatic balancing cannot move 12 partitions", "too few")
	testnode.Until(t, time.Minute, "the metric", func() error {
		if n := s.metric(t, 1, "weir_balancer_stuck_partitions"); n != 12 {
			return fmt.Errorf("%v partitions are stuck", n)
		}
		return nil
	})
}

func TestBalancingKeepsOtherReassignments(t *testing.T) {
	t.Parallel()
	members := testnode.Nodes(3, testnode.Member{Roles: testnode.BrokerOnly})
	members[0].Roles = testnode.Both
	s := hire(t, testnode.ClusterOptions{Members: members, Props: balancingProps()})
	s.Start(t)
	s.place(t, "theirs", [][]int32{{1}})
	s.place(t, "ours", [][]int32{{2}})
	s.Node(3).Stop(t)
	if err := s.move(t, "theirs", 3); err != nil {
		t.Fatal(err)
	}
	s.requireWeir(t, "rebalance", 1, "broker 3 is down")
	s.requireWeir(t, "decommission 1", 1, "theirs-0: a reassignment is in progress")
	s.requireWeir(t, "decommission 2 --execute", 0, "broker 2 is empty")
	s.requireWeir(t, "rebalance --cancel", 0, "nothing to cancel")
	s.requireWeir(t, "reassign-partitions --list", 0, "theirs-0")
}

func TestBalancingDecommissionsUnregisteredBroker(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	members := testnode.Nodes(3, testnode.Member{Roles: testnode.BrokerOnly})
	members[0].Roles = testnode.Both
	s := hire(t, testnode.ClusterOptions{Members: members, Props: balancingProps()})
	s.Start(t)
	s.place(t, "stored", [][]int32{{1, 3}})
	s.fillUnevenly(t, "stored", 1)
	s.Node(3).Stop(t)
	s.requireWeir(t, "cluster unregister --id 3", 0, "")
	testnode.Until(t, time.Minute, "the unregistration", func() error {
		if list := s.requireWeir(t, "cluster list-endpoints --include-fenced-brokers", 0, ""); strings.Contains(list, "\n3 ") {
			return fmt.Errorf("%s", list)
		}
		return nil
	})
	s.requireWeir(t, "decommission 3 --execute", 0, "broker 3 is empty")
	s.requireWeir(t, "decommission 3", 1, "there is no broker 3")
	s.awaitThrottles(t, 0)
	s.requireStored(t, 1)
}
