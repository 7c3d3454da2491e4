package txns

import (
	"context"
	"errors"
	"sync"
	"time"

	"weir/internal/base/clock"
	"weir/internal/base/wake"
)

// keepCatchUpFor is how long a result waits for the producer's retry. Some clients back off for five seconds.
const keepCatchUpFor = 10 * time.Second

var errCatchingUp = errors.New("the controller has not responded yet")

// catchUp is one call of CatchUpForClient in the background.
type catchUp struct {
	err     error // set before done is closed
	done    chan struct{}
	discard context.CancelFunc
}

// catchUps has the calls whose results nobody has taken yet.
type catchUps struct {
	mu   sync.Mutex
	byID map[string]*catchUp
}

// catchUpBriefly is CatchUpForClient for a request that other producers share. If the controller is slow, it returns
// errCatchingUp, and a retry for the same transactional id takes the result.
func (c *Coordinator) catchUpBriefly(ctx context.Context, id string) error {
	call, isNew := c.joinCatchUp(id)
	if isNew {
		clock.WaitAtMost(ctx, c.o.Clock, call.done, maxSharedWait)
	}
	if !wake.IsClosed(call.done) {
		return errCatchingUp
	}
	c.catchUps.remove(id, call)
	return call.err
}

// joinCatchUp returns the call for a transactional id, and starts one if there is none.
func (c *Coordinator) joinCatchUp(id string) (call *catchUp, isNew bool) {
	c.catchUps.mu.Lock()
	defer c.catchUps.mu.Unlock()
	if running := c.catchUps.byID[id]; running != nil {
		return running, false
	}
	kept, discard := context.WithCancel(c.life)
	call = &catchUp{done: make(chan struct{}), discard: discard}
	c.catchUps.byID[id] = call
	clock.Go(c.o.Clock, func() {
		call.err = c.o.CatchUpForClient(c.life)
		close(call.done)
		clock.Sleep(kept, c.o.Clock, keepCatchUpFor)
		c.catchUps.remove(id, call)
	})
	return call, true
}

func (u *catchUps) remove(id string, call *catchUp) {
	call.discard()
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byID[id] == call {
		delete(u.byID, id)
	}
}
