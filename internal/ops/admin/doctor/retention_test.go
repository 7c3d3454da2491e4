package doctor

import (
	"strconv"
	"testing"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/ops/admin"
)

func (c *Cluster) keepFor(retention, oldest time.Duration) {
	c.Topics[0].Cleanup = admin.Cleanup{Delete: true, RetentionMs: retention.Milliseconds(), RetentionBytes: -1}
	c.setTopicKey("segment.ms", strconv.Itoa(week))
	c.setBroker(retentionCheckKey, "300000", false)
	c.setLog(Log{Oldest: c.Now.Add(-oldest)})
}

func TestRetentionThatWorksIsNoFinding(t *testing.T) {
	for retention, oldest := range map[time.Duration]time.Duration{
		time.Hour:               90 * time.Minute, // segments fill up in time
		time.Second:             4 * time.Minute,  // the next check is not due
		week * time.Millisecond: 400 * time.Hour,  // the defaults
		-time.Millisecond:       400 * time.Hour,
	} {
		c := healthy()
		c.keepFor(retention, oldest)
		expectNoFinding(t, c)
	}
}

func TestRecordsThatAFormerSettingKeepsAreNotOverdue(t *testing.T) {
	c := healthy()
	c.keepFor(time.Hour, 3*time.Hour)
	c.addNotice(notice.SettingsLost, "t", 1, time.Minute)
	if found := outlastedRetention(c); len(found) > 0 {
		t.Errorf("want no finding, got %+v", found)
	}
}
