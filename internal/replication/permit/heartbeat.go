package permit

import (
	"context"
	"fmt"
	"time"

	"weir/internal/base/clock"
)

// heartbeat is a wait for the controller's response. It can outlast a renewal, because on a long link it takes up to
// two round trips and two commits.
type heartbeat struct {
	done chan struct{}
	// validUntil is set before done is closed, and stays zero without a response.
	validUntil time.Time
}

func (l *Permit) startHeartbeat(ctx context.Context) *heartbeat {
	h := &heartbeat{done: make(chan struct{})}
	began := l.o.Clock.Now()
	timeout := 3 * l.o.Term
	limited, cancel := clock.WithTimeout(ctx, l.o.Clock, timeout)
	clock.Go(l.o.Clock, func() {
		defer close(h.done)
		defer cancel()
		err := l.o.Heartbeat(limited)
		answered := l.o.Clock.Now()
		if err == nil && answered.Sub(began) < timeout { // or else the response waited through a pause
			h.validUntil = answered.Add(l.o.Term)
		}
	})
	return h
}

// awaitHeartbeat waits a term for a recent response to a heartbeat. It gives up early only if no controller can
// respond. A quorum that needs this node's vote may have replaced this broker's leaders while it was paused, and the
// wait lets the image catch up.
func (l *Permit) awaitHeartbeat(ctx context.Context) error {
	limited, cancel := clock.WithTimeout(ctx, l.o.Clock, l.o.Term)
	defer cancel()
	clock.Go(l.o.Clock, func() {
		down := l.o.ProbeOutage(ctx, l.o.Term)
		if down {
			cancel()
		}
	})
	for limited.Err() == nil {
		if l.heartbeat == nil {
			l.heartbeat = l.startHeartbeat(ctx)
		}
		isDone := clock.Wait(limited, l.o.Clock, l.heartbeat.done)
		if !isDone {
			break
		}
		validUntil := l.heartbeat.validUntil
		l.heartbeat = nil
		if l.o.Clock.Now().Before(validUntil) {
			return nil
		}
	}
	return fmt.Errorf("wait for the response to a heartbeat: %w", context.Cause(limited))
}
