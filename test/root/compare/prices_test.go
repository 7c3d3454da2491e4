package compare

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"weir/test/harness/gauge"
)

var rewrite = flag.Bool("rewrite", false, "write the accepted prices into the manual")

func TestManualListsPrices(t *testing.T) {
	const path = "../../../docs/internals/hacking.md"
	page, err := os.ReadFile(path)
	failOn(t, err)
	table := regexp.MustCompile(`(?m)^\| price \|.*\n(\|.*\n)*`)
	want := formatPrices(acceptedPrices)
	if *rewrite {
		page = table.ReplaceAllLiteral(page, []byte(want))
		failOn(t, os.WriteFile(path, page, 0o644))
	}
	if got := string(table.Find(page)); got != want {
		t.Errorf("run this test with -rewrite; the manual has\n%s\nbut prices.go has\n%s", got, want)
	}
}

func TestPricesHaveBounds(t *testing.T) {
	const s = time.Second
	acksOne := client{gauge.Sarama, producer}
	blindLoss := cell{client{gauge.KafkaGo, acksZero}, missing}
	for _, test := range []struct {
		event event
		cell  cell
		value float64
		want  bool
	}{
		{event{cut, leader, 3 * s}, cell{acksOne, missing}, 0.2, false},
		{event{pause, follower, 3 * s}, cell{acksOne, longest}, 5, true},
		{event{cut, leader, 3 * s}, cell{acksOne, longest}, 5, true},
		{event{cut, leader, 3 * s}, cell{acksOne, longest}, 6, false},
		{event{action: move}, cell{acksOne, longest}, 2, false},
		{event{pause, leader, 3 * s}, cell{acksOne, repeats}, 6, true},
		{event{pause, leader, 3 * s}, cell{acksOne, repeats}, 7, false},
		{event{pause, leader, 15 * s}, cell{acksOne, repeats}, 7, false},
		{event{pause, leader, 15 * s}, cell{client{gauge.Sarama, consumer}, repeats}, 7, false},
		{event{cut, leader, 45 * s}, cell{acksOne, longest}, 47, true},
		{event{pause, onlyController, 45 * s}, cell{acksOne, longest}, 47, true},
		{event{pause, onlyController, 45 * s}, cell{acksOne, longest}, 48, false},
		{event{pause, onlyController, 45 * s}, cell{acksOne, repeats}, 1, false},
		{event{cut, leader, 3 * s}, blindLoss, 9, true},
		{event{cut, leader, 3 * s}, blindLoss, 10, false},
		{event{pause, leader, 3 * s}, blindLoss, 9, true},
		{event{action: kill, target: leader}, blindLoss, 1, false},
		{event{cut, leader, 15 * s}, blindLoss, 1, false},
		{event{cut, leader, s / 2}, blindLoss, 1, false},
		{event{freeze, leader, 15 * s}, blindLoss, 15, true},
		{event{freeze, leader, 15 * s}, blindLoss, 16, false},
		{event{freeze, leader, 15 * s}, cell{client{gauge.Sarama, consumer}, repeats}, 7, false},
		{event{pause, leader, 3 * s}, cell{client{gauge.Java, consumer}, longest}, 6, false},
		{event{pause, leader, 3 * s}, cell{client{gauge.Java, producer}, repeats}, 1, false},
		{event{pause, leader, 3 * s}, cell{client{gauge.KafkaGo, consumer}, failures}, 3, true},
		{event{pause, leader, 3 * s}, cell{acksOne, failures}, 1, false},
		{event{freeze, leader, 3 * s}, cell{client{gauge.Sarama, consumer}, longest}, 10, true},
		{event{freeze, leader, 3 * s}, cell{client{gauge.Sarama, consumer}, longest}, 11, false},
		{event{pause, leader, 3 * s}, cell{client{gauge.Sarama, admin}, failures}, 2, true},
		{event{pause, leader, 3 * s}, cell{client{gauge.Sarama, admin}, failures}, 3, false},
		{event{pause, leader, 3 * s}, cell{client{gauge.Sarama, admin}, longest}, 4, false},
		{event{pause, leader, 3 * s}, cell{client{gauge.KafkaGo, admin}, failures}, 6, true},
		{event{pause, leader, 3 * s}, cell{client{gauge.KafkaGo, admin}, failures}, 7, false},
		{event{pause, leader, 3 * s}, cell{client{gauge.Java, admin}, failures}, 1, false},
		{event{restart, leader, 15 * s}, cell{client{gauge.Sarama, admin}, failures}, 1, false},
		{event{cut, leader, 45 * s}, cell{client{gauge.KafkaPython, transactions}, longest}, 50, true},
		{event{cut, leader, 45 * s}, cell{client{gauge.KafkaPython, transactions}, longest}, 51, false},
		{event{cut, leader, 45 * s}, cell{client{gauge.Java, transactions}, longest}, 45, false},
		{event{cut, leader, 15 * s}, cell{client{gauge.KafkaPython, transactions}, longest}, 20, false},
		{event{action: roll}, cell{client{gauge.Sarama, consumer}, longest}, 5, true},
		{event{action: roll}, cell{client{gauge.Sarama, consumer}, longest}, 5.5, false},
		{event{action: roll}, cell{client{gauge.Sarama, consumer}, repeats}, 1, false},
		{event{action: roll}, cell{client{gauge.Sarama, admin}, longest}, 3, false},
		{event{restart, leader, 15 * s}, cell{client{gauge.Sarama, consumer}, longest}, 5, false},
		{event{slow, leader, 20 * s}, cell{client{gauge.KafkaGo, producer}, longest}, 7, true},
		{event{slow, leader, 20 * s}, cell{client{gauge.KafkaGo, producer}, longest}, 8, false},
		{event{slow, leader, 20 * s}, cell{client{gauge.Java, producer}, longest}, 3, false},
		{event{slow, leader, 20 * s}, cell{acksOne, repeats}, 6, true},
		{event{slow, leader, 20 * s}, cell{acksOne, missing}, 1, false},
		{event{slow, leader, 20 * s}, blindLoss, 6, true},
		{event{slow, leader, 20 * s}, blindLoss, 7, false},
		{event{slow, leader, 20 * s}, cell{client{gauge.KafkaJS, transactions}, failures}, 2, false},
	} {
		d, c := day{test.event}, test.cell.client
		r := result{values: map[cell]float64{{c, lossSpan}: test.value, test.cell: test.value}}
		got := slices.ContainsFunc(acceptedPrices, func(p price) bool { return p.accepts(d, test.cell, r) })
		if got != test.want {
			t.Errorf("%s, %v of %g: accepted is %t, want %t", d, test.cell, test.value, got, test.want)
		}
	}
}

func TestOnlyATimeoutExcusesARepeatOfAcksOne(t *testing.T) {
	writer := client{gauge.Sarama, producer}
	for _, test := range []struct {
		pause, repeats float64
		want           verdict
	}{{45, 3, accepted}, {45, 4, worse}, {29, 1, worse}} {
		c := cell{writer, repeats}
		ours := makeRuns(c, test.repeats)
		ours[0].values[cell{writer, longest}] = test.pause
		j := judge{prices: acceptedPrices, runs: 1}
		got := j.compareCell(day{{pause, onlyController, longOutage}}, c, ours, makeRuns(c, 0)).verdict
		if got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func TestPriceAgainstKafkaExcusesNoRegression(t *testing.T) {
	d := day{{pause, leader, briefOutage}}
	c := cell{client{gauge.Sarama, producer}, repeats}
	for y, want := range map[yardstick]verdict{lastRelease: worse, apacheKafka: accepted} {
		j := judge{prices: acceptedPrices, runs: 1}.against(column{yardstick: y})
		if got := j.compareCell(d, c, makeRuns(c, 5), makeRuns(c, 0)).verdict; got != want {
			t.Errorf("yardstick %d: got %q, want %q", y, got, want)
		}
	}
}
