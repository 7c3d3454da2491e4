package storage

import (
	"fmt"
	"time"

	"weir/internal/base/notice"
	"weir/internal/storage/segment"
)

const (
	// recentlyWritten is the age below which the deletion of a record may surprise, whatever retention.ms says.
	recentlyWritten = time.Hour
	// usualDelay is how old a healthy producer's timestamps may be on arrival.
	usualDelay = time.Minute
)

// reportEarlyDeletionLocked says when retention deletes records that were written a short time ago. removed are the plan's segments.
// Segments that cannot be read are deleted without a notice, since the plan has already decided.
func (r *retentionState) reportEarlyDeletionLocked(plan retentionPlan, removed []*segment.Segment) {
	if plan.total() != len(removed) { // the log start has been raised by another cause meanwhile
		return
	}
	// A replica that has just copied old records has new files too, so only what producers wrote here counts.
	if !r.produced || r.producedFrom >= r.view.Load().segments[0].BaseOffset() {
		return
	}
	cfg, nowMs := r.cfg.Load(), r.clock.Now().UnixMilli()
	if plan.overSize > 0 {
		writtenMs, err := removed[plan.belowStart+plan.overSize-1].LastModifiedMs()
		if age := nowMs - writtenMs; err == nil && age < recentlyWritten.Milliseconds() && (cfg.RetentionMs < 0 || age < cfg.RetentionMs) {
			notice.Report(r.logger, notice.RetentionBytesDeleted, r.topic, "partition", r.partition, "written", time.UnixMilli(writtenMs),
				"setting", fmt.Sprintf("retention.bytes=%d", cfg.RetentionBytes))
		}
	}
	if plan.expired == 0 {
		return
	}
	newest := removed[len(removed)-1]
	stampMs, err := newest.RetentionTimestamp()
	if err != nil || stampMs < 0 {
		return
	}
	// Only records that were too old when they arrived count.
	writtenMs, err := newest.LastModifiedMs()
	if err == nil && writtenMs-stampMs > max(cfg.RetentionMs, usualDelay.Milliseconds()) &&
		nowMs-writtenMs < max(cfg.RetentionMs, recentlyWritten.Milliseconds()) {
		notice.Report(r.logger, notice.OldTimestampsDeleted, r.topic, "partition", r.partition,
			"timestamp", time.UnixMilli(stampMs).UTC(), "timestamp_ms", stampMs, "written", time.UnixMilli(writtenMs),
			"setting", fmt.Sprintf("retention.ms=%d", cfg.RetentionMs),
			"hint", notice.LogOnly("producers must stamp records in milliseconds; message.timestamp.type=LogAppendTime keeps such records, "+
				"and message.timestamp.before.max.ms refuses them"))
	}
}
