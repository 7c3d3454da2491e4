package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"weir/test/harness/testnode"
)

// healingCluster is three nodes with a large topic, one of which leaves and comes back in each round.
type healingCluster struct {
	largeCluster
	bulk    topic
	records int64 // in bulk
}

func newHealingCluster(b *Bench) *healingCluster {
	bulk := b.keptTopic(amount(b, 24, members), members)
	c := &healingCluster{bulk: bulk}
	c.largeCluster = largeCluster{Bench: b, sys: b.System.(trio), names: []string{bulk.name}}
	c.write(1.5 * gb)
	return c
}

func (c *healingCluster) write(bytes int64) {
	c.records += c.fill(c.bulk, defaultLoad, amount(c.Bench, bytes, 1)).records
}

// returnAfterKill measures a node whose logs are mostly old, as those of a broker in production are.
func returnAfterKill(b *Bench) func() {
	c := newHealingCluster(b)
	rested := time.Now().Add(amount(b, 130*time.Second, 0))
	return func() {
		sleepUntil(rested)
		n := c.sys.victim(b.T, false)
		c.write(0.05 * gb)
		n.Kill(b.T)
		c.awaitAbsence(n)
		c.evict()

		start := time.Now()
		n.Launch(b.T)
		c.sys.ready(b.T, n)
		c.awaitFullISRs()
		b.put(figure{Name: rejoinRow, Unit: "s"}, time.Since(start).Seconds())
		read, err := sumFields(fmt.Sprintf("/proc/%d/io", n.PID()), "read_bytes")
		b.check(err)
		if !b.short { // the short form may run on a file system in memory
			b.put(figure{Name: "Read from its disk", Unit: "MB"}, float64(read)/1e6)
		}
		c.verify()
	}
}

// replaceNode measures the copy to an empty node, and what that does to the writes of another topic.
func replaceNode(b *Bench) func() {
	c := newHealingCluster(b)
	live := b.keptTopic(2*members, members)
	c.names = append(c.names, live.name)
	var liveRecords int64
	return func() {
		n := c.sys.victim(b.T, false)
		n.Stop(b.T)
		c.awaitAbsence(n)
		n.Wipe(b.T)
		c.evict()
		w := b.newPacedWriter(live, 5*time.Millisecond, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
		defer w.client.Close()
		// These 12 s outlast the session of the old broker, during which a controller may refuse the new one.
		before := w.send(b, amount(b, 2400, 1))

		start := time.Now()
		n.Launch(b.T)
		c.sys.ready(b.T, n)
		during := c.writeDuring(w, func() {
			c.awaitFullISRs()
			b.put(figure{Name: rejoinRow, Unit: "s"}, time.Since(start).Seconds())
		})
		b.put(figure{Name: p50Row + " before the start", Unit: "ms"}, quantile(before, 0.50))
		b.put(figure{Name: p50Row, Unit: "ms"}, quantile(during, 0.50))
		b.put(figure{Name: p99Row, Unit: "ms"}, quantile(during, 0.99))
		c.verify()
		liveRecords += w.records
		b.ends(live, liveRecords)
	}
}

// writeDuring returns the sorted latencies of the records that were due while wait ran.
func (c *healingCluster) writeDuring(w *pacedWriter, wait func()) (delays []time.Duration) {
	ctx := c.Context()
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	var writer errgroup.Group
	writer.Go(func() (err error) {
		delays, err = w.sendWhile(ctx, func(int) bool { return waiting.Err() == nil })
		return err
	})
	wait()
	stop()
	c.check(writer.Wait())
	return delays
}

func (c *healingCluster) awaitAbsence(n *testnode.Node) {
	c.awaitPartitions("others lead", func(tp topic, p int) bool {
		return tp.leaders[p] != n.Addr && tp.isr[p] < members
	})
	c.awaitLeaders(c.names...)
}

func (c *healingCluster) awaitFullISRs() {
	c.awaitPartitions("all replicas are in sync", func(tp topic, p int) bool { return tp.isr[p] == members })
}

// verify lets the node that came back lead again, and counts the records.
func (c *healingCluster) verify() {
	c.preferred(c.sys, c.names)
	c.ends(c.bulk, c.records)
}

// evict removes the segments of the large topic from the page cache, on all nodes.
func (c *healingCluster) evict() {
	var segments []string
	for _, n := range c.sys.Nodes {
		found, err := filepath.Glob(filepath.Join(n.LogDirs[0], c.bulk.name+"-*", "*.log"))
		c.check(err)
		segments = append(segments, found...)
	}
	if len(segments) == 0 {
		c.Fatalf("found no segments of %s", c.bulk.name)
	}
	for _, path := range segments {
		f, err := os.Open(path)
		c.check(err)
		err = f.Sync() // the kernel keeps dirty pages
		c.check(errors.Join(err, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()))
	}
}
