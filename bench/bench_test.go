package bench

import (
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
	systemFlag   = flag.String("system", "", "weir or kafka; both when empty")
	baselineFlag = flag.String("baseline", "", "absolute path of a weir binary to compare with, instead of Apache Kafka")
	setFlag      = flag.String("set", "", "KEY=VALUE pairs for every server.properties, separated by commas")
	roundsFlag   = flag.Int("rounds", 0, "rounds of every workload, instead of its own number")
	quickFlag    = flag.Bool("quick", false, "the stock clients on three nodes, in three rounds of a third of the size")
	smallFlag    = flag.Bool("small", false, "one tiny round of each workload")
	replaceFlag  = flag.Bool("replace", false, "with -only: discard the published results instead of adding to them")
	lockFlag     = flag.String("lock", "", "file to hold exclusively while a group runs")
)

func TestMain(m *testing.M) {
	if os.Getenv(floorVariable) != "" {
		fmt.Fprintln(os.Stderr, "floor:", serveFloor())
		os.Exit(1)
	}
	if spec := os.Getenv(floodVariable); spec != "" {
		fmt.Fprintln(os.Stderr, "flood:", runFlood(spec))
		os.Exit(1)
	}
	if server := os.Getenv(proxyVariable); server != "" {
		fmt.Fprintln(os.Stderr, "proxy:", serveProxy(server))
		os.Exit(1)
	}
	if spec := os.Getenv(replayVariable); spec != "" {
		if err := runReplay(spec); err != nil {
			fmt.Fprintln(os.Stderr, "replay:", err)
			os.Exit(1)
		}
		sleepUntil(time.Now().Add(clusterLimit)) // the benchmark ends it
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
		only: list(*onlyFlag), sides: []side{weirSide, kafkaSide}, baseline: *baselineFlag, props: map[string]string{},
		rounds: *roundsFlag, quick: *quickFlag, short: *smallFlag, lock: *lockFlag,
	}
	switch s := side(*systemFlag); {
	case s == "" && o.baseline != "":
		o.sides = []side{weirSide, baselineSide}
	case slices.Contains(o.sides, s) && o.baseline == "":
		o.sides = []side{s}
	case s != "":
		t.Fatalf("-system must be weir or kafka, and excludes -baseline; got %q", s)
	}
	if o.rounds < 0 {
		t.Fatalf("-rounds must be positive; got %d", o.rounds)
	}
	if *replaceFlag && (o.quick || o.short || o.rounds > 0 || *setFlag+*systemFlag+o.baseline != "") {
		t.Fatal("-replace excludes -quick, -small, -rounds, -set, -system and -baseline: such runs are not published")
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
	o, other := parseOptions(t), kafkaSide
	if o.baseline != "" {
		other = baselineSide
	}
	var results []*result
	store := openStore(t, o, *replaceFlag)
	r := runner{options: o, save: func(t *testing.T, r *result) {
		results = append(results, r)
		store.save(t, r)
	}}
	r.run(t)
	if err := printTable(os.Stdout, results, other); err != nil {
		t.Fatal(err)
	}
}

// TestSmoke runs every workload that needs only Go and is no variant of another on Weir, with almost no load.
func TestSmoke(t *testing.T) {
	if *fullFlag {
		t.Skip("the benchmark itself is running")
	}
	measured := map[string]bool{}
	r := runner{options: options{sides: []side{weirSide}, short: true, smoke: true}, save: func(t *testing.T, res *result) {
		measured[res.Name] = true
		for _, r := range res.Rows {
			// An idle node may not run at all in so short a time.
			if v := r.Samples[weirSide]; len(v) != 1 || v[0] < 0 || v[0] == 0 && r.Name != "Idle CPU" {
				t.Errorf("%s is %v", r.Name, v)
			}
		}
	}}
	r.run(t)
	for _, g := range groups() {
		for _, w := range g.workloads {
			if w.inSmokeTest() && !measured[w.name] {
				t.Errorf("workload %s measured nothing", w.name)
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
