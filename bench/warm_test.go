package bench

import (
	"strings"
	"testing"
)

func TestWarming(t *testing.T) {
	for _, c := range []struct {
		name   string
		w      warming
		rounds [][2]float64 // CPU seconds and the compilers' part; only the last round is warm
	}{
		{"still improving", warming{flat: 2}, [][2]float64{{9, 0}, {9, 0}, {5, 0}, {5, 0}, {6, 0}}},
		{"flat while compiling", warming{flat: 1}, [][2]float64{{9, 4}, {9, 4}, {9, 1}, {9, 0.5}}},
		{"too few rounds", warming{minRounds: 4, flat: 1}, [][2]float64{{5, 0}, {5, 0}, {5, 0}, {5, 0}}},
	} {
		for i, r := range c.rounds {
			if warm := c.w.add(r[0], r[1]); warm != (i == len(c.rounds)-1) {
				t.Errorf("%s: warm is %v after round %d", c.name, warm, i+1)
			}
		}
	}
}

func TestCompilerTicks(t *testing.T) {
	const rest = " S 1 7 7 0 -1 4194368 15929 0 3 0 2170 29 0 0 20 0 95 0 100"
	for name, want := range map[string]int64{"C2 CompilerThre": 2199, "C1 CompilerThre": 2199, "GC Thread#0": 0} {
		if got, err := compilerTicks("9 (" + name + ")" + rest); got != want || err != nil {
			t.Errorf("%s: %d ticks (%v), want %d", name, got, err, want)
		}
	}
	if _, err := compilerTicks("9 (C2 CompilerThre) S 1"); err == nil {
		t.Error("a short line is accepted")
	}
}

func TestColdKafkaIsReported(t *testing.T) {
	f := exampleResults()
	f.Figures.Workloads[0].CompilerPercent = 40
	var table strings.Builder
	if err := printTable(&table, f.Figures.Workloads, kafkaSide); err != nil {
		t.Fatal(err)
	}
	files, err := renderDocs(f)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{table.String(), files[tablesFile]} {
		if !strings.Contains(text, "compiling still took 40 %") {
			t.Errorf("no warning in:\n%s", text)
		}
	}
}
