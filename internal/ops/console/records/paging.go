package records

import (
	"context"
	"slices"
	"time"

	"weir/internal/ops/admin/reader"
)

const (
	pageSize = 50
	// pageTimeout ends the reading for a page. The page is then short, and its links continue from where it stopped.
	pageTimeout = 8 * time.Second
)

// page is a run of records. Each partition's are contiguous, whatever their timestamps, so paging skips and repeats none.
type page struct {
	rows     []row   // oldest first
	older    []int64 // the cursor of the page before; nil if there is none
	newer    []int64
	spans    []*reader.Span // with their errors
	timedOut bool
}

func (rd topicReader) readPage(ctx context.Context, v view, extents []reader.Extent, backward bool) (page, error) {
	limited, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	merge := reader.NewMerge(rd.Reader, extents, backward, pageSize, func(r *reader.Record) (row, bool) { return v.row(limited, r), true })
	p := page{spans: merge.Spans()}
	for len(p.rows) < pageSize {
		if !p.timedOut {
			err := merge.Fill(limited)
			if p.timedOut = err != nil && limited.Err() != nil && ctx.Err() == nil; err != nil && !p.timedOut {
				return p, rd.explain(err)
			}
		}
		item, ok := merge.Take()
		if !ok {
			break
		}
		p.rows = append(p.rows, item.Value)
	}
	if backward {
		slices.Reverse(p.rows)
	}
	p.older, p.newer = neighbours(extents, merge)
	return p, nil
}

func neighbours(extents []reader.Extent, merge *reader.Merge[row]) (older, newer []int64) {
	var hasOlder, hasNewer bool
	for i, e := range extents {
		from, to := min(e.At, merge.Boundary(i)), max(e.At, merge.Boundary(i))
		older, newer = append(older, from), append(newer, to)
		if e.Err == nil {
			hasOlder, hasNewer = hasOlder || from > e.Low, hasNewer || to < e.High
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
