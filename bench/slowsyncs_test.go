package bench

import (
	"flag"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

var slowSyncsFlag = flag.Duration("slow-syncs", 0, "how long to measure on disks with slow syncs")

// TestSlowSyncs is `make bench-slow-syncs`.
func TestSlowSyncs(t *testing.T) {
	if *slowSyncsFlag == 0 {
		t.Skip("needs an idle machine: make bench-slow-syncs")
	}
	if *slowSyncsFlag < time.Second {
		t.Fatalf("-slow-syncs must be at least 1s; got %v", *slowSyncsFlag)
	}
	const delay, perSecond, limit = 2 * time.Millisecond, 3000, 50 * time.Millisecond
	b := &Bench{T: t, options: options{short: *smallFlag}, side: weirSide, binary: testnode.Binary(t)}
	var disks [members]*diskModel
	for i := range disks {
		disks[i] = startDiskModel(t, delay, perSecond) // before the nodes, so that it outlasts them
	}
	c := b.newTrio(nil, nil)
	b.System = c
	for i, n := range c.Nodes {
		disks[i].run(t, func() { n.Launch(t) })
	}
	c.Ready(t)
	p := b.openPipeline(b.createSpreadTopic())
	p.pass(b, spreadFlow, openingBursts)
	for _, d := range disks {
		d.syncs.Store(0)
	}

	bursts := amount(b, int(*slowSyncsFlag/spreadFlow.interval), 10)
	var delays []time.Duration
	var took float64
	ownBefore := ownSeconds()
	seconds := b.meter(func() { took = timed(func() { delays = p.pass(b, spreadFlow, bursts) }) })
	t.Logf("%d records in %.0f s: median %.1f ms, p99.9 %.1f ms, longest %.1f ms",
		len(delays), took, quantile(delays, 0.5), quantile(delays, 0.999), quantile(delays, 1))
	t.Logf("the nodes used %.0f %% of a core, and the clients and the model %.0f %%",
		100*seconds/took, 100*(ownSeconds()-ownBefore)/took)
	for i, n := range c.Nodes {
		mustRun(t, n)
		syncs := disks[i].syncs.Load()
		t.Logf("node %d: %.0f syncs a second", n.ID, float64(syncs)/took)
		if syncs < int64(bursts)/2 {
			t.Errorf("node %d synced only %d times for %d bursts, so it lags or does not sync", n.ID, syncs, bursts)
		}
	}
	p.finish(b)
	testnode.CheckDuration(t, p99Row, delays[len(delays)*99/100], limit)
}
