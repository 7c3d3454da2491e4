package reader

import (
	"cmp"
	"container/heap"
	"context"
	"slices"
)

// Item is what a Merge has kept of a record.
type Item[T any] struct {
	Value     T
	Offset    int64
	Timestamp int64
}

// Merge yields the records of several partitions in order of time. Each partition's stay in order, whatever their timestamps.
type Merge[T any] struct {
	cursors []*cursor[T]
	order   order[T]     // the cursors that have items
	empty   []*cursor[T] // those that have none and have not ended
	keep    func(*Record) (T, bool)
}

// NewMerge prepares to read from the extents' positions. It buffers about size items of each partition.
// keep copies what is needed of a record, or returns false to skip it; it may see a record more than once.
func NewMerge[T any](rd *Reader, extents []Extent, backward bool, size int, keep func(*Record) (T, bool)) *Merge[T] {
	m := &Merge[T]{order: order[T]{backward: backward}, keep: keep}
	for _, e := range extents {
		m.add(rd, e, size, firstStep(size, len(extents)))
	}
	return m
}

// firstStep is twice a partition's share of the wanted items, so that one read is enough if they are spread evenly.
func firstStep(wanted, partitions int) int { return 4 + 2*wanted/partitions }

func (m *Merge[T]) add(rd *Reader, e Extent, size, step int) {
	c := newCursor[T](e, m.order.backward, int64(size), int64(min(size, step)))
	c.rd, c.index = rd, len(m.cursors)
	m.cursors, m.empty = append(m.cursors, c), append(m.empty, c)
}

// Fill reads until every partition has an item or has ended. Call it before each Take.
func (m *Merge[T]) Fill(ctx context.Context) error {
	m.sortOutEmpty()
	for len(m.empty) > 0 {
		err := m.refill(ctx)
		m.sortOutEmpty()
		if err != nil {
			return err
		}
	}
	return nil
}

// sortOutEmpty keeps only those of the empty cursors that must still be read.
func (m *Merge[T]) sortOutEmpty() {
	for _, c := range m.empty {
		if len(c.rows) > 0 {
			heap.Push(&m.order, c)
		}
	}
	m.empty = slices.DeleteFunc(m.empty, func(c *cursor[T]) bool { return len(c.rows) > 0 || c.Done() })
}

// refill reads for the empty cursors. Those that are half empty join them, or each would soon need its own fetch.
func (m *Merge[T]) refill(ctx context.Context) error {
	var spans []*Span
	cursors := map[*Span]*cursor[T]{}
	for _, c := range slices.Concat(m.empty, m.order.cursors) {
		if len(c.rows) <= c.filled/2 && !c.Done() {
			spans, cursors[&c.Span] = append(spans, &c.Span), c
		}
	}
	if err := read(ctx, spans, func(s *Span, r *Record) bool { return cursors[s].visit(r, m.keep) }); err != nil {
		return err
	}
	for _, c := range cursors {
		c.adjust()
	}
	return nil
}

// Take returns the next of the items that have been read, or false if there is none.
func (m *Merge[T]) Take() (Item[T], bool) {
	if m.order.Len() == 0 {
		return Item[T]{}, false
	}
	c := m.order.cursors[0]
	item := c.take()
	if len(c.rows) > 0 {
		heap.Fix(&m.order, 0)
	} else {
		heap.Pop(&m.order)
		m.empty = append(m.empty, c)
	}
	return item, true
}

// order is a heap of cursors by their next items, which a refill does not change.
type order[T any] struct {
	cursors  []*cursor[T]
	backward bool
}

func (o *order[T]) Len() int      { return len(o.cursors) }
func (o *order[T]) Swap(i, j int) { o.cursors[i], o.cursors[j] = o.cursors[j], o.cursors[i] }
func (o *order[T]) Push(c any)    { o.cursors = append(o.cursors, c.(*cursor[T])) }

func (o *order[T]) Pop() any {
	last := o.cursors[len(o.cursors)-1]
	o.cursors = o.cursors[:len(o.cursors)-1]
	return last
}

func (o *order[T]) Less(i, j int) bool {
	a, b := o.cursors[i].head(), o.cursors[j].head()
	byIndex := cmp.Compare(o.cursors[i].index, o.cursors[j].index)
	isOlder := cmp.Or(cmp.Compare(a.Timestamp, b.Timestamp), cmp.Compare(a.Offset, b.Offset), byIndex) < 0
	return isOlder != o.backward
}

// Spans returns the span of each extent, for its error.
func (m *Merge[T]) Spans() []*Span {
	spans := make([]*Span, len(m.cursors))
	for i, c := range m.cursors {
		spans[i] = &c.Span
	}
	return spans
}

// Boundary returns the position in the i-th extent from which another Merge would continue.
func (m *Merge[T]) Boundary(i int) int64 { return m.cursors[i].boundary() }

// cursor yields the items of one partition, forward or backward from a position.
type cursor[T any] struct {
	Span
	extent   Extent
	index    int // among those of its merge
	backward bool
	filled   int       // how many rows it had after the last read
	rows     []Item[T] // read but not yet taken, in offset order
	size     int64     // the most items to hold
	step     int64     // how many items (forward) or offsets (backward) to read next

	// Logs can be read only forward, so a backward cursor reads windows: from windowStart to the span's end.
	windowStart int64
	window      []Item[T]
	narrowing   bool
}

func newCursor[T any](e Extent, backward bool, size, step int64) *cursor[T] {
	c := &cursor[T]{Span: Span{Partition: e.Partition, Next: e.At, End: e.High, Err: e.Err}, extent: e, backward: backward, size: size, step: step}
	if backward {
		c.openWindow(e.At)
	}
	return c
}

func (c *cursor[T]) visit(r *Record, keep func(*Record) (T, bool)) bool {
	if !c.backward && int64(len(c.rows)) >= c.step {
		return false
	}
	value, ok := keep(r)
	switch item := (Item[T]{value, r.Offset, r.Timestamp}); {
	case !ok:
	case !c.backward:
		c.rows = append(c.rows, item)
	default:
		if c.window = append(c.window, item); int64(len(c.window)) > c.size {
			c.window = c.window[1:]
			c.windowStart = c.window[0].Offset
		}
	}
	return true
}

func (c *cursor[T]) openWindow(end int64) {
	c.windowStart = max(c.extent.Low, end-c.step)
	c.Next, c.End, c.window, c.unstable = c.windowStart, end, nil, false
}

// adjust prepares the next read. Backward windows grow to cross the gaps that compaction leaves, and shrink by halves
// when one has overshot into dense records, so a gap of n offsets takes about log n fetches.
func (c *cursor[T]) adjust() {
	const maxStep = 1 << 60
	switch {
	case c.Err != nil:
	case !c.backward:
		c.step, c.filled = min(2*c.step, c.size), len(c.rows)
	case c.Done():
		if !c.narrowing {
			c.step = min(4*c.step, maxStep)
		}
		if len(c.window) > 0 {
			c.narrowing = false
			if int64(len(c.window)) >= c.size/4 {
				c.step = min(c.step, c.size)
			}
		}
		c.rows = append(c.window, c.rows...)
		c.filled = len(c.rows)
		c.openWindow(c.windowStart)
	case c.willOverflow():
		c.narrowing, c.step = true, (c.End-c.Next)/2
		c.openWindow(c.End)
	}
}

// willOverflow reports whether the rest of the window has far more items than fit, if they stay as dense as so far.
func (c *cursor[T]) willOverflow() bool {
	if len(c.window) == 0 {
		return false
	}
	density := float64(len(c.window)) / float64(c.Next-c.window[0].Offset)
	return density*float64(c.End-c.Next) > float64(2*c.size)
}

func (c *cursor[T]) head() *Item[T] {
	if c.backward {
		return &c.rows[len(c.rows)-1]
	}
	return &c.rows[0]
}

func (c *cursor[T]) take() Item[T] {
	head := *c.head()
	if c.backward {
		c.rows = c.rows[:len(c.rows)-1]
	} else {
		c.rows = c.rows[1:]
	}
	return head
}

// boundary returns the position from which the next page continues.
func (c *cursor[T]) boundary() int64 {
	switch {
	case c.extent.Err != nil:
		return c.extent.At
	case c.backward && len(c.rows) > 0:
		return c.head().Offset + 1
	case c.backward:
		return c.End
	case len(c.rows) > 0:
		return c.head().Offset
	}
	return c.Next
}
