package sim

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"log/slog"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/test/harness/cputime"
	"weir/test/harness/testnode"
	"weir/test/harness/testseed"
)

var (
	seedFlag  = flag.Uint64("seed", 1, "the seed that TestSeed runs")
	seedsFlag = flag.Int("seeds", 0, "how many seeds TestSeeds runs, from -from on; 0: WEIR_SEEDS, or a few")
	stopFlag  = flag.Bool("stop", false, "TestSeeds ends at the first seed that fails")
	onlyFlag  = flag.String("only", "", "TestSeeds runs only seeds whose settings match this pattern, such as Workers:true")
	fromFlag  = flag.Uint64("from", 0, "the first seed of TestSeeds; 0: WEIR_SEED, or 1")
)

const defaultSeeds = 200

const defaultMirrorSeeds = 20

// With -short, the seeds include each kind of run, but not each rare case.
const shortSeeds, shortMirrorSeeds = 33, 5

// TestSeed runs one seed with its log.
func TestSeed(t *testing.T) {
	c, err := Run(*seedFlag, slog.New(slog.NewTextHandler(t.Output(), nil)))
	t.Logf("\n%s", c)
	if err != nil {
		t.Fatal(err)
	}
}

// TestSeeds runs fixed seeds, or as many as it is told; a long run writes what happened.
func TestSeeds(t *testing.T) {
	n := cmp.Or(*seedsFlag, testseed.Count(t, testseed.Scale(shortSeeds, defaultSeeds)))
	seeds := selectSeeds(firstSeed(t), n)
	total := measureSeeds(t, seeds, "sim")
	if *seedsFlag == 0 && *onlyFlag == "" && n >= defaultSeeds {
		requireEveryCase(t, total, seeds[len(seeds)-1])
	}
}

// selectSeeds returns n seeds that are chosen by kind or, with -only, those of the next n that match.
func selectSeeds(first uint64, n int) []uint64 {
	if *onlyFlag == "" {
		return chooseByKind(first, n)
	}
	var seeds []uint64
	only := regexp.MustCompile(*onlyFlag)
	for seed := first; seed < first+uint64(n); seed++ {
		if only.MatchString(settingsOf(seed).String()) {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

func firstSeed(t *testing.T) uint64 {
	if *fromFlag != 0 {
		return *fromFlag
	}
	return testseed.First(t)
}

// measureSeeds runs seeds and logs what happened. A long run stores that under a name.
func measureSeeds(t *testing.T, seeds []uint64, name string) Counters {
	t.Helper()
	if len(seeds) == 0 {
		t.Fatalf("no seed matches %q", *onlyFlag)
	}
	// A sync.Pool keeps its ended world alive for two collections, so a much higher value lets the heap grow without bound.
	defer debug.SetGCPercent(debug.SetGCPercent(250))
	began, before := time.Now(), cputime.Read(t)
	// The allowances' rates are for consecutive seeds. The additional seeds of rare kinds must not dilute them.
	consecutive := countConsecutive(seeds)
	total := runSeeds(t, seeds[:consecutive])
	requireAllowances(t, total, seeds[:consecutive])
	if !*stopFlag || !t.Failed() {
		total.Add(runSeeds(t, seeds[consecutive:]))
		requireAllowances(t, total, seeds)
	}
	each := ((cputime.Read(t) - before) / time.Duration(len(seeds))).Round(10 * time.Microsecond)
	t.Logf("%d seeds, each %v of a processor\n%s", len(seeds), each, total)
	t.Logf("seeds of each kind:\n%s", formatKinds(seeds))
	if len(seeds) >= 2000 && !t.Failed() {
		testnode.WriteResult(t, name, time.Since(began), map[string]any{"seeds": len(seeds), "cpu_ms_each": float64(each.Microseconds()) / 1000, "happened": byName(total)})
	}
	return total
}

func countConsecutive(seeds []uint64) int {
	n := 0
	for n < len(seeds) && seeds[n] == seeds[0]+uint64(n) {
		n++
	}
	return n
}

func requireAllowances(t *testing.T, total Counters, seeds []uint64) {
	t.Helper()
	if *onlyFlag != "" || t.Failed() { // the rates do not hold for a selection
		return
	}
	if err := total.checkAllowances(len(seeds), seeds[0] >= FirstMirrorSeed); err != nil {
		t.Error(err)
	}
}

// TestMirrorSeeds runs a few seeds with two clusters, or -seeds of them from the -from-th on. A run of many must reach every case.
func TestMirrorSeeds(t *testing.T) {
	n := testseed.Scale(shortMirrorSeeds, defaultMirrorSeeds)
	seeds := selectSeeds(FirstMirrorSeed+firstSeed(t)-1, cmp.Or(*seedsFlag, n))
	total := measureSeeds(t, seeds, "sim-mirror")
	for _, x := range total.mirrorCounts() {
		if *x.n == 0 && *onlyFlag == "" && len(seeds) >= 1000 {
			t.Errorf("no seed had any %s: the simulation has lost that case", x.name)
		}
	}
	if *onlyFlag != "" || *seedsFlag != 0 || testing.Short() {
		return
	}
	// Any change of the product moves cases to other seeds, so the short run continues while a main one is missing.
	main := []*int{&total.Promotions, &total.Failovers, &total.Aborted, &total.Reversals, &total.Collisions, &total.SourceLosses}
	for seed := seeds[len(seeds)-1] + 1; slices.ContainsFunc(main, func(n *int) bool { return *n == 0 }); seed++ {
		if seed > seeds[0]+defaultSeeds {
			t.Fatalf("the simulation has lost one of its main cases:\n%s", total)
		}
		total.Add(runSeeds(t, []uint64{seed}))
	}
}

// requireEveryCase fails if something that the simulation counts no longer happens. Any change of the product moves the
// rare cases to other seeds, so it runs more seeds with suitable settings while a case is missing.
func requireEveryCase(t *testing.T, total Counters, last uint64) {
	t.Helper()
	for round := 0; ; round++ {
		counts := total.clusterCounts()
		i := slices.IndexFunc(counts, func(x named) bool { return *x.n == 0 })
		if i < 0 {
			return
		}
		if round == defaultSeeds {
			t.Fatalf("no seed had any %s: the simulation has lost that case", counts[i].name)
		}
		tiered := i >= slices.IndexFunc(counts, func(x named) bool { return x.n == &total.Uploads }) // their cases come last
		var more []uint64
		for len(more) < 2 {
			last++
			switch s, missing := settingsOf(last), counts[i].n; {
			case tiered && !s.Tiered:
			case missing == &total.LateUploads && s.Tier.FailPercent == 0:
			case missing == &total.LettersLeft && !s.DeadLetters:
			case missing == &total.Overlapping && (s.Cores == 1 || len(s.Logs.Topics) < 2):
			default:
				more = append(more, last)
			}
		}
		total.Add(runSeeds(t, more))
	}
}

// runSeeds runs seeds on all processors, each world on one.
func runSeeds(t *testing.T, seeds []uint64) (total Counters) {
	var mu sync.Mutex
	var failed []uint64
	next := 0
	take := func() (uint64, bool) {
		mu.Lock()
		defer mu.Unlock()
		if next == len(seeds) || *stopFlag && len(failed) > 0 {
			return 0, false
		}
		next++
		return seeds[next-1], true
	}
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for seed, ok := take(); ok; seed, ok = take() {
				c, err := Run(seed, slog.New(slog.DiscardHandler))
				mu.Lock()
				total.Add(c)
				if err != nil {
					text := err.Error()
					if failed = append(failed, seed); len(failed) > 10 {
						text, _, _ = strings.Cut(text, "\n")
					}
					t.Error(text)
				}
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	if len(failed) > 0 {
		slices.Sort(failed)
		t.Errorf("%d seeds failed: %v\nreplay one: go test ./test/sim -v -run 'TestSeed$' -seed %d", len(failed),
			failed, failed[0])
	}
	return total
}

func byName(c Counters) map[string]int {
	out := map[string]int{}
	for _, x := range c.report() {
		out[x.name] = *x.n
	}
	return out
}

// TestSameSeedSameRun: a seed replays exactly, down to the log. The seeds include a share group, tiers, mirrors,
// a backup and a slow broker.
func TestSameSeedSameRun(t *testing.T) {
	shares, last := false, uint64(max(*seedsFlag, testseed.Scale(1, 4)))
	for seed := uint64(1); seed <= max(last, tieredEvery) || !shares; seed++ {
		firstShares := !shares && settingsOf(seed).Shares
		if shares = shares || firstShares; !firstShares && seed > last && seed != tieredEvery {
			continue
		}
		requireReplay(t, seed)
	}
	for i := range last {
		requireReplay(t, FirstMirrorSeed+i)
	}
	sick := uint64(1)
	for !settingsOf(sick).AutoDrain {
		sick++
	}
	requireReplay(t, sick)
}

func requireReplay(t *testing.T, seed uint64) {
	t.Helper()
	var logs [2]bytes.Buffer
	for i := range logs {
		c, err := Run(seed, slog.New(slog.NewTextHandler(&logs[i], nil)))
		fmt.Fprintln(&logs[i], c, err) // a seed that fails must replay too; TestSeeds reports it
	}
	first, second := strings.Split(logs[0].String(), "\n"), strings.Split(logs[1].String(), "\n")
	for i := range min(len(first), len(second)) { // both end with an empty line, so a shorter log differs too
		if first[i] != second[i] {
			t.Errorf("seed %d had two runs; line %d:\n%s\n%s", seed, i+1, first[i], second[i])
			break
		}
	}
}

func settingsOf(seed uint64) Settings {
	s, _ := draw(seed)
	return s
}
