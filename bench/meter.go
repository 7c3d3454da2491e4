package bench

import (
	"time"

	"weir/test/harness/testnode"
)

// Names of the rows that many workloads have.
const (
	rateRow   = "Rate"
	cpuRow    = "CPU"
	memoryRow = "Peak memory"
)

// work is what clients did in a round.
type work struct {
	bytes    int64 // of values, before compression
	records  int64
	requests int64 // 0 if the client does not report them
	took     time.Duration
}

// cost is what the brokers spent on it.
type cost struct {
	seconds  float64 // of CPU time
	peak     float64 // resident bytes
	switches int64
	reads    int64
	writes   int64
	// diskBytes were read from the disk and not from the page cache.
	diskBytes int64
}

// goals are the ratios to Apache Kafka that a workload should reach; 0 means none.
type goals struct {
	rate   float64
	cpu    float64
	memory float64 // peak memory is reported only with a goal
	// floorCPU is a ratio to the floor instead.
	floorCPU float64
}

// meter returns what the side's processes spend while run does.
func (b *Bench) meter(run func()) cost {
	b.Helper()
	pids := b.pids()
	b.check(resetPeaks(pids))
	before, err := readCounters(pids)
	b.check(err)
	start := b.cpu()
	run()
	c := cost{seconds: b.cpu() - start}
	after, err := readCounters(pids)
	b.check(err)
	c.switches, c.reads, c.writes = after.switches-before.switches, after.reads-before.reads, after.writes-before.writes
	c.diskBytes = after.diskBytes - before.diskBytes
	peak, err := sumStatus(pids, "VmHWM")
	b.check(err)
	c.peak = float64(peak << 10)
	return c
}

// throughput runs clients and records their rate and what it cost.
func (b *Bench) throughput(g goals, run func() work) cost {
	b.Helper()
	var w work
	c := b.meter(func() { w = run() })
	b.put(figure{Name: rateRow, Unit: "records/s", More: true, goal: g.rate}, float64(w.records)/w.took.Seconds())
	b.put(figure{Name: cpuRow, Unit: "s/GB", goal: g.cpu, floorGoal: g.floorCPU}, c.seconds/(float64(w.bytes)/gb))
	if b.brokerCores > 0 {
		b.put(figure{Name: "Use of the broker's cores", Unit: "%", Neutral: true}, 100*c.seconds/w.took.Seconds()/float64(b.brokerCores))
	}
	if g.memory > 0 {
		b.put(figure{Name: memoryRow, Unit: "MB", goal: g.memory}, c.peak/1e6)
	}
	b.putPerRequest(c, w.requests)
	return c
}

// putPerRequest leaves out Apache Kafka, whose threads come and go and take their counters with them.
func (b *Bench) putPerRequest(c cost, requests int64) {
	if requests == 0 || b.kind() != testnode.Ours {
		return
	}
	n := float64(requests)
	b.put(figure{Name: "Context switches", Unit: perRequest}, float64(c.switches)/n)
	b.put(figure{Name: "Read calls", Unit: perRequest}, float64(c.reads)/n)
	b.put(figure{Name: "Write calls", Unit: perRequest}, float64(c.writes)/n)
}

const perRequest = "per request"

func (b *Bench) cpu() float64 {
	b.Helper()
	seconds, err := cpuSeconds(b.pids())
	b.check(err)
	return seconds
}

func (b *Bench) putMemory(name string, goal float64) {
	b.Helper()
	kib, err := sumStatus(b.pids(), "VmRSS")
	b.check(err)
	b.put(figure{Name: name, Unit: "MB", goal: goal}, float64(kib<<10)/1e6)
}

// putCPUShare records the share of a core that the side uses while run does.
func (b *Bench) putCPUShare(name string, run func()) {
	b.Helper()
	before := b.cpu()
	took := timed(run)
	b.put(figure{Name: name, Unit: "% of a core"}, 100*(b.cpu()-before)/took)
}

func (b *Bench) check(err error) {
	b.Helper()
	if err != nil {
		b.Fatalf("%s: %v", b.side, err)
	}
}
