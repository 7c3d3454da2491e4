package doctor

import (
	"strings"
	"testing"
	"time"

	"weir/internal/addon/lag"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
)

func TestRetentionWarnsUnlessTheGroupCatchesUp(t *testing.T) {
	const offset, end = 1000, 10_000_000
	byTime := admin.Cleanup{Delete: true, RetentionMs: week, RetentionBytes: -1}
	bySize := admin.Cleanup{Delete: true, RetentionMs: -1, RetentionBytes: 1000}
	for name, tc := range map[string]struct {
		cleanup       admin.Cleanup
		read, written int64
		findings      int
	}{
		"stalled":              {byTime, 0, 0, 1},
		"catching up":          {byTime, 500, 100, 0},
		"slower than writes":   {byTime, 500, 600, 1},
		"too slow to finish":   {byTime, 1, 0, 1},
		"losing a full log":    {bySize, 500, 600, 1},
		"gaining on a full":    {bySize, 500, 100, 0},
		"stalled in compacted": {admin.Cleanup{Compact: true, RetentionMs: week, RetentionBytes: 1000}, 0, 0, 0},
	} {
		c := healthy()
		c.Topics[0].Cleanup = tc.cleanup
		c.readOnce(offset).Positions[part(0)] = group.Position{Offset: offset, End: end}
		c.Groups[0].Before = readerOf("classic", nil)
		c.Groups[0].Before.Positions[part(0)] = group.Position{Offset: offset - tc.read, End: end - tc.written}
		log := Log{Bytes: 950, Oldest: c.Now.Add(-160 * time.Hour)}
		if tc.cleanup == byTime {
			log.Expiring = 1_000_000
		}
		c.setLog(log)
		if found := append(expiringUnread(c), crowdedOutUnread(c)...); len(found) != tc.findings {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

func TestRetentionWarningHasItsTime(t *testing.T) {
	c := healthy()
	c.Topics[0].Cleanup = admin.Cleanup{Delete: true, RetentionMs: week, RetentionBytes: -1}
	c.setLog(Log{Expiring: 20, Oldest: c.Now.Add(-165 * time.Hour)})
	first := lag.Record{Offset: 5, TimestampMs: time.Now().Add(-160 * time.Hour).UnixMilli(), Found: true}
	retention := lag.Expiry{Known: true, Deletes: true, Ms: week, Bytes: -1}
	c.readOnce(5).Times = map[client.Partition]lag.Times{
		part(0): lag.Measure(lag.Backlog{First: first, End: 100}, retention, first.TimestampMs+160*3_600_000),
	}
	const want = "its first unread record is 160h0m0s old, and may be deleted in 8h0m0s"
	if found := expiringUnread(c); len(found) != 1 || !strings.HasSuffix(found[0].Why, want) {
		t.Errorf("%+v", found)
	}
}
