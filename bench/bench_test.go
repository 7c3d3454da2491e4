package bench

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	fullFlag     = flag.Bool("full", false, "measure")
	onlyFlag     = flag.String("only", "", "groups and workloads to run, separated by commas; all when empty")
	systemFlag   = flag.String("system", "", "weir, to run it alone")
	baselineFlag = flag.String("baseline", "", "absolute path of a weir binary to compare with, in every workload")
	setFlag      = flag.String("set", "", "KEY=VALUE pairs for every server.properties, separated by commas")
	roundsFlag   = flag.Int("rounds", 0, "rounds of every workload, instead of its own number")
	smallFlag    = flag.Bool("small", false, "one tiny round of each workload")
	capFlag      = flag.Float64("cap", 0, "cores for each cluster in the capped paired loads, instead of the default")
	warmFlag     = flag.Duration("warm", 0, "limit of the warm-up for the paired loads, instead of the default")
)

func TestMain(m *testing.M) {
	if os.Getenv(floorVariable) != "" {
		fmt.Fprintln(os.Stderr, "floor:", serveFloor())
		os.Exit(1)
	}
	if response := os.Getenv(bareHTTPVariable); response != "" {
		fmt.Fprintln(os.Stderr, "bare HTTP server:", serveBareHTTP(response))
		os.Exit(1)
	}
	if plan := os.Getenv(rushVariable); plan != "" {
		fmt.Fprintln(os.Stderr, "rush:", runRush(plan))
		os.Exit(1)
	}
	m.Run()
}

func parseOptions(t *testing.T) options {
	if flag.NArg() > 0 { // the flags after it were not read
		t.Fatalf("unexpected argument %q; separate the items of a list with commas", flag.Arg(0))
	}
	list := func(s string) []string { return strings.FieldsFunc(s, func(r rune) bool { return r == ',' }) }
	o := options{
		only: list(*onlyFlag), alone: side(*systemFlag) == weirSide, baseline: *baselineFlag, props: map[string]string{},
		rounds: *roundsFlag, short: *smallFlag, capCores: *capFlag, warmLimit: *warmFlag,
	}
	if *systemFlag != "" && (!o.alone || o.baseline != "") {
		t.Fatalf("-system must be weir, and excludes -baseline; got %q", *systemFlag)
	}
	if o.rounds < 0 {
		t.Fatalf("-rounds must be positive; got %d", o.rounds)
	}
	if o.capCores != 0 && o.capCores < 0.01 { // the smallest quota of a cgroup
		t.Fatalf("-cap must be at least 0.01; got %g", o.capCores)
	}
	if o.warmLimit < 0 {
		t.Fatalf("-warm must be positive; got %v", o.warmLimit)
	}
	for _, pair := range list(*setFlag) {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || key == "" {
			t.Fatalf("-set needs KEY=VALUE; got %q", pair)
		}
		o.props[key] = value
	}
	return o
}

// TestBench is `make bench`.
func TestBench(t *testing.T) {
	if !*fullFlag {
		t.Skip("measuring takes long and needs an idle machine: make bench")
	}
	// A compiler thread that ended would take its CPU time with it.
	t.Setenv("JDK_JAVA_OPTIONS", os.Getenv("JDK_JAVA_OPTIONS")+" -XX:-UseDynamicNumberOfCompilerThreads")
	o := parseOptions(t)
	selected, err := o.selectGroups()
	if err != nil {
		t.Fatal(err)
	}
	loads, err := o.selectPaired()
	if err != nil {
		t.Fatal(err)
	}
	var paired, measured results
	if len(loads) > 0 {
		save := saveTo(openStore(t, o.pairedScope(loads)), &paired)
		t.Run(pairedName, func(t *testing.T) { runPaired(t, o, loads, save) })
	}
	if len(selected) > 0 {
		r := runner{options: o, save: saveTo(openStore(t, o.groupScope(selected)), &measured)}
		r.run(t, selected)
	}
	if err := errors.Join(printResults(os.Stdout, selected, measured), printPaired(os.Stdout, paired)); err != nil {
		t.Fatal(err)
	}
}

// saveTo returns a function that stores a result, and adds it to a list.
func saveTo(s *store, measured *results) func(*testing.T, *result) {
	return func(t *testing.T, r *result) {
		*measured = append(*measured, r)
		if err := s.save(r); err != nil {
			t.Error(err)
		}
	}
}

// TestSmoke runs every workload that needs only Go on Weir, with almost no load.
func TestSmoke(t *testing.T) {
	if *fullFlag {
		t.Skip("the benchmark itself is running")
	}
	var measured results
	r := runner{options: options{alone: true, short: true, smoke: true}, save: func(_ *testing.T, res *result) {
		measured = append(measured, res)
	}}
	selected, err := r.selectGroups()
	if err != nil {
		t.Fatal(err)
	}
	r.run(t, selected)
	for _, w := range defaultWorkloads() {
		for _, name := range w.summary {
			if w.needs == "" && measured.find(w.name).row(name) == nil {
				t.Errorf("%s did not measure %s", w.name, name)
			}
		}
	}
	for _, res := range measured {
		for _, r := range res.Rows {
			for s, values := range r.Samples {
				if slices.Min(values) <= 0 {
					t.Errorf("%s: %s of %s is %v", res.Name, r.Name, s, values)
				}
			}
		}
	}
}

// TestQuantile pins which element a quantile is.
func TestQuantile(t *testing.T) {
	var d []time.Duration
	for i := range 1000 {
		d = append(d, time.Duration(i)*time.Millisecond)
	}
	for q, want := range map[float64]float64{0: 0, 0.5: 500, 0.99: 990, 0.999: 999, 1: 999} {
		if got := quantile(d, q); got != want {
			t.Errorf("quantile %v is %v, not %v", q, got, want)
		}
	}
}
