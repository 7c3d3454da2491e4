package bench

import (
	"strings"
	"testing"
)

func TestColdPairedResultsAreMarked(t *testing.T) {
	const ratio = "| 24.5 MB/s | 50.0 MB/s | 0.49 (0.037–6.44) |"
	for name, c := range map[string]struct {
		compilerPercent float64
		unfinished      bool
		note            string
		isWarm          bool
	}{
		"warm":               {4.9, false, "Compiling took 4.9 %", true},
		"compiling":          {5, false, "so it was not warm", false},
		"unfinished warm-up": {1, true, "The warm-up reached its limit", false},
	} {
		res := exampleResult(c.compilerPercent)
		res.Name, res.WarmUpUnfinished = "java-capped", c.unfinished
		pages := mustRenderBoth(t, resultFile{}, resultFile{Results: results{res}})
		for _, want := range []string{ratio + " ≥ 2.5: too noisy to tell", c.note, "Not measured (`ONLY=reads`)"} {
			if !strings.Contains(pages[tablesFile], want) {
				t.Errorf("%s: %s lacks %q", name, tablesFile, want)
			}
		}
		if strings.Contains(pages[tablesFile], notWarm) == c.isWarm {
			t.Errorf("%s: only the goals of a cold result must say so", name)
		}
		for _, file := range []string{summaryFile, "README.md", "README.zh-CN.md"} {
			isMarked := strings.Contains(pages[file], stillCompiling) || strings.Contains(pages[file], readmes[1].cold)
			if !strings.Contains(pages[file], ratio) || isMarked == c.isWarm {
				t.Errorf("%s: %s lacks the ratio, or has the wrong mark", name, file)
			}
		}
	}
}

func TestSelectPaired(t *testing.T) {
	for _, c := range []struct {
		options options
		want    int
		refused bool
	}{
		{options{}, len(pairedLoads()), false},
		{options{only: []string{pairedName}}, len(pairedLoads()), false},
		{options{only: []string{"reads", "syncs"}}, 1, false},
		{options{only: []string{"syncs"}, alone: true}, 0, false},
		{options{alone: true}, 0, false},
		{options{only: []string{"reads"}, alone: true}, 0, true},
	} {
		got, err := c.options.selectPaired()
		if len(got) != c.want || (err != nil) != c.refused {
			t.Errorf("%+v: got %d loads and %v", c.options, len(got), err)
		}
	}
}

func TestPairedNamesSelectNoGroup(t *testing.T) {
	names := []string{pairedName}
	for _, l := range pairedLoads() {
		names = append(names, l.name)
	}
	selected, err := options{only: names}.selectGroups()
	if len(selected) > 0 || err != nil {
		t.Errorf("got %d groups and %v", len(selected), err)
	}
}
