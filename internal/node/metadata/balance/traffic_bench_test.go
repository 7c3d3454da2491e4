//go:build unix

package balance

import (
	"math"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"
)

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkPlanWithTraffic plans for 100,000 partitions. Traffic may at most double the CPU time and the memory.
func BenchmarkPlanWithTraffic(b *testing.B) {
	for _, change := range []string{"20 brokers join", "one broker joins", "unequal racks"} {
		c := largeCluster(100_000)
		c.Brokers[0].Role = Open
		if change == "one broker joins" {
			c.Brokers = c.Brokers[:81]
		}
		if change == "unequal racks" {
			for i := range c.Brokers {
				c.Brokers[i].Rack = []string{"a", "b", "c"}[min(i, 81)%3]
			}
		}
		r := rand.New(rand.NewPCG(1, 0))
		for i := range c.Partitions {
			c.Partitions[i].Rate = int64(1000 * math.Exp(2*r.NormFloat64()))
		}
		run := func(c *Cluster) func(*testing.B) {
			return func(b *testing.B) {
				b.ReportAllocs()
				var plan Plan
				start := cpuTime(b)
				for b.Loop() {
					plan = NewPlan(c, Even, DefaultTolerance)
				}
				b.ReportMetric(float64((cpuTime(b)-start).Milliseconds())/float64(b.N), "cpu-ms/op")
				if plan.WeighsTraffic {
					busiest, _ := c.busiest(plan.Moves)
					b.ReportMetric(float64(busiest)/c.bestPossible(), "busiest/best")
				}
			}
		}
		b.Run(change+"/idle", run(c.withoutTraffic()))
		b.Run(change+"/skewed", run(c))
	}
}
