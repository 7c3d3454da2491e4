package admin

import (
	"context"
	"time"

	"weir/internal/base/clock"
)

// Await gives brokers a moment to learn of a change. It is no error if they take longer.
func Await(ctx context.Context, done func() bool) {
	const timeout, interval = 3 * time.Second, 20 * time.Millisecond
	for deadline := time.Now().Add(timeout); !done() && time.Now().Before(deadline); {
		if !clock.WaitAtMost(ctx, clock.System{}, nil, interval) {
			return
		}
	}
}
