package copier

import (
	"context"
	"slices"

	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/mirrored"
)

// flushTasks is how many logs of one promotion are flushed at a time. Its producers are waiting.
const flushTasks = 16

// needsFlush reports whether a promotion waits for this log to reach the disk. The source is given up afterwards, so nothing
// could copy again what a power cut took. A failover does not wait, because it must also work on a slow or full disk.
func (p *part) needsFlush() bool {
	t, log := mirrored.Of(p.replica).Topic(), p.replica.Log()
	return t != nil && t.State == mirror.Stopping && t.How == mirror.Promote && log.RecoveryPoint() < log.LogEnd()
}

// startFlushes flushes logs in the background, so that other mirrors are not held up.
func (c *Copier) startFlushes(ctx context.Context, parts []*part) {
	for share := range slices.Chunk(parts, len(parts)/flushTasks+1) {
		c.start(func() {
			for _, p := range share {
				if ctx.Err() != nil {
					return
				}
				p.setLocalError(p.replica.Flush())
				c.postpone(p)
			}
		})
	}
}
