package bench

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/test/harness/testnode"
)

// The goals hold for goalPartitions, and grow in proportion to the number of partitions.
const (
	goalPartitions      = 60_000
	idlePercentGoal     = 10
	failoverSecondsGoal = 1.5
	rejoinSecondsGoal   = 10
)

// largeTopicPoll is the time between two requests about a topic with thousands of partitions, each of which takes milliseconds.
const largeTopicPoll = 50 * time.Millisecond

// largeCluster is three nodes with many empty partitions.
type largeCluster struct {
	*Bench
	sys   trio
	names []string
	scale float64 // of the goals
}

// idlePartitions measures what empty partitions cost while nothing happens, and when a node dies and returns.
func idlePartitions(count int) func(*Bench) func() {
	const perTopic = 5000
	return eachRound(func(b *Bench) {
		c := largeCluster{Bench: b, sys: b.startTrio(nil), scale: float64(count) / goalPartitions}
		b.put(figure{Name: "Create them", Unit: "s"}, timed(func() { c.create(amount(b, count/perTopic, 2), amount(b, perTopic, 3)) }))

		sleepUntil(time.Now().Add(volume(b, 30*time.Second, 0)))
		before := b.cpu()
		took := timed(func() { sleepUntil(time.Now().Add(volume(b, time.Minute, 10*time.Millisecond))) }) // the longest interval of checkpoints
		b.put(figure{Name: "Idle CPU", Unit: "% of a core", limit: c.scale * idlePercentGoal}, 100*(b.cpu()-before)/took)
		b.putMemory("Idle memory", 0)

		for range volume(b, 3, 0) {
			c.killAndRestart("Another node", c.sys.victim(b.T, false))
			b.preferred(c.sys, c.names)
			b.settle()
		}
		c.killAndRestart("The active controller", c.sys.victim(b.T, true))
		b.putMemory("Memory at the end", 0)
		c.sys.Kill(b.T)
		if os.Getenv("WEIR_KEEP") == "" {
			b.check(removeLogs(c.sys))
		}
	})
}

// removeLogs empties the log directories in parallel. On a file system that waits for the disk at each deletion, the test's own
// cleanup would take longer than the measurement.
func removeLogs(sys trio) error {
	var removals errgroup.Group
	removals.SetLimit(64)
	for _, n := range sys.Nodes {
		entries, err := os.ReadDir(n.LogDirs[0])
		if err != nil {
			return errors.Join(err, removals.Wait())
		}
		for _, entry := range entries {
			removals.Go(func() error { return os.RemoveAll(filepath.Join(n.LogDirs[0], entry.Name())) })
		}
	}
	return removals.Wait()
}

func (c *largeCluster) create(topics, partitions int) {
	to := mustDial(c.T, c.sys)
	defer to.close()
	for i := range topics {
		name := fmt.Sprint("idle", i)
		c.check(to.createTopic(name, int32(partitions), members))
		c.names = append(c.names, name)
		c.awaitLeaders(name)
	}
}

func (c *largeCluster) awaitLeaders(names ...string) {
	for _, name := range names {
		pollEvery(c.T, largeTopicPoll, clusterLimit, "the leaders of "+name+" respond", func() error { return c.sys.lead([]string{name}) })
	}
}

// awaitPartitions polls one topic at a time, because polling all of them would take a core from the nodes.
func (c *largeCluster) awaitPartitions(what string, done func(tp topic, partition int) bool) {
	for _, name := range c.names {
		pollEvery(c.T, largeTopicPoll, clusterLimit, what, func() error {
			return each(c.sys, []string{name}, func(tp topic, p int) error {
				if !done(tp, p) {
					return fmt.Errorf("%s-%d has the leader %s and %d replicas in sync", name, p, tp.leaders[p], tp.isr[p])
				}
				return nil
			})
		})
	}
}

func (c *largeCluster) killAndRestart(role string, n *testnode.Node) {
	start := time.Now()
	putElapsed := func(what string, goal float64) {
		c.put(figure{Name: role + ": " + what, Unit: "s", limit: c.scale * goal}, time.Since(start).Seconds())
	}
	n.Kill(c.T)
	c.awaitPartitions("others lead", func(tp topic, p int) bool { return tp.leaders[p] != n.Addr && tp.isr[p] < members })
	putElapsed("kill -9 until the metadata shows live leaders", failoverSecondsGoal)
	c.awaitLeaders(c.names...)
	putElapsed("kill -9 until all leaders have responded", failoverSecondsGoal)
	c.settle()

	start = time.Now()
	n.Launch(c.T)
	c.sys.ready(c.T, n)
	c.awaitPartitions("all replicas are in sync", func(tp topic, p int) bool { return tp.isr[p] == members })
	putElapsed("restart until it is in every ISR", rejoinSecondsGoal)
}
