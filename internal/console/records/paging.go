package records

import (
	"cmp"
	"context"
	"slices"
	"time"
)

const (
	pageSize = 50
	// pageTimeout ends the reading for a page. The page is then short, and its links continue from where it stopped.
	pageTimeout = 8 * time.Second
)

// cursor yields the rows of one partition, forward or backward from a position.
type cursor struct {
	span
	extent   extent
	backward bool
	rows     []row // read but not yet taken, in offset order
	step     int64 // how many rows (forward) or offsets (backward) to read next

	// Logs can be read only forward, so a backward cursor reads windows: from windowStart to the span's end.
	windowStart int64
	window      []row
	narrowing   bool
}

func newCursor(e extent, backward bool, step int64) *cursor {
	c := &cursor{span: span{partition: e.partition, next: e.at, end: e.high, err: e.err}, extent: e, backward: backward, step: step}
	if backward {
		c.openWindow(e.at)
	}
	return c
}

func (c *cursor) openWindow(end int64) {
	c.windowStart = max(c.extent.low, end-c.step)
	c.next, c.end, c.window, c.unstable = c.windowStart, end, nil, false
}

func (c *cursor) visit(r *record) bool {
	if !c.backward {
		if int64(len(c.rows)) == c.step {
			return false
		}
		c.rows = append(c.rows, newRow(r))
		return true
	}
	if c.window = append(c.window, newRow(r)); len(c.window) > pageSize {
		c.window = c.window[1:]
		c.windowStart = c.window[0].offset
	}
	return true
}

// adjust prepares the next read. Backward windows grow to cross the gaps that compaction leaves, and shrink by halves
// when one has overshot into dense records, so a gap of n offsets takes about log n fetches.
func (c *cursor) adjust() {
	const maxStep = 1 << 60
	switch {
	case c.err != nil:
	case !c.backward:
		c.step = min(2*c.step, pageSize)
	case c.done():
		c.rows = c.window
		if !c.narrowing {
			c.step = min(4*c.step, maxStep)
		}
		if len(c.rows) > 0 {
			c.narrowing = false
			if len(c.rows) >= pageSize/4 {
				c.step = min(c.step, pageSize)
			}
		}
		c.openWindow(c.windowStart)
	case len(c.window) > 0 && c.end-c.next > 2*pageSize:
		c.narrowing, c.step = true, (c.end-c.next)/2
		c.openWindow(c.end)
	}
}

func (c *cursor) head() row {
	if c.backward {
		return c.rows[len(c.rows)-1]
	}
	return c.rows[0]
}

func (c *cursor) take() row {
	head := c.head()
	if c.backward {
		c.rows = c.rows[:len(c.rows)-1]
	} else {
		c.rows = c.rows[1:]
	}
	return head
}

// boundary returns the position from which the next page continues.
func (c *cursor) boundary() int64 {
	switch {
	case c.extent.err != nil:
		return c.extent.at
	case c.backward && len(c.rows) > 0:
		return c.head().offset + 1
	case c.backward:
		return c.end
	case len(c.rows) > 0:
		return c.head().offset
	}
	return c.next
}

// page is a run of records. Each partition's are contiguous, whatever their timestamps, so paging skips and repeats none.
type page struct {
	rows     []row   // oldest first
	older    []int64 // the cursor of the page before; nil if there is none
	newer    []int64
	spans    []*span // with their errors
	timedOut bool
}

func (rd *reader) readPage(ctx context.Context, extents []extent, backward bool) (page, error) {
	var p page
	cursors := make([]*cursor, len(extents))
	for i, e := range extents {
		cursors[i] = newCursor(e, backward, int64(min(pageSize, 4+2*pageSize/len(extents))))
		p.spans = append(p.spans, &cursors[i].span)
	}
	limited, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	for len(p.rows) < pageSize {
		if !p.timedOut {
			err := rd.fill(limited, cursors)
			if p.timedOut = err != nil && limited.Err() != nil && ctx.Err() == nil; err != nil && !p.timedOut {
				return p, err
			}
		}
		best := pickNext(cursors, backward)
		if best == nil {
			break
		}
		p.rows = append(p.rows, best.take())
	}
	if backward {
		slices.Reverse(p.rows)
	}
	p.older, p.newer = neighbours(cursors)
	return p, nil
}

// fill reads until every cursor has a row or has ended.
func (rd *reader) fill(ctx context.Context, cursors []*cursor) error {
	for {
		var spans []*span
		empty := map[*span]*cursor{}
		for _, c := range cursors {
			if len(c.rows) == 0 && !c.done() {
				spans, empty[&c.span] = append(spans, &c.span), c
			}
		}
		if len(spans) == 0 {
			return nil
		}
		if err := rd.read(ctx, spans, func(s *span, r *record) bool { return empty[s].visit(r) }); err != nil {
			return err
		}
		for _, c := range empty {
			c.adjust()
		}
	}
}

func (r row) precedes(other row) bool {
	return cmp.Or(cmp.Compare(r.timestamp, other.timestamp), cmp.Compare(r.offset, other.offset)) < 0
}

func pickNext(cursors []*cursor, backward bool) (best *cursor) {
	for _, c := range cursors {
		if len(c.rows) > 0 && (best == nil || c.head().precedes(best.head()) != backward) {
			best = c
		}
	}
	return best
}

func neighbours(cursors []*cursor) (older, newer []int64) {
	var hasOlder, hasNewer bool
	for _, c := range cursors {
		from, to := min(c.extent.at, c.boundary()), max(c.extent.at, c.boundary())
		older, newer = append(older, from), append(newer, to)
		if c.extent.err == nil {
			hasOlder, hasNewer = hasOlder || from > c.extent.low, hasNewer || to < c.extent.high
		}
	}
	if !hasOlder {
		older = nil
	}
	if !hasNewer {
		newer = nil
	}
	return older, newer
}
