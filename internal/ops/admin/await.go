package admin

import (
	"context"
	"time"

	"weir/internal/common/base/poll"
)

// Await gives brokers a moment to learn of a change. It is no error if they take longer. It calls done at least once,
// even if the context has ended.
func Await(ctx context.Context, done func() bool) {
	const timeout, interval = 3 * time.Second, 20 * time.Millisecond
	deadline := time.Now().Add(timeout)
	_ = poll.Until(context.WithoutCancel(ctx), interval, func() (bool, error) { // it cannot fail
		isDone := done()
		return isDone || ctx.Err() != nil || time.Now().After(deadline), nil
	})
}
