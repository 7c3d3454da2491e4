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

	"golang.org/x/sys/unix"

	"weir/test/harness/testnode"
)

// side is one party of a comparison.
type side string

const (
	weirSide     side = "weir"
	kafkaSide    side = "kafka"
	baselineSide side = "baseline" // another Weir binary
	floorSide    side = "floor"
)

// options select what to run.
type options struct {
	only     []string // names of groups and workloads; all when empty
	sides    []side
	baseline string            // the binary of baselineSide
	weir     string            // the binary of weirSide, if there is a baseline
	props    map[string]string // added to every server.properties
	rounds   int               // replaces each workload's number, unless 0
	quick    bool              // the stock clients on three nodes, in three rounds of a third of the size
	short    bool              // one tiny round: shows that a workload runs, measures nothing
	smoke    bool              // leaves out variants, and workloads that need Java or kcat
	lock     string            // a file that is held exclusively while a group runs
	cores    unix.CPUSet       // those that the run may use
}

// Bench is one side of a group. T is the test of the workload that is running.
type Bench struct {
	*testing.T
	options
	side   side
	System System
	floor  *floor // only on floorSide, which has no System
	// brokerCores is how many cores the node has to itself; 0 if it shares all with the clients.
	brokerCores int

	workload string
	result   *result // nil while warming up
	topics   int     // created so far
}

// runner runs groups and passes each finished workload to save.
type runner struct {
	options
	save func(*testing.T, *result)
}

// run measures the selected workloads. One that fails loses only its own rows, and fails the test.
func (r *runner) run(t *testing.T) {
	selected, err := r.selectGroups()
	if err == nil {
		err = checkPrograms(selected, r.baseline)
	}
	if err == nil {
		err = unix.SchedGetaffinity(0, &r.cores)
	}
	if err != nil {
		t.Fatal(err)
	}
	if r.baseline != "" {
		r.weir, r.baseline = copyBinary(t, testnode.Binary(t)), copyBinary(t, r.baseline)
	}
	if !r.short {
		reserveMemory(t)
	}
	for _, g := range selected {
		start := time.Now()
		for pending := g.workloads; len(pending) > 0; {
			rest := []workload{} // stays empty if the nodes do not start, or -run excludes the group
			t.Run(g.name, func(t *testing.T) { r.runGroup(t, g, pending, &rest) })
			pending = rest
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
func checkPrograms(selected []group, baseline string) error {
	var programs []string
	if baseline != "" {
		programs = append(programs, baseline)
	}
	for _, g := range selected {
		for _, w := range g.workloads {
			if w.needs != "" {
				programs = append(programs, w.needs)
			}
		}
	}
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("this run needs %s: %w", name, err)
		}
	}
	return nil
}

// runGroup starts the nodes and runs workloads until one fails. It leaves those after that one in rest, for fresh nodes.
func (r *runner) runGroup(t *testing.T, g group, pending []workload, rest *[]workload) {
	lock(t, r.lock)
	var all []*Bench
	for _, s := range r.sides {
		if s == kafkaSide && !slices.ContainsFunc(pending, func(w workload) bool { return !w.weirOnly }) {
			continue
		}
		b := &Bench{T: t, options: r.options, side: s, workload: g.name}
		if g.start != nil {
			g.start(b)
			b.progress("started: pids %v, %v", b.pids(), b.System.Bootstrap())
		}
		all = append(all, b)
	}
	warm := r.short
	for i, w := range pending {
		*rest = pending[i+1:]
		ok := t.Run(w.name, func(t *testing.T) {
			defer failOnPanic(t)
			for _, b := range all {
				b.T, b.workload = t, w.name
			}
			if !warm && !w.noWarmUp && g.warmUp.bytes > 0 {
				for _, b := range all {
					b.warmUp(func() { g.warmUp.round(b) }, g.warming())
				}
				warm = true
			}
			if res := r.measure(t, w, all, g.start == nil); len(res.Rows) > 0 {
				r.save(t, res)
			}
		})
		if !ok {
			return
		}
	}
}

// measure runs a workload's rounds on each side in turn, and reverses the order every round.
func (r *runner) measure(t *testing.T, w workload, all []*Bench, ownNodes bool) *result {
	res, start := &result{Name: w.name}, time.Now()
	others := watchOthers(t, all)
	var turns []func()
	compilerPercent := func() float64 { return 0 }
	for _, b := range all {
		if w.weirOnly && b.side == kafkaSide {
			continue
		}
		round := b.prepare(w, ownNodes)
		b.quiesce()
		if b.side == kafkaSide && !r.short && !w.noWarmUp {
			res.WarmUpRounds, res.Steady = b.warmUp(round, w.warming())
			compilerPercent = b.watchCompilers()
		}
		turns = append(turns, func() { b.record(res, round) })
	}
	if w.floor != nil && r.baseline == "" {
		b := &Bench{T: t, options: r.options, side: floorSide, workload: w.name}
		round := w.floor(b)
		turns, all = append(turns, func() { b.record(res, round) }), append(slices.Clone(all), b)
	}
	for ; res.Rounds < r.roundsOf(w); res.Rounds++ {
		for _, turn := range turns {
			turn()
		}
		slices.Reverse(turns)
	}
	res.Seconds, res.OthersPercent = rounded(time.Since(start).Seconds()), rounded(100*others.share(t, all))
	res.CompilerPercent = max(res.CompilerPercent, compilerPercent()) // a workload with its own nodes may have set it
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
	b.result = res
	defer func() { b.result = nil }()
	round()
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
	case o.quick:
		return 3
	}
	return 5
}

// lock holds a file until the test and its nodes have ended.
func lock(t testing.TB, path string) {
	t.Helper()
	if path == "" {
		return
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX); err != nil {
		t.Fatal(err)
	}
}

func logf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s %s\n", time.Now().Format("15:04:05"), fmt.Sprintf(format, args...))
}

func (b *Bench) progress(format string, args ...any) {
	logf("%-16s %-8s %s", b.workload, b.side, fmt.Sprintf(format, args...))
}

func (b *Bench) kind() testnode.System {
	if b.side == kafkaSide {
		return testnode.Apache
	}
	return testnode.Ours
}

// binary returns the weir of this side. On Apache Kafka's side it is not run.
func (b *Bench) binary() string {
	if b.side == baselineSide {
		return b.baseline
	}
	if b.weir != "" {
		return b.weir
	}
	return testnode.Binary(b.T)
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
	return all
}

// startNode formats and starts one combined node.
func (b *Bench) startNode(extra map[string]string, security *testnode.Security) {
	b.Helper()
	b.System = oneNode{testnode.New(b.T, testnode.Options{
		System: b.kind(), Binary: b.binary(), Props: b.properties(extra), Stock: !b.short, Security: security,
	})}
	b.start()
}

// startTrio formats and starts three combined nodes.
func (b *Bench) startTrio(extra map[string]string) trio {
	b.Helper()
	c := trio{testnode.NewCluster(b.T, testnode.ClusterOptions{
		Members: testnode.Nodes(members, testnode.Member{System: b.kind()}), Props: b.properties(extra), Stock: !b.short,
	})}
	for _, n := range c.Nodes {
		n.SetBinary(b.binary())
	}
	b.System = c
	b.start()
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

// volume is amount for the length of a round, which the quick form cuts to a third.
func volume[N ~int | ~int64](b *Bench, full, short N) N {
	if b.quick {
		full /= 3
	}
	return amount(b, full, short)
}
