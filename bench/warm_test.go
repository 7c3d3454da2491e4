package bench

import "testing"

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

func TestDroppedRoundCountsNowhere(t *testing.T) {
	res := exampleResult(0)
	res.KafkaCPU[0].Compiling = 50
	if !res.KafkaCPU.cold() {
		t.Error("a JVM that compiled for half a round counts as warm")
	}
	res.dropOldestRound()
	if r := res.row(rateRow); res.KafkaCPU.cold() || r.cell(weirSide) != "30.0" || r.cell(kafkaSide) != "50.0" {
		t.Errorf("got %v and %v", res.KafkaCPU, r.Samples)
	}
}
