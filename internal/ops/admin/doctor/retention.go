package doctor

import (
	"context"
	"fmt"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const retentionCheckKey = "log.retention.check.interval.ms"

// findMisleadingRetention leaves out compacted topics, whose settings are mostly chosen by Kafka Streams.
func (c *Cluster) findMisleadingRetention(t Topic) (admin.Retention, bool) {
	segmentMs, known := c.TopicSettings[t.Name].number("segment.ms")
	r := admin.Retention{RetentionMs: t.Cleanup.RetentionMs, SegmentMs: segmentMs}
	expiresByAge := t.Cleanup.Delete && r.RetentionMs >= 0
	return r, known && expiresByAge && !t.Cleanup.Compact && r.IsMisleading()
}

// listSearchable returns the partitions of a user's topic in which a search by time is quick and can find a record.
func (c *Cluster) listSearchable(t Topic) (ps []client.Partition) {
	if t.Internal || c.isTiered(t.Name) {
		return nil
	}
	for _, p := range t.Partitions {
		if c.served(p) && c.Logs[p.Name()].Bytes > 0 && len(c.DamagedSegments(p.Leader, p)) == 0 {
			ps = append(ps, p.Name())
		}
	}
	return ps
}

func (r *reader) readOldestRecords(ctx context.Context) error {
	var ps []client.Partition
	for _, t := range r.Topics {
		if _, misleading := r.findMisleadingRetention(t); misleading {
			ps = append(ps, r.listSearchable(t)...)
		}
	}
	return r.findOldest(ctx, ps)
}

// outlastedRetention reports the topics whose segments hold a record of more than twice the retention.
func outlastedRetention(c *Cluster) (out []Finding) {
	for _, t := range c.Topics {
		r, misleading := c.findMisleadingRetention(t)
		_, blocked := c.Notices[notice.RetentionBlocked][t.Name]
		_, isHeld := c.Notices[notice.SettingsLost][t.Name]
		if !misleading || blocked || isHeld {
			continue
		}
		for _, p := range t.Partitions {
			oldest := c.Logs[p.Name()].Oldest
			checkMs, _ := c.Settings[p.Leader].number(retentionCheckKey) // 0 if it is unknown
			ageAtLastCheckMs := c.Now.Sub(oldest).Milliseconds() - checkMs
			if !oldest.IsZero() && ageAtLastCheckMs/2 > r.RetentionMs {
				out = append(out, c.describeOutlasted(p, oldest, r))
				break
			}
		}
	}
	return out
}

func (c *Cluster) describeOutlasted(p Partition, oldest time.Time, r admin.Retention) Finding {
	return Finding{
		Severity: Advice, Title: p.Topic + " keeps records much longer than its retention.ms",
		Why: fmt.Sprintf("%s begins with a record from %s, although the retention is %s; "+
			"a segment takes records for %s (segment.ms), and is deleted only when its newest one has expired; "+
			"nothing is wrong if that record was written late, because retention counts from its arrival",
			p, oldest.Format(time.DateTime), span(r.RetentionMs), span(r.SegmentMs)),
		Cures: []Cure{{
			What: "begin new segments sooner; the present ones then go within one retention",
			Cost: "expired records are deleted sooner, also those that no group has read", LosesData: true,
			Command: c.setTopic(p.Topic, fmt.Sprintf("segment.ms=%d", r.AdvisedSegmentMs())),
		}},
	}
}
