//go:build unix

package balance

import "testing"

// BenchmarkPlanAndReview does what a command does for 100,000 partitions on brokers with two disks.
func BenchmarkPlanAndReview(b *testing.B) {
	c := largeCluster(100_000)
	c.Brokers[0].Role = Open
	disks := map[int32][]Disk{}
	for _, broker := range c.Brokers {
		disks[broker.ID] = []Disk{
			{Path: "/a", Free: 1 << 50, Logs: map[ID]int64{}},
			{Path: "/b", Free: 1 << 49, Logs: map[ID]int64{}},
		}
	}
	for i, p := range c.Partitions {
		for _, id := range p.Replicas {
			disks[id][i%2].Logs[p.ID] = p.Bytes
		}
	}
	b.ReportAllocs()
	start := cpuTime(b)
	for b.Loop() {
		c.SetDisks(disks)
		plan := NewPlan(c, Even, DefaultTolerance)
		c.Review(Intent{Moves: plan.Moves, Rate: DefaultRate})
	}
	b.ReportMetric(float64((cpuTime(b)-start).Milliseconds())/float64(b.N), "cpu-ms/op")
}
