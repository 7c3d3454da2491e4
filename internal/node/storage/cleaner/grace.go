package cleaner

import (
	"time"

	"weir/internal/node/storage"
)

// recentRuns sums up the runs over a log that ended less than delete.retention.ms apart.
type recentRuns struct {
	longest time.Duration
	lastEnd time.Time
}

// findGrace returns how long a log's tombstones must outlive their delete horizons. A horizon counts from the start of
// its run, but the old values stay readable until its end. A reader who has seen one needs the whole retention after.
func (c *Cleaner) findGrace(log *storage.Log, now time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	runs := c.mu.recent[log]
	if now.Sub(runs.lastEnd).Milliseconds() >= log.Config().DeleteRetentionMs {
		return 0
	}
	return runs.longest
}

// recordRun also takes a run that has failed, because it may have replaced some segments.
func (c *Cleaner) recordRun(log *storage.Log, began time.Time, took time.Duration) {
	longest := max(took, c.findGrace(log, began))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.recent[log] = recentRuns{longest, began.Add(took)}
}
