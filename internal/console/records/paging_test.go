package records

import (
	"slices"
	"testing"
)

// A backward cursor must return every record of a compacted log, and must not crawl through gaps or read dense parts twice.
func TestBackwardCursorCrossesGaps(t *testing.T) {
	const perFetch = 100
	var log []int64
	for _, run := range [][3]int64{{5, 3, 1}, {1000, 20_000, 1}, {1 << 30, 40, 100_000}, {1 << 40, 7, 1}} { // first, count, distance
		for i := range run[1] {
			log = append(log, run[0]+i*run[2])
		}
	}
	c := newCursor(extent{high: 1 << 41, at: 1 << 41}, true, pageSize)
	fetches := 0
	for i, want := range slices.Backward(log) {
		for len(c.rows) == 0 {
			if c.done() {
				t.Fatalf("the cursor ended before offset %d", want)
			}
			fetches++
			from, _ := slices.BinarySearch(log, c.next)
			c.next = c.end
			for n, offset := range log[from:] {
				if offset >= c.end || n == perFetch {
					c.next = min(offset, c.end)
					break
				}
				r := &record{}
				r.Offset = offset
				c.visit(r)
			}
			c.adjust()
		}
		if got := c.take().offset; got != want || c.boundary() > want || i > 0 && c.boundary() <= log[i-1] {
			t.Fatalf("got offset %d and boundary %d, want offset %d", got, c.boundary(), want)
		}
		if taken := len(log) - i; fetches > 150+taken/(pageSize/2) {
			t.Fatalf("%d fetches for %d records", fetches, taken)
		}
	}
}

func TestSkipToBudget(t *testing.T) {
	spans := []*span{{end: 1000}, {end: 2}, {next: 5, end: 5}, {next: 10, end: 30}}
	if skipped := skipToBudget(spans, 10); skipped != 1012 || spans[0].next != 996 || spans[1].next != 0 || spans[3].next != 26 {
		t.Errorf("skipped %d, to %d, %d and %d", skipped, spans[0].next, spans[1].next, spans[3].next)
	}
}
