package track

import (
	"fmt"
	"time"

	"weir/internal/node/metadata/mirror"
)

// checkEmptyLog returns why a log whose records are all deleted cannot continue after the source's entry at its
// last offset, which is not the anchor. The cause is empty if it can.
//
// Without topic ids it may be of another topic, so the partition stops, unless retention would delete the entry here too:
// then both have the same records, whichever topic it is.
func (p *Partition) checkEmptyLog(now time.Time, log Log, r Response, got entries) mirror.Problem {
	theirs, ours := got.first, p.anchor
	// Compaction keeps a batch's last offset and epoch, and cannot raise its timestamp.
	if p.anchorAt == log.End && got.base() < log.End && (theirs.last != ours.last || theirs.epoch != ours.epoch || theirs.stampMs > ours.stampMs) {
		return differsAt(log.End - 1)
	}
	if r.Fenced && p.settings.HasTopicID || log.RetentionMs >= 0 && theirs.stampMs > 0 && now.UnixMilli()-theirs.stampMs > log.RetentionMs {
		return mirror.Problem{}
	}
	return mirror.Problem{Cause: mirror.Recreated, Message: fmt.Sprintf(
		"the source has records below offset %d, where the mirror has none left to compare: the topic may have been created again", log.End)}
}
