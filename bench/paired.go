package bench

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

const (
	// defaultCapCores leaves more than half of two cores to the clients, when both clusters use their cap.
	defaultCapCores = 0.4
	pairedRounds    = 8
	// diskRounds is how many rounds also count the disk's bytes, which takes as long again and varies little.
	diskRounds = 3
)

// contender is a cluster of the paired loads.
type contender struct {
	*Bench
	cgroup      cgroup
	compilerIDs []int // of threads
}

// lineup is the clusters that get a load at the same time. In a warm-up it has only Apache Kafka.
type lineup []*contender

// roundPlan says how one round of a paired load runs.
type roundPlan struct {
	cores     float64 // for each cluster
	countDisk bool
}

// runPaired measures the loads on Weir and its rival at once, and passes each result to save.
func runPaired(t *testing.T, o options, loads []pairedLoad, save func(*testing.T, *result)) {
	defer failOnPanic(t)
	for _, l := range loads {
		if _, err := exec.LookPath(l.needs); l.needs != "" && err != nil {
			t.Fatalf("the load %s needs %s: %v", l.name, l.needs, err)
		}
	}
	all := newLineup(t, o)
	if !o.short {
		reserveMemory(t, usualMemory)
	}
	for _, c := range all {
		c.launch()
	}
	var cold []string
	if rival := all[1]; rival.side.isKafka() {
		cold = rival.warmUpPaired(loads)
	}
	for _, l := range loads {
		// A load that fails must not cost the others their warm-up.
		t.Run(l.name, func(t *testing.T) {
			defer failOnPanic(t)
			for _, c := range all {
				c.T = t
			}
			all.limit(uncapped) // a failed load may have left its cap
			res := all.measure(l)
			res.WarmUpUnfinished = slices.Contains(cold, l.name)
			save(t, res)
		})
	}
}

// newLineup returns Weir and its rival with their cgroups, and gives them a temporary directory. It starts no node.
func newLineup(t *testing.T, o options) lineup {
	const needs = "the paired loads cap the brokers, so they need root and a cgroup file system, version 1 or 2: %v"
	binaries := map[side]string{weirSide: testnode.Binary(t), baselineSide: o.baseline}
	var all lineup
	for _, s := range []side{weirSide, o.pairedRival()} {
		group, err := planCgroup(string(s))
		if err != nil {
			t.Fatalf(needs, err)
		}
		b := &Bench{T: t, groupTest: t, options: o, side: s, binary: binaries[s], workload: pairedName}
		all = append(all, &contender{Bench: b, cgroup: group})
	}
	if _, err := readDiskBytes(); err != nil {
		t.Fatal(err)
	}
	data, err := os.MkdirTemp("", "weir-paired-")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", data)
	releaseAtEnd(t, func() error {
		// A cgroup can be removed only when its nodes have ended, so nothing writes to data after that.
		return errors.Join(all[0].cgroup.remove(), all[1].cgroup.remove(), os.RemoveAll(data))
	})
	for _, c := range all {
		if err := c.cgroup.create(); err != nil {
			t.Fatalf(needs, err)
		}
	}
	return all
}

// launch starts the nodes, and only then moves them into the cgroup. Go and Java look for their cgroup when they start,
// and would otherwise size their thread pools by the cap.
func (c *contender) launch() {
	c.startTrio(nil)
	for _, pid := range c.pids() {
		c.check(c.cgroup.add(pid))
	}
	c.compilerIDs = slices.Collect(maps.Keys(c.compilers()))
	c.progress("started: pids %v, %v", c.pids(), c.System.Bootstrap())
}

// measure runs the rounds of a load. The side that is prepared and started first alternates.
func (all lineup) measure(l pairedLoad) *result {
	first, start := all[0], time.Now()
	plan := roundPlan{cores: uncapped}
	if l.capped {
		plan.cores = cmp.Or(first.capCores, defaultCapCores)
	}
	if !first.short {
		all.runRound(l, plan, nil) // lets Weir's files and buffers reach their size
	}
	res := &result{Name: l.name, CapCores: plan.cores}
	sides := []*Bench{all[0].Bench, all[1].Bench}
	others := watchOthers(first.T, sides)
	order := slices.Clone(all)
	for round := range cmp.Or(first.rounds, amount(first.Bench, pairedRounds, 2)) {
		plan.countDisk = round < diskRounds
		order.runRound(l, plan, res)
		slices.Reverse(order)
	}
	res.Seconds = rounded(time.Since(start).Seconds())
	res.OthersPercent = rounded(100 * others.share(first.T, sides))
	logf("%s took %.0f s; other processes used %.0f %% of the CPU time", l.name, res.Seconds, res.OthersPercent)
	return res
}

// runRound adds a round to res, unless that is nil.
func (all lineup) runRound(l pairedLoad, plan roundPlan, res *result) {
	for _, c := range all {
		c.workload, c.result, c.usage = l.name, res, nil
	}
	l.round(all, plan)
	for _, c := range all {
		if res != nil && c.side.isKafka() {
			total := c.usage.total()
			res.KafkaCPU = append(res.KafkaCPU, usage{rounded(total.Seconds), rounded(total.Compiling)})
		}
	}
}

func (all lineup) limit(cores float64) {
	for _, c := range all {
		c.check(c.cgroup.limit(cores))
	}
}

func (all lineup) quiesce() {
	for _, c := range all {
		c.quiesce()
	}
}
