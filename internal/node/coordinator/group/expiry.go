package group

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/node/storage/checkpoint"
)

const (
	// expiryWarning is how long before their end a group's offsets are reported, unless that is more than half of the retention.
	expiryWarning = 24 * time.Hour
	// namedOffsets bounds the offsets and topics in one notice.
	namedOffsets = 50
)

// offsetOwner is what the expiry of offsets needs to know of a group of any type.
type offsetOwner struct {
	id         string
	empty      bool
	sinceMs    int64 // from when the age counts; negative: from each commit
	subscribed func(topic string) bool
}

// expireOffsetsOf writes tombstones for a group's old offsets of topics that it does not read, and reports whether any are left.
func (c *Core) expireOffsetsOf(s Step, g offsetOwner, r *Result) (left bool) {
	left = len(s.State.unstableIn(g.id)) > 0
	now, retention := s.Wall.DeletionMs(s.Now), c.config.Retention.Milliseconds()
	unused := s.State.FindUnused(s.Image, g.id)
	var expired offsetList
	var nextMs int64 = math.MaxInt64
	for tp, o := range s.State.Offsets(g.id) {
		base := o.CommitMs
		if g.sinceMs >= 0 {
			base = g.sinceMs
		}
		if s.awaitsRelease(OffsetKey{g.id, tp}, o) {
			left = true
			continue
		}
		base = max(base, earliestRetentionStartMs(s.Image, tp.Topic, o.CommitMs))
		remaining := retention - (now - base)
		if now < base { // the difference must not overflow
			remaining = retention
		}
		if o.ExpireMs >= 0 {
			remaining = o.ExpireMs - now
		}
		if remaining > 0 || g.subscribed(tp.Topic) || s.State.Unstable(g.id, tp) {
			left, nextMs = true, min(nextMs, remaining)
			continue
		}
		r.tombstone(g.id, tp)
		c.stats.Expirations++
		if !unused[tp.Topic] {
			expired.add(tp, o.Offset)
		}
	}
	if expired.count > 0 {
		r.expired = append(r.expired, c.expiredNotice(g.id, expired))
	}
	if g.empty && nextMs <= min(expiryWarning.Milliseconds(), retention/2) {
		r.Notices = append(r.Notices, notice.New(notice.GroupOffsetsExpiring, g.id,
			"expires_at_ms", now+nextMs, "setting", c.retentionSetting()))
	} else {
		r.NotExpiring = append(r.NotExpiring, g.id)
	}
	return left
}

func (c *Core) expiredNotice(group string, expired offsetList) notice.Event {
	return notice.New(notice.GroupOffsetsExpired, group, "partitions", expired.count, "topics", strings.Join(expired.topics, ","),
		"offsets", notice.LogOnly(strings.Join(expired.offsets, " ")), "setting", c.retentionSetting())
}

// retentionSetting names what makes offsets expire.
func (c *Core) retentionSetting() string {
	if c.config.KeepsOffsets {
		return "the retention time in the client's commit"
	}
	return fmt.Sprintf("offsets.retention.minutes=%d", c.config.Retention/time.Minute)
}

// offsetList describes deleted offsets, so that an operator can commit them again.
type offsetList struct {
	count           int
	topics, offsets []string
}

func (l *offsetList) add(tp checkpoint.TopicPartition, offset int64) {
	if l.count++; l.count <= namedOffsets {
		l.offsets = append(l.offsets, fmt.Sprintf("%s-%d:%d", tp.Topic, tp.Partition, offset))
	}
	if len(l.topics) < namedOffsets && !slices.Contains(l.topics, tp.Topic) {
		l.topics = append(l.topics, tp.Topic)
	}
}
