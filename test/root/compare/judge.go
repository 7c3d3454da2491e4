package compare

import (
	"slices"

	"weir/test/harness/clientlib"
)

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
	runs   int // that each system needs before a difference counts as repeatable
}

// against returns the judge for one reference.
func (j judge) against(reference column) judge {
	j.prices = slices.DeleteFunc(slices.Clone(j.prices), func(p price) bool {
		return !slices.Contains(p.against, reference.yardstick)
	})
	return j
}

func listCells() (cells []cell) {
	for _, l := range clientlib.Libraries {
		for _, r := range []role{producer, newTopic, newPartition, transactions, consumer, freshReader, process} {
			for _, m := range judgedMeasures {
				cells = append(cells, cell{client{l, r}, m})
			}
		}
	}
	return cells
}

// isForbidden reports whether one occurrence fails the test, whatever the other systems do.
func (c cell) isForbidden() bool {
	return c.measure == unaborted || c.measure == missing && c.client.writes() && !c.client.hasAcksOne()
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
	theirRuns := len(theirs)
	if c.measure == longest { // a hang is judged as such, and would excuse any pause
		theirs = slices.DeleteFunc(slices.Clone(theirs), func(r result) bool { return r.hasHung(c.client) })
	}
	if len(theirs) == 0 {
		return f
	}
	limit := findLimit(c, theirs)
	var above, unpriced int
	for _, r := range ours {
		if r.values[c] <= limit || c.measure == longest && r.hasHung(c.client) {
			continue
		}
		above++
		i := slices.IndexFunc(j.prices, func(p price) bool { return p.accepts(d, c, r) })
		if i < 0 || c.measure == breakdowns {
			unpriced++
		} else {
			f.price = j.prices[i].name
		}
	}
	// One good run clears a pause or an error, because clients back off at random. Graver harm need only recur.
	isGrave := c.measure == breakdowns || c.measure == missing
	goodRunsAllowed := 0
	if isGrave {
		goodRunsAllowed = j.runs / 2
	}
	persists := unpriced > 0 && len(ours)-unpriced <= goodRunsAllowed
	switch {
	case persists && min(len(ours), theirRuns) >= j.runs:
		f.verdict = worse
	case persists:
		f.verdict = suspect
	case isGrave && unpriced > 0:
		f.verdict = unrepeated
	case above > unpriced:
		f.verdict = accepted
	}
	return f
}

// findLimit returns the highest value that is not clearly worse than the reference's worst run.
func findLimit(c cell, theirs []result) float64 {
	var worst float64
	for _, r := range theirs {
		value := r.values[c]
		if c.measure == failures {
			value += r.values[cell{c.client, missing}] // an error is better than a silent loss
		}
		worst = max(worst, value)
	}
	switch {
	case c.measure == longest:
		return 1.25*worst + 1
	case c.measure == breakdowns, worst == 0:
		return worst
	}
	return 1.5*worst + 3
}
