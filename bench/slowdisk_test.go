package bench

import (
	"testing"
	"time"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

// TestSlowDisk measures how long writes stay slow. Some still succeed, so the longest gap would understate it.
func TestSlowDisk(t *testing.T) {
	testnode.NeedsNamespaces(t)
	const limit = 5 * time.Second
	c := &hostedCluster{trio: trio{testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(members, testnode.Member{}),
		Hosts:   true,
		Faulty:  true,
	})}}
	began := time.Now()
	c.start(t)
	var pauses []time.Duration
	for run := range *faultRuns {
		leader := c.WaitLeader(t, patience, -1).Leader
		victim := c.Node(leader)
		if run%2 == 0 {
			victim = c.Node(leader%members + 1)
		}
		latency := []string{"600ms", "1s"}[run/2%2]
		start := time.Now()
		victim.Faults(t, "write * "+latency, "sync * "+latency)
		for range time.Tick(gapInterval) {
			if since := time.Since(start); since > faultCutoff || since > steadyTime && c.writers.steadyFor(steadyTime) {
				break
			}
		}
		slow := time.Since(start) - steadyTime
		t.Logf("node %d, quorum leader %d, %s per operation: steady after %.2f s", victim.ID, leader, latency, slow.Seconds())
		testnode.CheckDuration(t, "writes are slow", slow, limit)
		pauses = append(pauses, slow)
		victim.Faults(t)
		c.awaitHealthy(t)
	}
	c.writers.verify(t, c.trio)
	series := clientlib.NewSeries("disk with 0.6 or 1 s per operation", testnode.Ours, pauses)
	series.CutoffSeconds = (faultCutoff - steadyTime).Seconds()
	clientlib.SlowDiskResult.Write(t, began, []clientlib.Series{series})
}
