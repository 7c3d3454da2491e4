package sim

import (
	"context"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/replication"
)

// delayDisks lets the disks of a broker with several fall behind the published image, and catch up in one step.
func (n *node) delayDisks(options any) {
	o, ok := options.(*replication.Options)
	if !ok {
		return
	}
	o.Pace.ApplyWait = time.Millisecond
	o.Pace.ApplyDelay = func() {
		longestMs := oneOf(n.w.random(), 0, 0, 2, 20)
		clock.Sleep(context.Background(), o.Clock, n.w.between(0, longestMs))
	}
}
