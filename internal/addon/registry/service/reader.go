package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/registry"
	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
)

const (
	fetchBytes = 1 << 20
	fetchWait  = 5 * time.Second
)

// position is how far the log has been read.
type position struct {
	next      int64
	lastEpoch int32 // of the batch before next, so that the leader notices a truncation
}

// view is the state at a position. It does not change once it is published.
type view struct {
	state *registry.State // nil until the topic is loaded
	position
	leadership leadership    // whose log is known to hold all that was read
	loss       string        // what the topic has lost, if anything
	replaced   chan struct{} // closed when the next view is published
}

// State implements rest.Store.
func (s *Service) State(ctx context.Context) (*registry.State, error) {
	if state := s.view.Load().state; state != nil {
		return state, nil
	}
	ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, operationTimeout)
	defer cancel()
	state, err := s.await(ctx, func(v *view) bool { return v.state != nil })
	return state, withCode(registry.Timeout, err)
}

// Known returns the state that has been read so far, without waiting. It is nil until the topic is loaded.
func (s *Service) Known() *registry.State { return s.view.Load().state }

// awaitOffset returns a state with all of a leader's records before end.
func (s *Service) awaitOffset(ctx context.Context, l leadership, end int64) (*registry.State, error) {
	return s.await(ctx, func(v *view) bool { return v.leadership == l && v.next >= end })
}

func (s *Service) await(ctx context.Context, ready func(*view) bool) (*registry.State, error) {
	v := s.view.Load()
	for ; !ready(v); v = s.view.Load() {
		if !clock.Wait(ctx, s.o.Clock, v.replaced) {
			return nil, fmt.Errorf("read topic %s: %w", registry.Topic, cmp.Or(s.readError(), context.Cause(ctx)))
		}
	}
	return v.state, nil
}

func (s *Service) readError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.readErr
}

func (s *Service) setReadError(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.readErr = err
}

// reader builds the next view. While it loads the topic again, requests use the last one.
type reader struct {
	s *Service
	view
	currentAt time.Time // when it last began to load, or reached the end
}

func (s *Service) runReader(ctx context.Context) {
	r := reader{s: s, view: view{state: new(registry.State)}}
	for ctx.Err() == nil {
		r.follow(ctx, leadershipOf(s.o.Images.Image()))
	}
}

// follow reads until a leadership ends.
func (r *reader) follow(ctx context.Context, l leadership) {
	s := r.s
	ctx, cancel := s.during(ctx, l)
	defer cancel()
	if l.node == image.NoLeader {
		if l.topic == uuid.Zero && s.view.Load().state == nil {
			r.publish()
		}
		s.setReadError(errNoLeader)
		clock.Wait(ctx, s.o.Clock, nil)
		return
	}
	node := s.o.Connect(l.node)
	defer node.Close()
	var pause backoff.Delay[time.Duration]
	for ctx.Err() == nil {
		err := r.poll(ctx, node, l)
		if s.setReadError(err); err != nil {
			clock.Sleep(ctx, s.o.Clock, pause.Next(firstPause, longestPause))
		}
	}
}

// poll fetches once, and publishes the view if it has reached the high watermark.
func (r *reader) poll(ctx context.Context, node coordinator.Node, l leadership) error {
	if r.leadership.topic != l.topic || r.mayMissTombstones() {
		if err := r.restart(ctx, l); err != nil {
			return err
		}
	}
	wait := fetchWait
	if r.leadership != l {
		wait = 0 // requests wait for this leader to confirm the position
	}
	row, err := r.s.fetch(ctx, node, l, r.position, wait)
	if errors.Is(err, kerr.OffsetOutOfRange) || err == nil && row.DivergingEpoch.EndOffset >= 0 {
		r.s.o.Logger.Warn("the schema registry's topic was truncated; loading it again", "topic", registry.Topic, "offset", r.next)
		return cmp.Or(r.restart(ctx, l), errors.New("the log was truncated"))
	}
	if err != nil {
		return err
	}
	if err := r.apply(row.RecordBatches); err != nil {
		return fmt.Errorf("after offset %d: %w", r.next, err)
	}
	if r.leadership, r.loss = l, ""; row.LogStartOffset > 0 {
		r.loss = fmt.Sprintf("the records of topic %s before offset %d were deleted, so schemas may be missing", registry.Topic, row.LogStartOffset)
	}
	if r.next >= row.HighWatermark {
		r.currentAt = r.s.o.Clock.Now()
		if r.next > 0 || !r.s.view.Load().hasSchemasOutside(l.topic) {
			r.publish()
		}
	}
	return nil
}

// mayMissTombstones reports whether the reader was cut off for so long that compaction may have removed deletions.
func (r *reader) mayMissTombstones() bool {
	away := r.s.o.Clock.Now().Sub(r.currentAt)
	return away > time.Minute && away.Milliseconds() > r.s.topicConfig(r.s.o.Images.Image()).DeleteRetentionMs
}

// restart goes back to the log's start. Ids that this process has seen stay used, and so does one for each deleted record.
func (r *reader) restart(ctx context.Context, l leadership) error {
	start, err := r.s.listOffset(ctx, l, 0, query.Earliest)
	if err != nil {
		return err
	}
	r.view = view{
		state: r.state.Emptied(start), position: position{next: start, lastEpoch: -1},
		leadership: leadership{topic: l.topic, node: image.NoLeader},
	}
	r.currentAt = r.s.o.Clock.Now()
	return nil
}

func (r *reader) publish() {
	v := r.view
	v.replaced = make(chan struct{})
	close(r.s.view.Swap(&v).replaced)
}

// apply holds one record at a time, because a small response may inflate to gigabytes.
func (r *reader) apply(data []byte) error {
	buffers := r.s.o.Buffers.GetFor("the schema registry")
	defer r.s.o.Buffers.Put(buffers)
	var to position
	var err, firstCause error
	records := func(yield func(registry.Record) bool) { to, err = visitBatches(data, r.position, buffers, yield) }
	skipped := 0
	state := r.state.ApplyEach(records, func(cause error) {
		firstCause = cmp.Or(firstCause, cause)
		skipped++
	})
	if err != nil {
		return err
	}
	r.state, r.position = state, to
	if skipped > 0 {
		r.s.o.Logger.Warn("skipping unreadable records", "topic", registry.Topic, "records", skipped, "err", firstCause)
	}
	return nil
}

// visitBatches yields the records from a position on, and returns the position after them. A damaged batch is never
// skipped: it may hold ids, and the leader may repair it.
func visitBatches(
	data []byte, at position, buffers *batch.Buffers, yield func(registry.Record) bool,
) (position, error) {
	for len(data) > 0 {
		entry, rest, err := batch.NextEntry(data)
		switch {
		case errors.Is(err, batch.ErrShort): // a response may end within a batch
			return at, nil
		case err != nil:
			return at, err
		case !entry.CheckCRC():
			return at, errors.New("a batch fails its checksum")
		}
		if b, ok := entry.Batch(); !ok || !b.IsControl() {
			for r, err := range entry.Records(buffers) {
				if err != nil {
					return at, err
				}
				if r.Offset < at.next {
					continue
				}
				if !yield(registry.Record{Offset: r.Offset, Key: r.Key, Value: r.Value}) {
					return at, nil
				}
			}
		}
		data, at = rest, position{next: max(at.next, entry.LastOffset()+1), lastEpoch: entry.LeaderEpoch()}
	}
	return at, nil
}
