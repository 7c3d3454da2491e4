package client

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// coordinatorTimeout is how long a cluster may take to choose and load a coordinator; it answers all the while.
const coordinatorTimeout = 30 * time.Second

// retryBackoff is how long a refusal that will pass is left alone.
const retryBackoff = 100 * time.Millisecond

// Retry does something again for as long as it is refused for a reason that passes by itself, such as a coordinator that is
// still being chosen.
func Retry[T any](ctx context.Context, c *Client, do func() (T, error)) (T, error) {
	start := time.Now()
	end := start.Add(c.Props.Duration("default.api.timeout.ms", coordinatorTimeout))
	for {
		out, err := do()
		if !passes(err) || time.Now().After(end) {
			return out, err
		}
		if time.Since(start) >= hintDelay {
			c.waits.hint("waiting for a coordinator (%v); weir doctor shows why", err)
		}
		select {
		case <-ctx.Done():
			return out, ctx.Err()
		case <-time.After(retryBackoff):
		}
	}
}

func passes(err error) bool {
	for _, e := range []error{kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}
