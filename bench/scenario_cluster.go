package bench

import (
	"fmt"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

// threeBrokers has two producers at each broker, with three partitions each as those of one node have.
var threeBrokers = shape{partitions: 18, replicas: members, clients: 2}

// failover measures how long writes stop when a node goes. Each node leads one partition of the probe, so one partition
// loses its leader and the others a follower; the longest gap counts.
func failover(b *Bench) func() {
	sys := b.System.(trio)
	tp := b.keptTopic(members, members)
	return func() {
		p := startProbe(b.T, sys, tp)
		defer p.stop()
		for _, f := range []struct {
			name        string
			end         func(*testnode.Node, testing.TB)
			leadsQuorum bool
		}{
			{"kill -9 of the active controller", (*testnode.Node).Kill, true},
			{"SIGTERM of another node", (*testnode.Node).Stop, false},
		} {
			n := sys.victim(b.T, f.leadsQuorum)
			b.put(figure{Name: f.name, Unit: "ms"}, p.during(b.T, func() {
				f.end(n, b.T)
				b.goesOn(sys, tp.name, n)
			}))
			b.rejoin(sys, n, tp.name)
			b.preferred(sys, []string{tp.name})
		}
	}
}

// rejoin starts a node and waits until its replicas of the topics are in sync.
func (b *Bench) rejoin(sys trio, n *testnode.Node, topics ...string) {
	b.Helper()
	n.Launch(b.T)
	sys.ready(b.T, n)
	b.whole(sys, topics)
}

// askEvery is how often a cluster is asked for the state of many partitions, which costs it something.
const askEvery = 20 * time.Millisecond

// clusterLimit is how long it may take until all partitions of a cluster are as they should be.
const clusterLimit = 4 * time.Minute

// goesOn waits until others lead the partitions without a node.
func (b *Bench) goesOn(sys trio, name string, without *testnode.Node) {
	b.Helper()
	pollEvery(b.T, askEvery, clusterLimit, "others lead "+name, func() error {
		return each(sys, []string{name}, func(tp topic, p int) error {
			if tp.leaders[p] == without.Addr || tp.isr[p] == members {
				return fmt.Errorf("%s-%d: node %d leads or is in sync", tp.name, p, without.ID)
			}
			return nil
		})
	})
}

// whole waits until all replicas of all partitions are in sync.
func (b *Bench) whole(sys trio, names []string) {
	b.Helper()
	pollEvery(b.T, askEvery, clusterLimit, "all replicas are in sync", func() error {
		return each(sys, names, func(tp topic, p int) error {
			if tp.isr[p] < members {
				return fmt.Errorf("%s-%d: %d in sync", tp.name, p, tp.isr[p])
			}
			return nil
		})
	})
}

// preferred elects the preferred leaders and waits until they lead, as they say themselves.
func (b *Bench) preferred(sys trio, names []string) {
	b.Helper()
	var elected time.Time
	pollEvery(b.T, askEvery, clusterLimit, "preferred leaders lead", func() error {
		// An election does nothing if the controller does not count the replica as in sync yet.
		if time.Since(elected) > 5*time.Second {
			if err := sys.electPreferred(); err != nil {
				return err
			}
			elected = time.Now()
		}
		return each(sys, names, func(tp topic, p int) error {
			if !tp.preferred[p] {
				return fmt.Errorf("%s-%d: another leads", tp.name, p)
			}
			return nil
		})
	})
	pollEvery(b.T, askEvery, clusterLimit, "preferred leaders answer", func() error { return sys.lead(names) })
}

// each looks at every partition of some topics, as one of the nodes tells of it.
func each(sys trio, names []string, look func(tp topic, partition int) error) error {
	topics, err := sys.topics(names)
	if err != nil {
		return err
	}
	for _, tp := range topics {
		for p := range tp.leaders {
			if err := look(tp, p); err != nil {
				return err
			}
		}
	}
	return nil
}
