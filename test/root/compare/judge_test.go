package compare

import (
	"slices"
	"testing"

	"weir/test/harness/gauge"
)

func makeRuns(c cell, values ...float64) (runs []result) {
	for _, value := range values {
		runs = append(runs, result{values: map[cell]float64{c: value}})
	}
	return runs
}

func TestJudge(t *testing.T) {
	type runs = []float64
	acksAll, acksOne := client{gauge.Java, producer}, client{gauge.Sarama, producer}
	wait, loss, crash := cell{acksAll, longest}, cell{client{gauge.Java, consumer}, missing}, cell{acksAll, breakdowns}
	upToFive := []price{{name: "five", accepts: func(_ day, c cell, r result) bool { return r.values[c] <= 5 }}}
	blindLoss := cell{client{gauge.KafkaGo, acksZero}, missing}
	none := runs{0, 0, 0, 0}
	for _, test := range []struct {
		name         string
		cell         cell
		ours, theirs runs
		prices       []price
		want         verdict
	}{
		{"a slightly longer pause", wait, runs{1}, runs{0.1}, nil, ""},
		{"a longer pause, once", wait, runs{2}, none, nil, suspect},
		{"a longer pause, always", wait, runs{2, 2, 2, 2}, none, nil, worse},
		{"too few runs of the reference", wait, runs{2, 2, 2, 2}, runs{0}, nil, suspect},
		{"one good run does not end a day", wait, runs{5, 0.1, 0.1}, none, nil, suspect},
		{"nor does one bad run of the reference", wait, runs{5, 5}, runs{0.1, 5}, nil, suspect},
		{"a pause that does not recur", wait, runs{5, 0.1, 0.1, 0.1}, none, nil, ""},
		{"a pause in half of the runs", wait, runs{5, 0.1, 5, 0.1}, none, nil, worse},
		{"a pause that the reference has once", wait, runs{5, 5, 5, 5}, runs{0, 5, 0, 0}, nil, worse},
		{"a pause that the reference has nearly as often", wait, runs{5, 0, 5, 0}, runs{0, 5, 0, 0}, nil, ""},
		{"a pause that the reference usually has", wait, runs{5, 5, 5, 5}, runs{0, 5, 5, 5}, nil, ""},
		{"later runs that look worse", wait, runs{0, 5, 5, 0}, runs{0}, nil, suspect},
		{"a crowd that stays out", cell{crowd, failures}, runs{1499, 1490, 1500, 1499}, none, nil, worse},
		{"a loss with acks=0 until the next refresh", blindLoss, runs{31}, runs{2}, nil, ""},
		{"a longer loss with acks=0", blindLoss, runs{33}, runs{2}, nil, suspect},
		{"a loss with acks=0 that the reference avoids", blindLoss, runs{1}, runs{0}, nil, suspect},
		{"one error, always", cell{acksAll, failures}, runs{1, 1, 1, 1}, none, nil, worse},
		{"a few more errors", cell{acksAll, failures}, runs{14}, runs{10}, nil, ""},
		{"a loss like the reference's", loss, runs{70}, runs{60}, nil, ""},
		{"a loss in half of the runs", loss, runs{1, 0, 0, 1}, none, nil, worse},
		{"a loss that may still recur", loss, runs{1, 0, 0}, none, nil, suspect},
		{"a loss that did not recur", loss, runs{1, 0, 0, 0}, none, nil, unrepeated},
		{"a loss within its price", loss, runs{5}, none, upToFive, accepted},
		{"a loss above its price", loss, runs{6, 6, 6, 6}, none, upToFive, worse},
		{"any loss with acks=all", cell{acksAll, missing}, runs{0, 1}, runs{9}, upToFive, worse},
		{"any loss with acks=1", cell{acksOne, missing}, runs{0, 1}, runs{9}, upToFive, worse},
		{"any aborted record", cell{acksAll, unaborted}, runs{1}, runs{1}, upToFive, worse},
		{"a crash has no price", crash, runs{1, 0, 1, 0}, none, upToFive, worse},
		{"a crash that the reference has too", crash, runs{1}, runs{1}, nil, ""},
		{"one crash of the reference excuses one", crash, runs{1, 0, 0, 0}, runs{0, 0, 1, 0}, nil, ""},
		{"but not two", crash, runs{1, 1, 0, 0}, runs{0, 0, 1, 0}, nil, unrepeated},
		{"and not three", crash, runs{1, 1, 1, 0}, runs{0, 0, 1, 0}, nil, worse},
		{"crashes in twice as many runs", crash, runs{1, 1, 1, 1}, runs{1, 0, 1, 0}, nil, worse},
	} {
		j := judge{prices: test.prices, runs: 4}
		if len(test.ours) == j.runs && len(test.theirs) == j.runs { // the later rounds turn out like the first
			test.ours = slices.Repeat(test.ours, maxRounds)
			test.theirs = slices.Repeat(test.theirs, maxRounds)
		}
		var got verdict
		for _, f := range j.compare(nil, makeRuns(test.cell, test.ours...), makeRuns(test.cell, test.theirs...)) {
			got += f.verdict
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestMixedRoundIsRepeated(t *testing.T) {
	type runs = []float64
	wait := cell{client{gauge.Java, producer}, longest}
	for _, test := range []struct {
		name         string
		ours, theirs runs
		want         verdict
	}{
		{"all runs are bad", runs{5, 5, 5, 5}, runs{0, 0, 0, 0}, worse},
		{"half of the runs are bad", runs{5, 0, 5, 0}, runs{0, 0, 0, 0}, suspect},
		{"the reference has a bad run", runs{5, 5, 5, 5}, runs{0, 5, 0, 0}, suspect},
		{"the second round agrees", runs{5, 0, 5, 0, 5, 5, 0, 0}, runs{0, 0, 0, 0, 0, 0, 0, 0}, suspect},
		{"the second round disagrees", runs{5, 0, 5, 0, 5, 0, 0, 0}, runs{0, 0, 0, 0, 5, 0, 5, 0}, ""},
	} {
		ours, theirs := makeRuns(wait, test.ours...), makeRuns(wait, test.theirs...)
		got := judge{runs: 4}.compareCell(nil, wait, ours, theirs).verdict
		if got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestErrorIsBetterThanSilentLoss(t *testing.T) {
	c := client{gauge.Sarama, producer}
	refusing, losing := makeRuns(cell{c, failures}, 20), makeRuns(cell{c, missing}, 20)
	j := judge{runs: 1}
	if findings := j.compare(nil, refusing, losing); len(findings) != 0 {
		t.Errorf("errors in place of losses: got %v, want no finding", findings)
	}
	if findings := j.compare(nil, losing, refusing); len(findings) != 1 {
		t.Errorf("losses in place of errors: got %v, want one finding", findings)
	}
}

func TestHangOfTheReferenceExcusesNoPause(t *testing.T) {
	wait := cell{client{gauge.Java, producer}, longest}
	theirs := makeRuns(wait, 1, 80)
	theirs[1].values[cell{wait.client, breakdowns}] = 1
	if got := (judge{runs: 2}).compareCell(nil, wait, makeRuns(wait, 30, 30), theirs).verdict; got != worse {
		t.Errorf("got %q, want %q", got, worse)
	}
}
