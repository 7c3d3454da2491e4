package compare

import (
	"slices"
	"time"

	"weir/test/harness/clientlib"
)

// kafkaGoRefresh is how often kafka-go asks for metadata. With acks=0 nothing else tells it of a new leader.
const kafkaGoRefresh = 6 * time.Second

// maxRounds limits the rounds of judge.runs runs. Many pauses depend on the broker that a client picks at random, so
// one round can show a difference by chance.
const maxRounds = 3

type verdict string

const (
	accepted   verdict = "accepted"
	suspect    verdict = "suspect"        // more runs must decide
	unrepeated verdict = "not repeatable" // grave, so the table shows it, but too rare to fail the test
	worse      verdict = "WORSE"
)

// finding is a cell in which the tested system did worse than a reference.
type finding struct {
	cell
	verdict verdict
	price   string // the name of the price that accepts it
}

// judge compares runs of one day on two systems.
type judge struct {
	prices []price
	runs   int // of one round, which both systems need on a day that looked worse
}

// against returns the judge for one reference.
func (j judge) against(reference column) judge {
	j.prices = slices.DeleteFunc(slices.Clone(j.prices), func(p price) bool {
		return !slices.Contains(p.against, reference.yardstick)
	})
	return j
}

func listCells() (cells []cell) {
	roles := []role{producer, newTopic, newPartition, acksZero, transactions, consumer, freshReader, admin, process}
	clients := []client{crowd}
	for _, l := range clientlib.Libraries {
		for _, r := range roles {
			clients = append(clients, client{l, r})
		}
	}
	for _, c := range clients {
		for _, m := range judgedMeasures {
			cells = append(cells, cell{c, m})
		}
	}
	return cells
}

// isForbidden reports whether one occurrence fails the test, whatever the other systems do.
func (c cell) isForbidden() bool {
	return c.measure == unaborted || c.measure == missing && c.client.writes() && c.client.Role != acksZero
}

func (j judge) compare(d day, ours, theirs []result) (findings []finding) {
	for _, c := range listCells() {
		f := j.compareCell(d, c, ours, theirs)
		if f.verdict != "" {
			findings = append(findings, f)
		}
	}
	return findings
}

func (j judge) compareCell(d day, c cell, ours, theirs []result) finding {
	f := finding{cell: c}
	if c.isForbidden() {
		if slices.ContainsFunc(ours, func(r result) bool { return r.values[c] > 0 }) {
			f.verdict = worse
		}
		return f
	}
	if len(ours) == 0 || len(theirs) == 0 {
		return f
	}
	excess, price := j.findExcess(d, c, ours, theirs)
	firstExcess, _ := j.findExcess(d, c, ours[:1], theirs[:1])
	rounds := j.countRounds(ours, theirs)
	switch {
	case excess == 1 && rounds > 0, excess >= 0.5 && rounds >= maxRounds:
		f.verdict = worse
	case excess >= 0.5, firstExcess > 0 && rounds == 0:
		f.verdict = suspect
	case excess > 0 && (c.measure == breakdowns || c.measure == missing):
		f.verdict = unrepeated
	case price != "":
		f.verdict = accepted
		f.price = price
	}
	return f
}

// countRounds returns how many rounds both systems have completed.
func (j judge) countRounds(ours, theirs []result) int { return min(len(ours), len(theirs)) / j.runs }

// findExcess returns the share of our runs that are clearly worse than the reference's median, less the share of its
// own runs that are. A bad run of the reference thus excuses one of ours. A run that a price accepts does not count.
func (j judge) findExcess(d day, c cell, ours, theirs []result) (excess float64, priceName string) {
	if c.measure == longest { // a hang is judged as such, and would excuse any pause
		hasHung := func(r result) bool { return r.hasHung(c.client) }
		ours = slices.DeleteFunc(slices.Clone(ours), hasHung)
		theirs = slices.DeleteFunc(slices.Clone(theirs), hasHung)
	}
	if len(ours) == 0 || len(theirs) == 0 {
		return 0, ""
	}
	var values []float64
	for _, r := range theirs {
		value := r.values[c]
		if c.measure == failures {
			value += r.values[cell{c.client, missing}] // an error is better than a silent loss
		}
		values = append(values, value)
	}
	limit := findLimit(c, findMedian(values))
	var oursAbove, theirsAbove int
	for _, value := range values {
		if value > limit {
			theirsAbove++
		}
	}
	for _, r := range ours {
		if r.values[c] <= limit {
			continue
		}
		i := slices.IndexFunc(j.prices, func(p price) bool { return p.accepts(d, c, r) })
		if i < 0 || c.measure == breakdowns {
			oursAbove++
		} else {
			priceName = j.prices[i].name
		}
	}
	return float64(oursAbove*len(theirs)-theirsAbove*len(ours)) / float64(len(ours)*len(theirs)), priceName
}

func findMedian(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// findLimit returns the highest value that is not clearly worse than the reference's median.
func findLimit(c cell, median float64) float64 {
	switch {
	case c.measure == longest:
		return 1.25*median + 1
	case c.measure == breakdowns, median == 0:
		return 0
	case c.measure == missing && c.client.Role == acksZero: // chance decides when the next refresh ends the loss
		return median + float64(kafkaGoRefresh/recordInterval)
	}
	return 1.5*median + 3
}
