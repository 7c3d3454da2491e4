package bench

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

var pageFlag = flag.Bool("page", false, "regenerate the pages that show bench/results")

// TestPage compares the pages with the results that they show.
func TestPage(t *testing.T) {
	files, err := readPublished()
	if err != nil {
		t.Fatal(err)
	}
	pages := mustRenderBoth(t, files[resultName], files[pairedName])
	if *pageFlag {
		if err := writeFiles("..", pages); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range pages {
		if got, err := os.ReadFile(filepath.Join("..", name)); err != nil || string(got) != want {
			t.Errorf("%s does not match bench/results (%v); run: go test ./bench -run TestPage -page", name, err)
		}
	}
}

func mustRender(t *testing.T, f resultFile) map[string]string {
	t.Helper()
	return mustRenderBoth(t, f, resultFile{})
}

func mustRenderBoth(t *testing.T, f, paired resultFile) map[string]string {
	t.Helper()
	pages, err := renderDocs("..", f, paired)
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

func exampleResult(compilerPercent float64) *result {
	kafkaCPU := usages{{100, compilerPercent}, {100, compilerPercent}}
	return &result{Name: sustainedName, Kafka: "9.8.7", KafkaCPU: kafkaCPU, Rows: []*row{
		{figure{Name: rateRow, Unit: "MB/s", More: true}, map[side][]float64{weirSide: {20, 30}, kafkaSide: {50, 50}}},
		{figure{Name: cpuRow, Unit: "s/GB"}, map[side][]float64{weirSide: {1, 5}, kafkaSide: {4, 8}}},
	}}
}

func TestOnlyWarmResultsAreHeadlines(t *testing.T) {
	warm := mustRender(t, resultFile{Results: results{exampleResult(4.9)}})
	cold := mustRender(t, resultFile{Results: results{exampleResult(5)}})
	for _, c := range []struct {
		file, text     string
		inWarm, inCold bool
	}{
		{tablesFile, "| Rate | MB/s | 25.0 (20.0–30.0) | 50.0 (50.0–50.0) | 0.50 |", true, true},
		{tablesFile, "| 3.00 (1.00–5.00) | 6.00 (4.00–8.00) | 0.50 (noisy) |", true, true},
		{tablesFile, "Not measured (`ONLY=latency`)", true, true},
		{tablesFile, "Compiling took 4.9 %", true, false},
		{tablesFile, "it was not warm", false, true},
		{summaryFile, "Apache Kafka 9.8.7", true, true},
		{summaryFile, "| 25.0 MB/s | 50.0 MB/s | 0.50 |", true, false},
		{summaryFile, "- Sustained writes: 5.0 %. Rate was worse with Weir even so (ratio 0.50).\n", false, true},
	} {
		inWarm, inCold := strings.Contains(warm[c.file], c.text), strings.Contains(cold[c.file], c.text)
		if inWarm != c.inWarm || inCold != c.inCold {
			t.Errorf("%s has %q: %v when warm, and %v when cold", c.file, c.text, inWarm, inCold)
		}
	}
}

func TestOpeningFollowsTheResults(t *testing.T) {
	start := &result{Name: "start", Rows: []*row{
		{figure{Name: startRow, Unit: "s"}, map[side][]float64{weirSide: {0.25}, kafkaSide: {7}}},
		{figure{Name: idleRow, Unit: "MB"}, map[side][]float64{weirSide: {100}, kafkaSide: {2000}}},
	}}
	pages := mustRender(t, resultFile{Results: results{start}})
	for file, want := range map[string]string{
		"README.md":       "starts in 0.25 s and idles in 100 MB, where Kafka [needs 7.00 s and 2,000 MB]",
		"README.zh-CN.md": "0.25 秒，空闲时占用 100 MB 内存，而 Kafka [需要 7.00 秒和 2,000 MB]",
	} {
		if !strings.Contains(pages[file], want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
	if _, err := readmes[0].fillOpening("A node needs 0.06 s to start.", start); err == nil {
		t.Error("a reworded sentence is accepted, so its figures would become outdated")
	}
}

func TestGoals(t *testing.T) {
	res := exampleResult(0)
	res.row(rateRow).Samples[floorSide] = []float64{100}
	for _, c := range []struct {
		goal goal
		want string
	}{
		{goal{rateRow, bounds{kafkaSide: 0.4, floorSide: 0.8}}, "met"},
		{goal{rateRow, bounds{kafkaSide: 0.4, floorSide: 0.25}}, "met"},
		{goal{rateRow, bounds{kafkaSide: 0.5, floorSide: 0.8}}, "too noisy to tell"},
		{goal{rateRow, bounds{kafkaSide: 0.6, floorSide: 0.2}}, "met"},
		{goal{rateRow, bounds{kafkaSide: 0.6, floorSide: 0.8}}, "missed"},
		{goal{cpuRow, bounds{kafkaSide: 1.25}}, "met"},
		{goal{cpuRow, bounds{kafkaSide: 0.6}}, "too noisy to tell"},
		{goal{cpuRow, bounds{kafkaSide: 0.4}}, "missed"},
		{goal{cpuRow, bounds{floorSide: 1.5}}, notMeasured},
	} {
		if ratios, got := c.goal.judge(res, side.title); got != c.want {
			t.Errorf("%v is %s (%s), want %s", c.goal, got, ratios, c.want)
		}
	}
}

func TestUnknownLoadIsRefused(t *testing.T) {
	if _, err := (options{only: []string{"latency", "latenc"}}).selectGroups(); err == nil {
		t.Error("a misspelt name is accepted")
	}
}

func TestARerunReplacesOnlyItsOwnResult(t *testing.T) {
	kept, rerun := &result{Name: "start"}, &result{Name: "produce", Seconds: 5}
	got := results{{Name: "produce", Seconds: 3}, kept}.with(rerun)
	if len(got) != 2 || got[0] != kept || got[1] != rerun {
		t.Errorf("got %+v", got)
	}
}

func TestClientPausesShowErrorsAndUnfinishedWaits(t *testing.T) {
	var f failoverFile
	f.Figures.Failover = clientlib.Failover{
		Pauses: []clientlib.Pause{
			{Client: "x", System: testnode.Ours, Seconds: 45, Unfinished: true},
			{Client: "x", System: testnode.Ours, Seconds: 1, Errors: 1},
			{Client: "x", System: testnode.Ours, Seconds: 2},
			{Client: "x", System: testnode.Apache, Proxied: true, Seconds: 9},
		},
		Direct: []clientlib.WriteCost{{MBPerSecond: 200}}, Proxied: []clientlib.WriteCost{{MBPerSecond: 100}},
	}
	for _, want := range []string{
		"| x | 2.0 / over 45 (3) † | not measured | not measured | 9.0 / 9.0 (1) |\n\n",
		"full speed by -50 %",
	} {
		if got := f.render(); !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, got)
		}
	}
}

func TestEachKafkaIsWarmOrColdByItself(t *testing.T) {
	res := exampleResult(0)
	res.Name, res.SyncedKafkaCPU = "ack", usages{{100, 20}, {100, 0}}
	res.row(rateRow).Samples[syncedKafkaSide] = []float64{5, 5}
	res.row(rateRow).Samples[unsyncedSide] = []float64{40, 40}
	pages := mustRender(t, resultFile{Results: results{res}})
	for _, c := range []struct {
		file, text string
		want       bool
	}{
		{tablesFile, "× Apache Kafka (at worst 0.40, goal ≥ 2) | missed |", true},
		{tablesFile, "× synced Apache Kafka (at worst 4.00, goal ≥ 4) | met, but Apache Kafka was not warm |", true},
		{tablesFile, "10.0 % of synced Apache Kafka's CPU time in the measured rounds, so it was not warm", true},
		{summaryFile, "| Rate | 25.0 MB/s | 50.0 MB/s |", true},
		{summaryFile, "| Rate | Weir without syncs | 25.0 MB/s | 40.0 MB/s |", true},
		{summaryFile, "| synced Apache Kafka |", false},
	} {
		if strings.Contains(pages[c.file], c.text) != c.want {
			t.Errorf("%s should have %q: %v", c.file, c.text, c.want)
		}
	}
	res.dropOldestRound()
	pages = mustRender(t, resultFile{Results: results{res}})
	if !strings.Contains(pages[summaryFile], "| synced Apache Kafka |") {
		t.Error("a side that has become warm is not in the summary")
	}
}
