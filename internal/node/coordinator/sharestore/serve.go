package sharestore

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/sharestate"
)

// Serve runs requests from another broker, in their order, and returns their results.
func (c *Coordinator) Serve(ctx context.Context, reqs []sharestate.Request) []sharestate.Result {
	if err := c.awaitElections(ctx, reqs); err != nil {
		return slices.Repeat([]sharestate.Result{unavailable(err.Error())}, len(reqs))
	}
	return gather(ctx, c.o.Clock, len(reqs), func(i int, done func(sharestate.Result)) {
		c.submit(c.Partition(reqs[i].Key.String()), &reqs[i], done)
	})
}

// submit runs a request on a partition of the topic. It calls done once: after the commit, on an error, or after
// share.coordinator.write.timeout.ms. In the last case the records may still be committed.
func (c *Coordinator) submit(id int32, r *sharestate.Request, done func(sharestate.Result)) {
	w := &waiter{c: c, part: id, request: r, done: done, began: c.o.Clock.Now()}
	c.rt.Submit(id, "share state", w.decide, w.complete)
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.finished {
		w.timer = c.o.Clock.AfterFunc(c.o.Config.WriteTimeout, func() { w.finish(sharestate.Failure(kerr.CoordinatorNotAvailable)) })
	}
}

// waiter is a request that waits for its commit.
type waiter struct {
	c       *Coordinator
	request *sharestate.Request
	began   time.Time
	part    int32
	done    func(sharestate.Result)
	result  sharestate.Result // used in the partition's loop only

	mu       sync.Mutex
	finished bool
	timer    clock.Timer
}

func (w *waiter) decide(_ stateless, v view) (r result, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.finished { // after a timeout the request belongs to the caller again
		s := w.c.step(v)
		s.Partition = w.part
		r.Records, w.result = s.Decide(w.request)
		if w.result.Err != nil && errors.Is(w.result.Err, kerr.CoordinatorLoadInProgress) { // a former leader may have written since the last round
			w.c.reconciler.Retry()
			r.Records = s.ReconcileUsed(w.request.Key, w.c.reconciler.End)
		}
	}
	return r, nil
}

func (w *waiter) complete(_ any, err error) {
	if err == nil {
		w.finish(w.result)
		return
	}
	failure := sharestate.Failure(coordinator.KindOf(err))
	if failure.Err == kerr.UnknownServerError {
		failure.Message = err.Error()
	}
	w.finish(failure)
}

func (w *waiter) finish(r sharestate.Result) {
	w.mu.Lock()
	again, timer := w.finished, w.timer
	w.finished = true
	w.mu.Unlock()
	if again {
		return
	}
	if timer != nil {
		timer.Stop()
	}
	if w.request.Op == sharestate.OpWrite && r.Err == nil {
		w.c.writes.Add(1)
		w.c.writeTime.Add(int64(w.c.o.Clock.Now().Sub(w.began)))
	}
	w.done(r)
}

// gather starts n operations and waits for their results. If ctx ends first, all of them count as failed.
func gather(ctx context.Context, c clock.Clock, n int, start func(i int, done func(sharestate.Result))) []sharestate.Result {
	if n == 0 {
		return nil
	}
	results, finished := make([]sharestate.Result, n), make(chan struct{})
	var count atomic.Int64
	for i := range n {
		start(i, func(r sharestate.Result) {
			results[i] = r
			if count.Add(1) == int64(n) {
				close(finished)
			}
		})
	}
	if _, err := clock.Receive(ctx, c, finished, nil); err != nil {
		failed := make([]sharestate.Result, n) // results is still being written
		for i := range failed {
			failed[i] = sharestate.Failure(kerr.CoordinatorNotAvailable)
		}
		return failed
	}
	return results
}
