package admin

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/config"
	"weir/internal/ops/cli/amount"
)

// Retention says when a topic's records are deleted by age. A segment takes records for segment.ms, and is deleted when
// its newest one has expired. So its oldest record stays for the sum of both times.
type Retention struct{ RetentionMs, SegmentMs int64 }

// RetentionKeys returns the keys that ReadRetention needs.
func RetentionKeys() []string {
	return []string{"cleanup.policy", "retention.ms", "segment.ms", "max.compaction.lag.ms"}
}

// ReadRetention reads a topic's settings. It reports false if they are unknown, or if nothing is deleted by age.
func ReadRetention(values map[string]string) (Retention, bool) {
	var cleanup Cleanup
	cleanup.Set("cleanup.policy", values["cleanup.policy"])
	cleanup.Set("retention.ms", values["retention.ms"])
	segmentMs, err := strconv.ParseInt(values["segment.ms"], 10, 64)
	if err != nil || !cleanup.Delete || cleanup.RetentionMs < 0 {
		return Retention{}, false
	}
	if lag, err := strconv.ParseInt(values["max.compaction.lag.ms"], 10, 64); err == nil && cleanup.Compact {
		segmentMs = min(segmentMs, lag)
	}
	return Retention{cleanup.RetentionMs, segmentMs}, true
}

// AdvisedSegmentMs is a quarter of the retention. It is more for a very short one, which would make too many files.
func (r Retention) AdvisedSegmentMs() int64 {
	return max(r.RetentionMs/4, min(r.RetentionMs, time.Minute.Milliseconds()), time.Second.Milliseconds())
}

// IsLoose reports whether the advised segment.ms would delete records sooner.
func (r Retention) IsLoose() bool { return r.SegmentMs > r.AdvisedSegmentMs() }

// IsMisleading reports whether records can stay for more than twice the retention, which the defaults do not allow.
func (r Retention) IsMisleading() bool { return r.IsLoose() && r.SegmentMs > r.RetentionMs }

// Explain says how long records can stay, and how to shorten that.
func (r Retention) Explain() string {
	delay := "up to " + formatMs(r.SegmentMs) + " (segment.ms)"
	if r.SegmentMs == math.MaxInt64 {
		delay = "for any time"
	}
	return fmt.Sprintf("Only whole segments are deleted, so records can stay %s beyond the retention of %s. "+
		"Set segment.ms=%s to shorten that.", delay, formatMs(r.RetentionMs), formatMs(r.AdvisedSegmentMs()))
}

// ExplainTinyLimits says which of a topic's limits keep next to nothing.
func ExplainTinyLimits(values map[string]string) (texts []string) {
	if cleanup, isKnown := values["cleanup.policy"]; isKnown && !strings.Contains(cleanup, "delete") {
		return nil
	}
	for _, key := range []string{"retention.ms", "retention.bytes"} {
		if text := config.ExplainTinyLimit(key, values[key]); text != "" {
			texts = append(texts, text)
		}
	}
	return texts
}

func formatMs(ms int64) string {
	number := strconv.FormatInt(ms, 10)
	return cmp.Or(amount.Meaning("segment.ms", number), number+"ms")
}
