package network

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime/debug"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/platform"
)

const (
	// entryCost is the charge for one array element of a request: its decoded form, the handler's state and its response row.
	entryCost = 400
	// allowance is what a request may use without an allocation, so that heartbeats, votes and most fetches never wait
	// for memory.
	allowance = 64 << 10
	// minRequestLimit is the least that one request may use beyond its frame, however small the budget is.
	minRequestLimit = 256 << 20
)

// ErrResponseTooLarge refuses a request that needs more memory than one request may have.
var ErrResponseTooLarge = errors.New("response too large")

var errReclaimed = errors.New("request stalled while others waited for its memory (queued.max.request.bytes)")

// budget bounds the memory of all requests from before they are read until their responses are written.
//
// Frames with records have a budget of their own, so that producers cannot keep out the followers that they wait for.
type budget struct {
	records *memoryPool
	general *memoryPool
}

func newBudget(total int64, c clock.Clock, stats *Stats) *budget {
	return &budget{records: newMemoryPool(total, c, stats), general: newMemoryPool(total/2, c, stats)}
}

// charge is the part of the budget that one request uses; it is released once.
type charge struct {
	records    *allocation // a frame with records
	frame      int64       // any other frame, and the strings copied from it
	work       int64       // entries and response
	allocated  int64
	allocation *allocation // nil while frame and work are within the allowance
}

// chargeFrame takes the memory of a frame, waiting until there is enough or the connection ends.
func (c *Conn) chargeFrame(size int64, records bool) (ch charge, err error) {
	switch {
	case !records:
		ch.frame = 2 * size
		err = c.chargeWork(c.ctx, &ch, 0)
	case size > allowance:
		ch.records = &allocation{conn: c, pool: c.srv.budget.records}
		err = ch.records.pool.grow(c.ctx, ch.records, size)
	}
	if err != nil {
		ch.release()
	}
	return ch, err
}

// chargeWork raises ch.work to at least work bytes.
func (c *Conn) chargeWork(ctx context.Context, ch *charge, work int64) error {
	pool := c.srv.budget.general
	if limit := min(max(pool.limit, minRequestLimit), math.MaxInt32); work > limit {
		return fmt.Errorf("%w: it needs more than %d MiB; request less or raise queued.max.request.bytes", ErrResponseTooLarge, limit>>20)
	}
	ch.work = max(ch.work, work)
	need := ch.frame + ch.work
	if need <= ch.allocated+allowance {
		return nil
	}
	if ch.allocation == nil {
		ch.allocation = &allocation{conn: c, pool: pool}
	}
	if err := pool.grow(ctx, ch.allocation, need); err != nil {
		return err
	}
	ch.allocated = need
	return nil
}

// Reserve charges n more bytes to the running request until its response is written, and may wait for them. A handler calls it,
// on the goroutine of Handle, while it builds a response that can be much larger than the request.
// A Conn without a Server has no budget.
func (c *Conn) Reserve(n int64) error {
	if c.srv == nil {
		return nil
	}
	return c.chargeWork(c.ctx, &c.running, c.running.work+n)
}

// Charge counts n bytes of a cache against the budget of requests; a negative n returns them. It never waits, so the cache must
// stay within a quarter of the budget.
func (s *Server) Charge(n int64) { s.budget.general.add(n) }

// reclaim makes a stalled request return its allocation: a parked one responds early, and a slow transfer ends.
func (c *Conn) reclaim() {
	if c.transfers.Load() == 0 {
		c.mu.Lock()
		c.interrupt(fmt.Errorf("%w: %w", errReclaimed, context.DeadlineExceeded))
		c.mu.Unlock()
	} else {
		c.endTransfer(errReclaimed)
	}
}

func (ch *charge) release() {
	ch.records.release()
	ch.allocation.release()
}

// DefaultBudget is the budget when queued.max.request.bytes does not give one: a quarter of GOMEMLIMIT, or else an
// eighth of the machine's or the container's memory. A GOMEMLIMIT above that memory counts only up to it.
func DefaultBudget() int64 {
	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 && os.Getenv("GOMEMLIMIT") != "" {
		return min(limit, platform.Memory()) / 4
	}
	return platform.Memory() / 8
}
