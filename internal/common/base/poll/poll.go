// Package poll lets a command wait for a condition. The server cannot use it, because it runs on the system's clock.
package poll

import (
	"context"
	"time"

	"weir/internal/common/base/clock"
)

// Until repeats a step until it is done or fails, or else returns the cause of the context's end. Pauses grow with the
// time waited and with the time that a step takes, up to slowest, so a quick change is seen at once and a large cluster
// is read less often.
func Until(ctx context.Context, slowest time.Duration, step func() (done bool, _ error)) error {
	var c clock.System
	for start := c.Now(); ctx.Err() == nil; {
		began := c.Now()
		done, err := step()
		if done || err != nil {
			return err
		}
		pause := max(2*time.Millisecond+c.Now().Sub(start)/16, 4*c.Now().Sub(began))
		clock.Sleep(ctx, c, min(pause, slowest))
	}
	return context.Cause(ctx)
}
