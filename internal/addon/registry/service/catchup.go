package service

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"weir/internal/addon/registry"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/uuid"
)

// catchUpTimeout is how long an outage holds up reads. After that they fail at once, and may use the known state.
const catchUpTimeout = 3 * time.Second

// catchUps lets concurrent reads share one round of requests. A read joins the next round, because the running one may have
// asked before a write that the read must see.
type catchUps struct {
	wanted chan struct{}

	mu      sync.Mutex
	next    chan struct{} // closed when the next round has succeeded; nil if no read has joined it
	started time.Time     // of the running round; zero if there is none
	err     error         // of its last attempt
}

// join returns the end of the next round, and how long to wait for it.
func (c *catchUps) join(now time.Time) (done <-chan struct{}, timeout time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = make(chan struct{})
		c.wanted <- struct{}{} // its buffer was emptied before next became nil
	}
	return c.next, catchUpTimeout - now.Sub(cmp.Or(c.started, now))
}

func (c *catchUps) begin(now time.Time) (done chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	done, c.next, c.started = c.next, nil, now
	return done
}

// record notes the outcome of an attempt, and returns it.
func (c *catchUps) record(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err = err; err == nil {
		c.started = time.Time{}
	}
	return err
}

func (c *catchUps) cause() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cmp.Or(c.err, errors.New("the controller or the leader of topic "+registry.Topic+" does not respond"))
}

// CatchUp implements rest.Store.
func (s *Service) CatchUp(ctx context.Context) (*registry.State, error) {
	if _, err := s.State(ctx); err != nil {
		return nil, err
	}
	done, timeout := s.catchUps.join(s.o.Clock.Now())
	ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, max(timeout, 0))
	defer cancel()
	if !clock.Wait(ctx, s.o.Clock, done) {
		return nil, withCode(registry.NoLeader, s.catchUps.cause())
	}
	return s.view.Load().state, nil
}

func (s *Service) runCatchUps(ctx context.Context) {
	c := &s.catchUps
	for clock.Wait(ctx, s.o.Clock, c.wanted) {
		done := c.begin(s.o.Clock.Now())
		if s.retry(ctx, func() error { return c.record(s.readToEnd(ctx)) }) == nil {
			close(done)
		}
	}
}

func (s *Service) readToEnd(ctx context.Context) error {
	ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, operationTimeout)
	defer cancel()
	// An old image may lack the topic, or name a leader that does not know of its successor either.
	if err := s.o.Controller.CatchUp(ctx); err != nil {
		return err
	}
	l := leadershipOf(s.o.Images.Image())
	if l.topic == uuid.Zero {
		return nil
	}
	ctx, stop := s.during(ctx, l)
	defer stop()
	// A new leader's high watermark may be below what was committed. Unlike Fetch, ListOffsets then fails (KIP-207).
	end, err := s.listOffset(ctx, l, 0, query.Latest)
	if err == nil && end > 0 {
		_, err = s.awaitOffset(ctx, l, end)
	}
	return err
}
