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

// largeTopicPoll is the time between two requests about a topic with thousands of partitions, each of which takes milliseconds.
const largeTopicPoll = 50 * time.Millisecond

// largeCluster is three nodes with many empty partitions.
type largeCluster struct {
	*Bench
	sys   trio
	names []string
}

// manyPartitions measures what 60,000 empty partitions cost when a node dies and returns.
func manyPartitions(b *Bench) {
	c := largeCluster{Bench: b, sys: b.startTrio(nil)}
	b.put(figure{Name: "Creating them", Unit: "s"}, timed(func() { c.create(amount(b, 12, 2), amount(b, 5000, 3)) }))
	sleepUntil(time.Now().Add(amount(b, 30*time.Second, 0)))
	b.putMemory(idleRow, "VmRSS")
	for range amount(b, 2, 1) {
		c.killAndRestart(c.sys.victim(b.T, false))
		b.preferred(c.sys, c.names)
		b.settle()
	}
	c.killAndRestart(c.sys.victim(b.T, true))
	b.putMemory("Memory at the end", "VmRSS")
	c.sys.Kill(b.T)
	if os.Getenv("WEIR_KEEP") == "" {
		b.check(removeLogs(c.sys))
	}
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

func (c *largeCluster) killAndRestart(n *testnode.Node) {
	start := time.Now()
	putElapsed := func(name string) { c.put(figure{Name: name, Unit: "s"}, time.Since(start).Seconds()) }
	n.Kill(c.T)
	c.awaitPartitions("others lead", func(tp topic, p int) bool { return tp.leaders[p] != n.Addr && tp.isr[p] < members })
	putElapsed(failoverRow)
	c.awaitLeaders(c.names...)
	putElapsed("Failover, until every leader has responded")
	c.settle()

	start = time.Now()
	n.Launch(c.T)
	c.sys.ready(c.T, n)
	c.awaitPartitions("all replicas are in sync", func(tp topic, p int) bool { return tp.isr[p] == members })
	putElapsed(rejoinRow)
}
