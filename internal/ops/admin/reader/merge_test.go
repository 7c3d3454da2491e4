package reader

import (
	"slices"
	"testing"
)

// A backward cursor must return every record of a compacted log, and must not crawl through gaps or read dense parts twice.
func TestBackwardCursorCrossesGaps(t *testing.T) {
	const perFetch, pageSize = 100, 50
	var log []int64
	for _, run := range [][3]int64{{5, 3, 1}, {1000, 20_000, 1}, {1 << 30, 40, 100_000}, {1 << 40, 7, 1}} { // first, count, distance
		for i := range run[1] {
			log = append(log, run[0]+i*run[2])
		}
	}
	c := newCursor[bool](Extent{High: 1 << 41, At: 1 << 41}, true, pageSize, pageSize)
	fetches := 0
	for i, want := range slices.Backward(log) {
		for len(c.rows) == 0 {
			if c.Done() {
				t.Fatalf("the cursor ended before offset %d", want)
			}
			fetches++
			from, _ := slices.BinarySearch(log, c.Next)
			c.Next = c.End
			for n, offset := range log[from:] {
				if offset >= c.End || n == perFetch {
					c.Next = min(offset, c.End)
					break
				}
				r := &Record{}
				r.Offset = offset
				c.visit(r, func(*Record) (bool, bool) { return true, true })
			}
			c.adjust()
		}
		if got := c.take().Offset; got != want || c.boundary() > want || i > 0 && c.boundary() <= log[i-1] {
			t.Fatalf("got offset %d and boundary %d, want offset %d", got, c.boundary(), want)
		}
		if taken := len(log) - i; fetches > 150+taken/(pageSize/2) {
			t.Fatalf("%d fetches for %d records", fetches, taken)
		}
	}
}

// A search keeps few records, so it has no reason to drop a wide window and read it again.
func TestBackwardSearchReadsEachRecordOnce(t *testing.T) {
	const records, perFetch, keptOneIn = 300_000, 5000, 1024
	c := newCursor[bool](Extent{High: records, At: records}, true, 500, 500)
	visited := 0
	for !c.Done() {
		for end := min(c.Next+perFetch, c.End); c.Next < end; c.Next++ {
			visited++
			r := &Record{}
			r.Offset = c.Next
			c.visit(r, func(*Record) (bool, bool) { return true, visited%keptOneIn == 0 })
		}
		c.adjust()
		c.rows = nil
	}
	if visited != records {
		t.Errorf("%d records were visited %d times", records, visited)
	}
}
