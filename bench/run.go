package bench

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

// side is one party of a comparison.
type side string

const (
	weirSide        side = "weir"
	kafkaSide       side = "kafka"
	baselineSide    side = "baseline" // another Weir binary, which the options name
	unsyncedSide    side = "unsynced" // Weir without syncs
	syncedKafkaSide side = "synced-kafka"
	floorSide       side = "floor"
)

func (s side) isKafka() bool { return s == kafkaSide || s == syncedKafkaSide }

// sideProperties is what a side changes of its system's defaults.
var sideProperties = map[side]map[string]string{
	unsyncedSide:    {"weir.sync.enable": "false"},
	syncedKafkaSide: {"log.flush.interval.messages": "1"},
}

// options select what to run.
type options struct {
	only     []string          // names of groups and workloads; the default ones when empty
	alone    bool              // runs neither Apache Kafka nor another Weir binary
	baseline string            // a Weir binary that is the rival in every group
	props    map[string]string // added to every server.properties
	rounds   int               // replaces each workload's number, unless 0
	short    bool              // one tiny round: shows that a workload runs, measures nothing
	smoke    bool              // leaves out workloads that need more than Go

	// These replace the defaults of the paired loads, unless they are 0.
	capCores  float64
	warmLimit time.Duration
}

// Bench is one side of a group. T is the test of the workload that is running.
type Bench struct {
	*testing.T
	options
	side   side
	binary string // Apache Kafka's side does not run it
	System System
	floor  *floor  // only on floorSide, which has no System
	bucket *bucket // only with tiered storage

	// groupTest fails when a promise is missed, so that the workload still saves its figures.
	groupTest *testing.T

	workload string
	result   *result // nil while warming up
	// smallRequests makes a round of the warm-up send many small requests. A JVM compiles code only after thousands of calls.
	smallRequests bool
	usage         usages // of each metered round
	topics        int    // created so far
}

// runner runs groups and passes each finished workload to save.
type runner struct {
	options
	save     func(*testing.T, *result)
	binaries map[side]string
}

// run measures the selected workloads. One that fails loses only its own rows, and fails the test.
func (r *runner) run(t *testing.T, selected []group) {
	if err := checkPrograms(selected); err != nil {
		t.Fatal(err)
	}
	r.binaries = map[side]string{weirSide: copyBinary(t, testnode.Binary(t))}
	r.binaries[unsyncedSide] = r.binaries[weirSide]
	if r.baseline != "" {
		r.binaries[baselineSide] = copyBinary(t, r.baseline)
	}
	if !r.short {
		reserveMemory(t, estimateMemory(t, selected))
	}
	for _, g := range selected {
		start := time.Now()
		for len(g.workloads) > 0 {
			var rest []workload // stays empty if the nodes do not start, or -run excludes the group
			t.Run(g.name, func(t *testing.T) { r.runGroup(t, g, &rest) })
			g.workloads = rest
		}
		logf("group %s took %.0f s", g.name, time.Since(start).Seconds())
	}
}

// copyBinary returns a fresh copy. How a file came into the page cache changes the resident memory of its processes by up to 15 MB.
func copyBinary(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	var content []byte
	if err == nil {
		content, err = os.ReadFile(path)
	}
	if path = filepath.Join(t.TempDir(), "weir"); err == nil {
		err = os.WriteFile(path, content, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// checkPrograms finds a missing program before the first measurement.
func checkPrograms(selected []group) error {
	for _, g := range selected {
		for _, w := range g.workloads {
			if _, err := exec.LookPath(w.needs); w.needs != "" && err != nil {
				return fmt.Errorf("the load %s needs %s: %w", w.name, w.needs, err)
			}
		}
	}
	return nil
}

// runGroup starts the nodes and runs workloads until one fails. It leaves those after that one in rest, for fresh nodes.
func (r *runner) runGroup(t *testing.T, g group, rest *[]workload) {
	defer failOnPanic(t)
	var all []*Bench
	for _, s := range g.sides() {
		b := &Bench{T: t, groupTest: t, options: r.options, side: s, binary: r.binaries[s], workload: g.name}
		if g.start != nil {
			g.start(b)
			b.progress("started: pids %v, %v", b.pids(), b.System.Bootstrap())
		}
		all = append(all, b)
	}
	step := func(name string, run func(*testing.T)) bool {
		return t.Run(name, func(t *testing.T) {
			defer failOnPanic(t)
			for _, b := range all {
				b.T, b.workload = t, name
			}
			run(t)
		})
	}
	cold := slices.ContainsFunc(g.rivals, side.isKafka)
	for i, w := range g.workloads {
		*rest = g.workloads[i+1:]
		if cold && !w.noWarmUp {
			// If this fails, the workloads still run, and show which of them is at fault.
			step("warm-up", func(*testing.T) {
				for _, b := range all {
					if b.side.isKafka() {
						b.warmUpGroup(g.workloads[i:], g.warmLimit)
					}
				}
			})
			cold = false
		}
		passed := step(w.name, func(t *testing.T) {
			res := r.measure(t, w, all, g.start == nil)
			if !t.Failed() {
				r.save(t, res)
			}
		})
		if !passed {
			logf("%s failed; ONLY=%[1]s repeats it", w.name)
			return
		}
	}
}

// measure runs a workload's rounds on each side in turn, and reverses the order every round.
func (r *runner) measure(t *testing.T, w workload, all []*Bench, ownNodes bool) *result {
	res, start := &result{Name: w.name}, time.Now()
	others := watchOthers(t, all)
	var turns []func()
	add := func(b *Bench, round func()) {
		b.quiesce()
		if !w.noWarmUp && !r.short {
			b.warmUp(round, workloadWarmLimit)
		}
		turns = append(turns, func() { b.record(res, round) })
	}
	for _, b := range all {
		add(b, b.prepare(w, ownNodes))
	}
	if w.floor != nil {
		b := &Bench{T: t, options: r.options, side: floorSide, workload: w.name}
		add(b, w.floor(b))
		all = append(slices.Clone(all), b)
	}
	runRound := func() {
		for _, turn := range turns {
			turn()
		}
		slices.Reverse(turns)
	}
	for range r.roundsOf(w) {
		runRound()
	}
	deadline := time.Now().Add(workloadWarmLimit)
	for !r.short && slices.ContainsFunc(res.others(), res.cold) && time.Now().Before(deadline) {
		logf("%s: a new round replaces the oldest\n%s", w.name, res.compilerNote())
		runRound()
		res.dropOldestRound()
	}
	res.Seconds, res.OthersPercent = rounded(time.Since(start).Seconds()), rounded(100*others.share(t, all))
	logf("%s took %.0f s; other processes used %.0f %% of the CPU time", w.name, res.Seconds, res.OthersPercent)
	return res
}

// prepare returns the function that runs one round. With ownNodes each round starts its nodes, and they end with it.
func (b *Bench) prepare(w workload, ownNodes bool) func() {
	if !ownNodes {
		return w.prepare(b)
	}
	return func() {
		parent := b.T
		ok := parent.Run(string(b.side), func(t *testing.T) {
			defer failOnPanic(t)
			b.T = t
			w.prepare(b)()
		})
		b.T, b.System = parent, nil
		if !ok {
			parent.FailNow()
		}
	}
}

func (b *Bench) record(res *result, round func()) {
	b.result, b.usage = res, nil
	defer func() { b.result = nil }()
	round()
	if rounds := res.compiling()[b.side]; rounds != nil {
		*rounds = append(*rounds, b.usage...)
	}
	if c, ok := b.System.(trio); ok {
		for _, n := range c.Nodes {
			mustRun(b.T, n) // two nodes would cost less
		}
	}
	b.quiesce()
}

// failOnPanic keeps a panic in one workload from ending the whole run.
func failOnPanic(t *testing.T) {
	if p := recover(); p != nil {
		t.Errorf("panic: %v\n%s", p, debug.Stack())
	}
}

func (o options) roundsOf(w workload) int {
	switch {
	case o.rounds > 0:
		return o.rounds
	case o.short:
		return 1
	case w.rounds > 0:
		return w.rounds
	}
	return 5
}

func logf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s %s\n", time.Now().Format("15:04:05"), fmt.Sprintf(format, args...))
}

func (b *Bench) progress(format string, args ...any) {
	logf("%-16s %-8s %s", b.workload, b.side, fmt.Sprintf(format, args...))
}

func (b *Bench) kind() testnode.System {
	if b.side.isKafka() {
		return testnode.Apache
	}
	return testnode.Ours
}

func (b *Bench) pids() []int {
	switch {
	case b.floor != nil:
		return b.floor.pids
	case b.System != nil:
		return b.System.Pids()
	}
	return nil
}

func (b *Bench) properties(extra map[string]string) map[string]string {
	all := Properties()
	maps.Copy(all, extra)
	maps.Copy(all, b.props)
	maps.Copy(all, sideProperties[b.side])
	return all
}

// startNode formats and starts one combined node.
func (b *Bench) startNode() {
	b.Helper()
	b.System = oneNode{testnode.New(b.T, testnode.Options{
		System: b.kind(), Binary: b.binary, Props: b.properties(nil), Stock: !b.short,
	})}
	b.start()
}

// startTrio formats and starts three combined nodes.
func (b *Bench) startTrio(extra map[string]string) trio {
	b.Helper()
	c := b.newTrio(nil, extra)
	b.System = c
	b.start()
	return c
}

// newTrio formats three combined nodes. Without security their listeners are plaintext.
func (b *Bench) newTrio(security *testnode.Security, extra map[string]string) trio {
	b.Helper()
	c := trio{testnode.NewCluster(b.T, testnode.ClusterOptions{
		Members: testnode.Nodes(members, testnode.Member{System: b.kind()}), Props: b.properties(extra), Stock: !b.short,
		Security: security,
	})}
	for _, n := range c.Nodes {
		n.SetBinary(b.binary)
		if b.side == baselineSide {
			n.Wipe(b.T) // formats with that binary
		}
	}
	return c
}

// start returns the seconds until the first response.
func (b *Bench) start() float64 {
	b.Helper()
	return timed(func() {
		b.System.Launch(b.T)
		b.System.Ready(b.T)
	})
}

func timed(work func()) float64 {
	start := time.Now()
	work()
	return time.Since(start).Seconds()
}

// amount returns a workload's parameter.
func amount[N ~int | ~int64](b *Bench, full, short N) N {
	if b.short {
		return short
	}
	return full
}

// volume is amount for the length of a long round, which is cut to a third while warming up.
func volume[N ~int | ~int64](b *Bench, full, short N) N {
	if b.result == nil {
		full /= 3
	}
	return amount(b, full, short)
}
