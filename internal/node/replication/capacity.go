package replication

import (
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/common/base/vfs/space"
	"weir/internal/common/config"
	"weir/internal/node/measure/capacity"
)

// sizeHistory is a disk's history for the forecast.
type sizeHistory struct {
	// These belong to the goroutine of recordSizes and reclaim.
	began, next time.Time
	history     capacity.History

	// latest is made at each reading, because that is too costly for each scrape and request. It may be nil.
	latest atomic.Pointer[capacity.Forecast]
}

// recordSizes adds a reading to the disk's history, if one is due, and renews the forecast.
func (d *disk) recordSizes(now time.Time) {
	s := &d.sizes
	if now.Before(s.next) {
		return
	}
	if s.began.IsZero() {
		s.began = now
	}
	topics, replicas := d.readTopics()
	s.next = now.Add(capacity.ReadingInterval(replicas))

	free, total := d.dir.RecordedSpace()
	used := int64(total) - int64(free)
	if total > 0 {
		used = max(used, 1) // 0 would mean unknown
	}
	s.history.Record(d.o.Clock.Now().Sub(s.began).Milliseconds(), used, topics)
	forecast := s.history.Forecast(int64(total), int64(free)-int64(space.Headroom(total)))
	s.latest.Store(&forecast)
}

// readTopics sums the disk's replicas by topic.
func (d *disk) readTopics() (topics []capacity.Topic, replicas int) {
	img := d.m.image.Load()
	all := d.m.snapshot().byDisk[d]
	for _, r := range all {
		log := r.Log()
		if len(topics) == 0 || topics[len(topics)-1].Name != r.Topic() {
			retention := findRetention(log.Config(), d.o.Intervals.Retention)
			topics = append(topics, capacity.Topic{ID: r.TopicID(), Name: r.Topic(), Retention: retention})
		}
		t := &topics[len(topics)-1]
		size, written := log.Measure()
		t.Size += size
		if p := img.Partition(replicaKey(r)); p != nil && slices.Contains(p.ISR, d.o.NodeID) {
			t.InSync.Count++
			t.InSync.Size += size
			t.InSync.Written += written
		}
	}
	return topics, len(all)
}

// findRetention returns what limits a topic's logs on this broker's disks.
func findRetention(t *config.Topic, checkInterval time.Duration) capacity.Retention {
	r := capacity.Retention{
		Bytes: -1, Ms: -1, SegmentBytes: int64(t.SegmentBytes), SegmentMs: t.SegmentMs,
		CheckMs: checkInterval.Milliseconds(), DeleteDelayMs: t.FileDeleteDelayMs,
	}
	switch {
	case !t.CleanupDelete || t.CleanupSuspended:
	case t.RemoteStorage && !t.RemoteCopyDisabled:
		r.Bytes, r.Ms = t.LocalRetentionBytes, t.LocalRetentionMs
	default: // a mirrored topic follows its source, whose retention it has copied
		r.Bytes, r.Ms = t.RetentionBytes, t.RetentionMs
	}
	return r
}

// ForecastDisks says how full each online directory is, and where it is heading. It waits for neither a disk nor a
// reading. The caller must not change the lists of topics.
func (m *Manager) ForecastDisks() capacity.Report {
	var report capacity.Report
	for _, d := range m.disks.online() {
		report.Dirs = append(report.Dirs, d.forecast())
	}
	return report
}

func (d *disk) forecast() capacity.Dir {
	free, total := d.dir.RecordedSpace()
	dir := capacity.Dir{Path: d.dir.Path, Total: int64(total), Free: int64(free)}
	if latest := d.sizes.latest.Load(); latest != nil {
		dir.Forecast = *latest
	}
	return dir
}
