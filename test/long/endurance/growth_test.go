package endurance

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"weir/test/harness/testnode"
)

const (
	// warmUp is not judged. In it, caches fill and the first ids, groups and tombstones expire.
	warmUp = 15 * time.Minute
	// minSamples are needed after the warm-up. A run of mustJudge or longer continues until it has them, and fails
	// if it lacks them after an hour.
	minSamples = 18
	mustJudge  = 30 * time.Minute
)

// gauge is something that must stop growing.
type gauge struct {
	name    string
	pattern *regexp.Regexp // finds it in the heap profile or the metrics
	unit    float64
	slack   float64 // a rise that is too small to count, whatever the noise
}

// Each pattern begins with literal text, because an anchor makes the search of a 20 MB heap profile take seconds.
var gauges = []gauge{
	// The list of remote segments grows by less than this slack, as it must.
	{"live heap MiB", regexp.MustCompile(`\n# HeapAlloc = (\S+)`), 1 << 20, 2},
	{"resident MiB", regexp.MustCompile(`\nprocess_resident_memory_bytes (\S+)`), 1 << 20, 16},
	{"goroutines", regexp.MustCompile(`\ngo_goroutines (\S+)`), 1, 10},
	{"open files", regexp.MustCompile(`\nprocess_open_fds (\S+)`), 1, 8},
}

// sample has a value for each of gauges.
type sample struct {
	Minute float64   `json:"minute"`
	Values []float64 `json:"values"`
}

func get(n *testnode.Node, path string, timeout time.Duration) ([]byte, error) {
	client := http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := client.Get("http://" + n.Prop(metricsKey) + path)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s of node %d: %s: %s", path, n.ID, res.Status, body)
	}
	return body, err
}

// measure returns the lowest values of a few seconds, in which a node closes the segments and connections that the faults left.
func measure(t *testing.T, n *testnode.Node, elapsed time.Duration, dir string) sample {
	lowest := readGauges(t, n, elapsed, dir)
	for range 4 {
		sleep(t.Context(), 2*time.Second)
		for i, value := range readGauges(t, n, elapsed, dir).Values {
			lowest.Values[i] = min(lowest.Values[i], value)
		}
	}
	return lowest
}

func listOpenFiles(t *testing.T, n *testnode.Node) []byte {
	process, err := procfs.NewProc(n.PID())
	check(t, err)
	targets, err := process.FileDescriptorTargets()
	check(t, err)
	slices.Sort(targets)
	return []byte(strings.Join(targets, "\n"))
}

// readGauges also saves what shows the source of a leak. `go tool pprof -base` compares two heap profiles.
func readGauges(t *testing.T, n *testnode.Node, elapsed time.Duration, dir string) sample {
	pages := map[string][]byte{"files": listOpenFiles(t, n)}
	for _, page := range [][2]string{
		{"heap", "/debug/pprof/heap?gc=1"}, {"stats", "/debug/pprof/heap?gc=1&debug=1"}, // the second collection empties the pools
		{"goroutines", "/debug/pprof/goroutine?debug=1"}, {"metrics", "/metrics"},
	} {
		body, err := get(n, page[1], patience)
		check(t, err)
		pages[page[0]] = body
	}
	for _, name := range []string{"heap", "goroutines", "metrics", "files"} {
		check(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%05.0fs", name, elapsed.Seconds())), pages[name], 0o644))
	}
	s, text := sample{Minute: math.Round(elapsed.Minutes()*10) / 10}, slices.Concat(pages["stats"], pages["metrics"])
	for _, g := range gauges {
		found := g.pattern.FindSubmatch(text)
		if found == nil {
			t.Fatalf("node %d does not report its %s", n.ID, g.name)
		}
		value, err := strconv.ParseFloat(string(found[1]), 64)
		check(t, err)
		s.Values = append(s.Values, math.Round(value/g.unit*10)/10)
	}
	return s
}

func dropWarmUp(samples []sample) []sample {
	return slices.DeleteFunc(slices.Clone(samples), func(s sample) bool { return s.Minute < warmUp.Minutes() })
}

func needsRound(samples []sample, elapsed, length time.Duration) bool {
	return elapsed < length || length >= mustJudge && elapsed < time.Hour && len(dropWarmUp(samples)) < minSamples
}

func checkGrowth(t *testing.T, samples []sample, length time.Duration) {
	samples = dropWarmUp(samples)
	if len(samples) < minSamples {
		t.Logf("the run was too short to judge growth: it has %d of the %d samples that are needed after the first %v", len(samples), minSamples, warmUp)
		if length >= mustJudge {
			t.Error("the rounds took too long")
		}
		return
	}
	for i, g := range gauges {
		var series []float64
		for _, s := range samples {
			series = append(series, s.Values[i])
		}
		v := judge(series, g.slack)
		t.Logf("%s: the medians of the thirds after the warm-up are %.1f; a rise of %.1f is allowed", g.name, v.medians, v.allowed)
		if v.grows {
			t.Errorf("the %s of broker %d keep growing", g.name, survivor)
		}
	}
}

type verdict struct {
	medians [3]float64
	allowed float64
	grows   bool
}

// judge compares the medians of the thirds of a series. It grows if the last is above the first by more than the slack and the noise,
// unless it has levelled off: a steady leak has half of its rise between the last two thirds, and a quarter is enough to fail.
func judge(series []float64, slack float64) (v verdict) {
	n := len(series)
	for i := range v.medians {
		v.medians[i] = median(series[i*n/3 : (i+1)*n/3])
	}
	// Steps between neighbours estimate the standard deviation, and a trend hardly affects them.
	var steps []float64
	for i := 1; i < n; i++ {
		steps = append(steps, math.Abs(series[i]-series[i-1]))
	}
	deviation := median(steps) / 0.954
	standardError := 1.253 * deviation * math.Sqrt(2/float64(n/3)) // of the difference of two medians
	v.allowed = slack + 3*standardError
	rise := v.medians[2] - v.medians[0]
	v.grows = rise > v.allowed && v.medians[2]-v.medians[1] > rise/4
	return v
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[len(sorted)/2] + sorted[(len(sorted)-1)/2]) / 2
}

// The series are like the goroutines of an hour's run: 54 rounds after the warm-up.
func TestJudgeSeparatesLeaksFromNoise(t *testing.T) {
	const rounds, slack, noise = 54, 10, 6
	for name, c := range map[string]struct {
		shape func(round float64) float64
		grows bool
	}{
		"flat":                    {func(float64) float64 { return 0 }, false},
		"falling":                 {func(i float64) float64 { return -2 * i }, false},
		"a sawtooth":              {func(i float64) float64 { return 10 * math.Mod(i, 6) }, false},
		"a spike at the end":      {func(i float64) float64 { return 500 * max(0, i-50) }, false},
		"a cache that fills":      {func(i float64) float64 { return 10 * min(i, 20) }, false},
		"one in each round":       {func(i float64) float64 { return i }, true},
		"many in each round":      {func(i float64) float64 { return 100 * i }, true},
		"a step in ten rounds":    {func(i float64) float64 { return 20 * math.Floor(i/10) }, true},
		"a leak in the end":       {func(i float64) float64 { return 5 * max(0, i-35) }, true},
		"a leak under a sawtooth": {func(i float64) float64 { return 10*math.Mod(i, 6) + 3*i }, true},
		"a leak that slows down":  {func(i float64) float64 { return 30 * math.Sqrt(i) }, true},
	} {
		for seed := range uint64(200) {
			r := rand.New(rand.NewPCG(seed, 0))
			var series []float64
			for i := range rounds {
				series = append(series, 300+c.shape(float64(i))+noise*r.NormFloat64())
			}
			if v := judge(series, slack); v.grows != c.grows {
				t.Errorf("%s, seed %d: %+v", name, seed, v)
				break
			}
		}
	}
}
