package reader

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"weir/internal/common/base/clock"
)

// maxLookahead bounds the items that Last holds of each partition beyond those that it returns.
const maxLookahead = 20_000

// Last returns the last n records of a new stream's range that keep accepts, oldest first, and moves the stream to its end.
// keep gets no control records, and may see a record more than once.
func Last[T any](ctx context.Context, s *Stream, n int, keep func(*Record) (T, bool)) ([]T, error) {
	if err := s.locateAll(ctx); err != nil {
		return nil, err
	}
	parts := s.filter(func(p *part) bool { return p.located && p.pending() })
	m := &Merge[T]{order: order[T]{backward: true}, keep: func(r *Record) (value T, ok bool) {
		if r.Kind.IsControl() {
			return value, false
		}
		return keep(r)
	}}
	size := min(max(n, 16), maxLookahead)
	for _, p := range parts {
		extent := Extent{Partition: p.Partition, Low: p.Next, High: p.End, At: p.End}
		m.add(p.rd, extent, size, firstStep(min(n, math.MaxInt32), len(parts)))
		p.Next = p.End
	}
	s.retryFor(s.Timeout)
	defer s.retryFor(0) // the stream does its own retries
	values, err := takeUpTo(ctx, m, n)
	for i, span := range m.Spans() {
		switch p := parts[i]; {
		case span.Err != nil && s.Follow:
			s.Notify("the last records of %s could not be read: %v", p.name, span.Err)
		case span.Err != nil:
			p.abandoned = span.Err
		}
	}
	slices.Reverse(values)
	return values, err
}

func (s *Stream) retryFor(timeout time.Duration) {
	for _, src := range s.sources {
		src.RetryFor = timeout
	}
}

func takeUpTo[T any](ctx context.Context, m *Merge[T], n int) (values []T, _ error) {
	for len(values) < n {
		if err := m.Fill(ctx); err != nil {
			return nil, cmp.Or(fatal(ctx, err), err)
		}
		item, ok := m.Take()
		if !ok {
			break
		}
		values = append(values, item.Value)
	}
	return values, nil
}

// locateAll waits until each partition is located or given up. A follower reads those that take too long from their end, later.
func (s *Stream) locateAll(ctx context.Context) error {
	for began := time.Now(); ; {
		s.locate(ctx)
		missing := s.filter(func(p *part) bool { return !p.located && p.pending() })
		if len(missing) == 0 || s.Follow && time.Since(began) >= s.Timeout {
			for _, p := range missing {
				p.start = math.MaxInt64
			}
			return ctx.Err()
		}
		clock.Sleep(ctx, clock.System{}, pollInterval)
		if err := s.refresh(ctx); err != nil {
			return err
		}
	}
}
