package compare

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"sync"
	"testing"

	"golang.org/x/sync/semaphore"

	"weir/test/harness/clientlib"
	"weir/test/harness/gauge"
	"weir/test/harness/released"
	"weir/test/harness/testnode"
	"weir/test/harness/testseed"
)

var (
	only     = flag.String("only", "", "run the days that match this pattern, also unusual ones")
	runCount = flag.Int("runs", 4, "the runs in each round of a day that looked worse")
	busy     = flag.Bool("busy", false, "also use cached traces from an overloaded machine")
	download = flag.Bool("download", false, "let TestDownload install the client libraries")
)

// lateSuffix marks what runs with early detection off: a system, and a day in the pattern of -only.
const lateSuffix = "-late"

type system struct {
	column
	kind        testnode.System
	binary      string
	identity    string // its name in the cache
	detectsLate bool
}

type comparison struct {
	judge     judge
	programs  programs
	cache     cache
	days      []day
	systems   []*system           // the first is tested, and the others are its references
	lanes     *semaphore.Weighted // one for each day that may run at a time
	tablePath string
}

// TestDownload runs before TestCompare, which has no network.
func TestDownload(t *testing.T) {
	if !*download {
		t.Skip("make test-compare runs it")
	}
	findPrograms(t)
}

func TestCompare(t *testing.T) {
	testnode.NeedsNamespaces(t)
	days, lateDays := selectDays(t, *only, testseed.First(t))
	usual := comparison{
		judge:    judge{prices: acceptedPrices, runs: *runCount},
		programs: findPrograms(t), cache: openCache(t, slices.Concat(days, lateDays)),
		days: days, systems: listSystems(t),
		lanes: semaphore.NewWeighted(countLanes()), tablePath: "../../out/compare.txt",
	}
	late := usual.withLateDetection(lateDays)
	fmt.Print(usual.run(t), late.run(t))
}

// withLateDetection returns the comparison with Apache Kafka in which the tested system has early detection off.
func (c comparison) withLateDetection(days []day) comparison {
	tested, kafka := *c.systems[0], *c.systems[len(c.systems)-1]
	tested.column = newColumn(tested.name+lateSuffix, tested.yardstick)
	tested.identity += lateSuffix
	tested.detectsLate = true
	kafka.column = newColumn(kafka.name, kafka.yardstick) // the cache has its runs of the same days
	c.systems = []*system{&tested, &kafka}
	c.days = days
	c.judge.prices = c.judge.prices[earlyDetectionPrices:]
	c.tablePath = "../../out/compare" + lateSuffix + ".txt"
	return c
}

// run completes and judges all days, and returns the table.
func (c comparison) run(t *testing.T) string {
	if len(c.days) == 0 {
		return ""
	}
	c.loadResults(t)
	for plan := c.planRound(); len(plan) > 0; plan = c.planRound() {
		t.Run("round", func(t *testing.T) {
			var systems sync.WaitGroup
			for s, due := range plan {
				systems.Go(func() { t.Run(s.name, func(t *testing.T) { c.runDays(t, s, due) }) })
			}
			systems.Wait()
		})
		c.writeTables(t) // for those who watch, or interrupt, a long run
	}
	for _, d := range c.days {
		for _, reference := range c.systems[1:] {
			if c.hasVerdict(d, reference, worse) {
				t.Errorf("%s: clients fare worse on %s than on %s", d, c.systems[0].name, reference.name)
			}
		}
	}
	return c.writeTables(t)
}

// selectDays returns the days to run with the default settings, and those to run with early detection off.
func selectDays(t *testing.T, filter string, seed uint64) (days, lateDays []day) {
	pattern, err := regexp.Compile(filter)
	failOn(t, err)
	all := listAllDays(seed)
	if filter == "" {
		all = listDays(seed)
	}
	for _, d := range all {
		if pattern.MatchString(d.String()) {
			days = append(days, d)
		}
		if d.isCutOrPause() && pattern.MatchString(d.String()+lateSuffix) {
			lateDays = append(lateDays, d)
		}
	}
	if len(days)+len(lateDays) == 0 {
		t.Fatalf("%q matches none of the days %v", filter, all)
	}
	return days, lateDays
}

func findPrograms(t *testing.T) programs {
	installer := clientlib.Installer{MayDownload: *download}
	all := programs{}
	for _, l := range clientlib.Libraries {
		all[l] = installer.Driver(t, l, clientlib.FindRelease(t, l))
	}
	return all
}

func listSystems(t *testing.T) []*system {
	newSystem := func(name string, kind testnode.System, binary, identity string) *system {
		return &system{column: newColumn(name, lastRelease), kind: kind, binary: binary, identity: identity}
	}
	kafkaName := "kafka-" + clientlib.ReadKafkaRelease(t)
	kafka := newSystem(kafkaName, testnode.Apache, "", kafkaName)
	kafka.yardstick = apacheKafka
	releaseName := "weir-" + released.Last
	release := newSystem(releaseName, testnode.Ours, released.Binary(t), releaseName)
	// The same binary and seed resume an interrupted comparison.
	hash := hashFile(t, testnode.Binary(t))
	tested := newSystem("tested", testnode.Ours, testnode.Binary(t), fmt.Sprint(hash, "-seed", testseed.First(t)))
	if hash == hashFile(t, release.binary) {
		return []*system{release, kafka}
	}
	return []*system{tested, release, kafka}
}

func (c comparison) loadResults(t *testing.T) {
	for _, s := range c.systems {
		for _, d := range c.days {
			for _, tr := range c.cache.load(t, d, s.identity) {
				if *busy || s == c.systems[0] || !tr.isOverloaded() { // the tested system's harm always counts
					s.results[d.String()] = append(s.results[d.String()], countHarm(tr))
				}
			}
		}
	}
}

func (c comparison) hasVerdict(d day, reference *system, v verdict) bool {
	j := c.judge.against(reference.column)
	findings := j.compare(d, c.systems[0].results[d.String()], reference.results[d.String()])
	return slices.ContainsFunc(findings, func(f finding) bool { return f.verdict == v })
}

// planRound returns the days that each system has not run yet, or must repeat.
func (c comparison) planRound() map[*system][]day {
	plan := map[*system][]day{}
	for _, d := range c.days {
		name := d.String()
		if slices.ContainsFunc(c.systems, func(s *system) bool { return s.aborted[name] > 1 }) {
			continue // the test has failed, and more tries are unlikely to help
		}
		tested := c.systems[0]
		wanted := map[*system]int{}
		for _, reference := range c.systems[1:] {
			if c.hasVerdict(d, reference, suspect) {
				rounds := c.judge.countRounds(tested.results[name], reference.results[name]) + 1
				wanted[reference] = rounds * c.judge.runs
				wanted[tested] = max(wanted[tested], wanted[reference])
			}
		}
		for _, s := range c.systems {
			for range max(wanted[s], 1) - len(s.results[name]) {
				plan[s] = append(plan[s], d)
			}
		}
	}
	return plan
}

// countLanes returns the value of -parallel.
func countLanes() int64 { return int64(flag.Lookup("test.parallel").Value.(flag.Getter).Get().(int)) }

// takeTurn lets the systems share the lanes day by day. A rush needs all processors, so it runs alone.
func (c comparison) takeTurn(t *testing.T, d day, work func()) {
	lanes := int64(1)
	if d[0].action == rush {
		lanes = countLanes()
	}
	failOn(t, c.lanes.Acquire(t.Context(), lanes))
	defer c.lanes.Release(lanes)
	work()
}

// runDays replaces the cluster for another layout, and after a day that could not be completed.
func (c comparison) runDays(t *testing.T, s *system, days []day) {
	for len(days) > 0 {
		l := days[0].findLayout()
		t.Run("cluster", func(t *testing.T) {
			var nodes *cluster
			c.takeTurn(t, days[0], func() { nodes = newCluster(t, s, l) })
			for len(days) > 0 && days[0].findLayout() == l {
				d := days[0]
				before := len(s.results[d.String()])
				c.takeTurn(t, d, func() { t.Run(d.String(), func(t *testing.T) { c.recordDay(t, s, nodes, d) }) })
				if len(s.results[d.String()]) == before {
					return
				}
				days = days[1:]
			}
		})
		if len(days) > 0 && days[0].findLayout() == l {
			name := days[0].String()
			s.aborted[name]++
			if s.aborted[name] > 1 {
				t.Errorf("%s did not complete %s in two tries", s.name, name)
			}
			days = days[1:]
		}
	}
}

func (c comparison) recordDay(t *testing.T, s *system, nodes *cluster, d day) {
	tr := runDay(t, nodes, c.programs, d)
	if t.Failed() {
		return
	}
	c.cache.store(t, d, s.identity, tr)
	r := countHarm(tr)
	s.results[d.String()] = append(s.results[d.String()], r)
	t.Logf("%s, %s: %s; it took %.0f s, with %.0f s of warm-up",
		s.name, d, summarize([]result{r}), tr.Ended.Seconds(), tr.Began.Seconds())
	if tr.isOverloaded() {
		t.Log("the machine was overloaded, so the pauses of this run are too long")
	}
	for _, b := range tr.Breakdowns {
		t.Logf("%s %s", b.Client, b.Text)
	}
}

// writeTables saves the table and all clients' values, and returns the table.
func (c comparison) writeTables(t *testing.T) string {
	var columns []column
	for _, s := range c.systems {
		columns = append(columns, s.column)
	}
	table := formatTable(c.judge, c.days, columns)
	failOn(t, os.MkdirAll(filepath.Dir(c.tablePath), 0o755))
	failOn(t, os.WriteFile(c.tablePath, []byte(table+"\n"+formatClients(c.days, columns)), 0o644))
	return table
}

func TestDayThatLookedWorseGetsAllItsRuns(t *testing.T) {
	good, bad := day{{action: calm}}, day{{action: roll}}
	wait := cell{client{gauge.Java, producer}, longest}
	newSystem := func(onBadDay ...float64) *system {
		results := map[string][]result{good.String(): makeRuns(wait, 0), bad.String(): makeRuns(wait, onBadDay...)}
		return &system{column: column{results: results}}
	}
	tested, better, same := newSystem(5, 0), newSystem(0), newSystem(5)
	c := comparison{judge: judge{runs: 4}, days: []day{good, bad}, systems: []*system{tested, better, same}}
	want := map[*system][]day{tested: {bad, bad}, better: {bad, bad, bad}}
	if got := c.planRound(); !reflect.DeepEqual(got, want) {
		t.Errorf("got the plan %v, want %v", got, want)
	}
	tested, better = newSystem(5, 0, 5, 5), newSystem(0, 0, 0, 0, 0, 0)
	c.systems = []*system{tested, better, same}
	want = map[*system][]day{tested: {bad, bad, bad, bad}, better: {bad, bad}}
	if got := c.planRound(); !reflect.DeepEqual(got, want) {
		t.Errorf("got the second plan %v, want %v", got, want)
	}
}

func TestLateDetectionIsJudgedAgainstKafkaWithoutItsPrices(t *testing.T) {
	d := day{{pause, leader, briefOutage}}
	repeated := cell{client{gauge.Sarama, producer}, repeats}
	usual := comparison{judge: judge{prices: acceptedPrices, runs: 1}, systems: []*system{
		{column: newColumn("tested", lastRelease), identity: "binary"},
		{column: newColumn("release", lastRelease)},
		{column: newColumn("kafka", apacheKafka), identity: "kafka"},
	}}
	late := usual.withLateDetection([]day{d})
	if len(late.systems) != 2 || !late.systems[0].detectsLate || late.systems[0].identity == "binary" {
		t.Fatalf("got %d systems, of which the first is %+v", len(late.systems), late.systems[0])
	}
	if kafka := late.systems[1]; kafka.detectsLate || kafka.identity != "kafka" {
		t.Errorf("Apache Kafka does not share its traces: %+v", kafka)
	}
	for want, c := range map[verdict]comparison{accepted: usual, worse: late} {
		kafka := c.systems[len(c.systems)-1]
		c.systems[0].results[d.String()] = makeRuns(repeated, 5)
		kafka.results[d.String()] = makeRuns(repeated, 0)
		if !c.hasVerdict(d, kafka, want) {
			t.Errorf("%s lacks the verdict %q", c.systems[0].name, want)
		}
	}
}

func TestPatternSelectsDaysWithLateDetection(t *testing.T) {
	for pattern, want := range map[string]string{
		"^cut-leader-45s":      "[cut-leader-45s] [cut-leader-45s]",
		"^cut-leader-45s$":     "[cut-leader-45s] []",
		"^cut-leader-45s-late": "[] [cut-leader-45s]",
		"^restart-leader-15s":  "[restart-leader-15s] []",
	} {
		if got := fmt.Sprint(selectDays(t, pattern, 1)); got != want {
			t.Errorf("%s: got %s, want %s", pattern, got, want)
		}
	}
}
