package cluster

import (
	"fmt"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

// A gap is how long writing stood still because of one fault: with each partition's probe, the longest time without an ack.
type gap struct {
	Fault string          `json:"fault"`
	MS    []time.Duration `json:"-"`
	Most  int64           `json:"most_ms"`
	Each  []int64         `json:"by_partition_ms"`
}

// The promised limits of a gap.
const (
	killGapLimit = 500 * time.Millisecond
	stopGapLimit = 250 * time.Millisecond
)

// scene is a cluster under load, with a probe, to inflict faults on.
type scene struct {
	*cast
	load  *replicatedLoad
	probe *load.Probe
	gaps  []gap
}

const probed = 6 // partitions of the probe's topic

func (s *cast) scene(t *testing.T, name string, partitions int32) *scene {
	t.Helper()
	s.topic(t, name+"-probe", probed, 3, "min.insync.replicas=2")
	x := &scene{cast: s, load: s.burden(t, name, partitions)}
	x.probe = s.watch(t, name+"-probe", probed)
	x.load.AwaitProgress(t, testnode.Patience)
	return x
}

// strike inflicts a fault on a node, which is not able to lead then, and measures how long each partition could not be written.
func (x *scene) strike(t *testing.T, fault string, id int32, how func()) {
	t.Helper()
	x.full(t, x.load.Topic+"-probe")
	x.full(t, x.load.Topic)
	x.probe.Reset(t)
	how()
	without := func(p kadm.PartitionDetail) bool {
		return p.Leader >= 0 && p.Leader != id && !slices.Contains(p.ISR, id)
	}
	x.until(t, testnode.Patience, x.load.Topic+"-probe", "others lead", without)
	x.until(t, testnode.Patience, x.load.Topic, "others lead", without)
	g := gap{Fault: fault, MS: x.probe.Measure(t)}
	for _, d := range g.MS {
		g.Each, g.Most = append(g.Each, d.Milliseconds()), max(g.Most, d.Milliseconds())
	}
	x.gaps = append(x.gaps, g)
	t.Logf("%s of node %d: no write for %s", fault, id, words(g.MS))
	x.load.AwaitProgress(t, testnode.Patience)
}

// kill, term and pause are faults; each leaves the node as it was.
func (x *scene) kill(t *testing.T, fault string, id int32) {
	t.Helper()
	x.failOver(t, fault, id, killGapLimit, func() { x.Node(id).Kill(t) })
	x.Node(id).Start(t)
}

func (x *scene) term(t *testing.T, fault string, id int32) {
	t.Helper()
	x.failOver(t, fault, id, stopGapLimit, func() { x.Node(id).Stop(t) })
	x.Node(id).Start(t)
}

func (x *scene) pause(t *testing.T, fault string, id int32) {
	t.Helper()
	x.strike(t, fault, id, func() { x.Node(id).Pause(t) })
	x.Node(id).Signal(t, syscall.SIGCONT)
}

// failOver ends a node and checks that the others took over without waiting for its session to time out.
func (x *scene) failOver(t *testing.T, fault string, id int32, limit time.Duration, end func()) {
	t.Helper()
	since := map[*testnode.Node]int{}
	for _, n := range x.Nodes {
		since[n] = mark(t, n)
	}
	x.strike(t, fault, id, end)
	timedOut := regexp.MustCompile(fmt.Sprintf(`broker %d fenced, epoch \d+: heartbeat timeout`, id))
	for n, at := range since {
		if line := timedOut.FindString(n.LogText(t)[at:]); line != "" {
			t.Errorf("%s: node %d logs: %s", fault, n.ID, line)
		}
	}
	testnode.CheckDuration(t, fault+": longest gap", slices.Max(x.gaps[len(x.gaps)-1].MS), limit)
}

// quorumLeader is who leads the metadata quorum.
func (x *scene) quorumLeader(t *testing.T) int32 {
	t.Helper()
	return x.WaitLeader(t, testnode.Patience, -1).Leader
}

// quickFaults are C1, C3 and C9 in their short form: each kind of fault once, under load.
func quickFaults(t *testing.T, s *cast) {
	x := s.scene(t, "strikes", 4)
	x.kill(t, "kill -9 of the quorum's leader", x.quorumLeader(t))
	x.kill(t, "kill -9 of another node", s.brother(t, 0))
	x.term(t, "SIGTERM of the quorum's leader", x.quorumLeader(t))
	x.term(t, "SIGTERM of another node", s.brother(t, 0))
	x.pause(t, "SIGSTOP of another node", s.brother(t, 0))
	x.probe.Stop()
	x.load.end(t)
	figures := map[string]any{}
	for i, g := range x.gaps {
		figures[fmt.Sprintf("%d %s", i+1, g.Fault)] = g
	}
	report(t, "faults on three nodes", figures)
}
