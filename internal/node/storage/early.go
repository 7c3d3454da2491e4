package storage

import (
	"fmt"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/node/storage/segment"
)

// recentlyWritten is the age below which the deletion of a record may surprise, whatever retention.ms says.
const recentlyWritten = time.Hour

// reportEarlyDeletionLocked says when retention.bytes deletes records that were written a short time ago. removed are
// the plan's segments. Segments that cannot be read are deleted without a notice, since the plan has already decided.
func (r *retentionState) reportEarlyDeletionLocked(plan retentionPlan, removed []*segment.Segment) {
	if plan.overSize == 0 || plan.total() != len(removed) { // or another cause has raised the log start meanwhile
		return
	}
	// A copy from an Apache Kafka leader has new files too, so only what producers wrote here counts.
	if !r.produced || r.producedFrom >= r.view.Load().segments[0].BaseOffset() {
		return
	}
	cfg := r.cfg.Load()
	writtenMs, err := removed[plan.belowStart+plan.overSize-1].LastModifiedMs()
	age := r.clock.Now().UnixMilli() - writtenMs
	if err == nil && age < recentlyWritten.Milliseconds() && (cfg.RetentionMs < 0 || age < cfg.RetentionMs) {
		notice.Report(r.logger, notice.RetentionBytesDeleted, r.topic, "partition", r.partition,
			"written", time.UnixMilli(writtenMs), "setting", fmt.Sprintf("retention.bytes=%d", cfg.RetentionBytes))
	}
}
