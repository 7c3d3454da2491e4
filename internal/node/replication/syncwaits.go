package replication

import (
	"strconv"
	"time"

	"weir/internal/common/base/notice"
)

// A disk is reported if its syncs have kept writers waiting for a whole minute. An SSD takes a tenth of the limit, and
// a network round trip within a region less.
const (
	syncWaitWindow  = time.Minute
	slowSyncWait    = 20 * time.Millisecond
	minWaitsToJudge = 60
)

// syncWaits is the sum over a disk's waits.
type syncWaits struct {
	count int64
	total time.Duration
}

// judgeSince returns the mean of the waits after an earlier sum, and whether they were many and long.
func (w syncWaits) judgeSince(earlier syncWaits) (mean time.Duration, isSlow bool) {
	count := w.count - earlier.count
	if count < minWaitsToJudge {
		return 0, false
	}
	mean = (w.total - earlier.total) / time.Duration(count)
	return mean, mean >= slowSyncWait
}

// newSyncWaitDuty tells the doctor when the disk is what producers wait for.
func (d *disk) newSyncWaitDuty(now time.Time) duty {
	var last syncWaits
	return duty{every: syncWaitWindow, next: now.Add(syncWaitWindow), do: func(time.Time) {
		var sum syncWaits
		sum.count, sum.total = d.dir.SyncWaits()
		if mean, isSlow := sum.judgeSince(last); isSlow {
			notice.Report(d.o.Logger, notice.SyncsSlow, strconv.Itoa(int(d.o.NodeID)),
				"dir", d.dir.Path, "mean_wait", mean.Round(time.Millisecond))
		}
		last = sum
	}}
}

// VisitSyncWaits reports how often acknowledgements have waited for each online disk, and for how long in all.
func (m *Manager) VisitSyncWaits(visit func(dir string, count int64, total time.Duration)) {
	for _, d := range m.disks.online() {
		count, total := d.dir.SyncWaits()
		visit(d.dir.Path, count, total)
	}
}
