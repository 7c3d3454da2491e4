package observe

import (
	"maps"
	"slices"

	"weir/internal/addon/tier/manager"
	"weir/internal/addon/tier/reader"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metrics"
)

// TieredTopics sums up a broker's tiered storage by topic.
func TieredTopics(img *image.Image, m *manager.Manager, r *reader.Reader) []metrics.TieredTopic {
	byName := map[string]metrics.TieredTopic{}
	for _, u := range m.Usage() {
		t := byName[u.Topic]
		t.StoredBytes, t.StoredSegments = t.StoredBytes+u.Stored.Bytes, t.StoredSegments+u.Stored.Segments
		t.PendingBytes, t.PendingSegments = t.PendingBytes+u.Pending.Bytes, t.PendingSegments+u.Pending.Segments
		t.ExpiredBytes, t.ExpiredSegments = t.ExpiredBytes+u.Expired.Bytes, t.ExpiredSegments+u.Expired.Segments
		t.WaitSeconds = max(t.WaitSeconds, u.WaitMs/1000)
		byName[u.Topic] = t
	}
	for name, a := range m.Activity() {
		t := byName[name]
		t.Copies, t.CopiedBytes, t.CopyErrors, t.Deletes, t.DeleteErrors = a.Copies, a.CopiedBytes, a.CopyErrors, a.Deletes, a.DeleteErrors
		byName[name] = t
	}
	for name, s := range r.Stats(func(topic string) bool { _, ok := img.Topic(topic); return ok }).Topics {
		t := byName[name]
		t.Fetches, t.FetchedBytes, t.FetchErrors = s.Requests, s.Bytes, s.Errors
		byName[name] = t
	}
	var all []metrics.TieredTopic
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		t := byName[name]
		t.Topic = name
		all = append(all, t)
	}
	return all
}

// RemoteReader shows the queue, the cache and the quota of remote reads.
func RemoteReader(r *metrics.Registry, remote *reader.Reader) {
	stats := func() reader.Stats { return remote.Stats(func(string) bool { return true }) }
	r.Gauge("kafka_log_remote_remotestoragethreadpool_remotelogreadertaskqueuesize", "Reads that wait for their turn at the store.",
		func() float64 { return float64(stats().Queued) })
	r.Gauge("weir_remote_cache_bytes", "Memory that the cache of remote reads holds.", func() float64 { return float64(stats().CacheBytes) })
	r.Counter("weir_remote_throttled_reads_total", "Remote reads that the fetch quota has delayed.", func() float64 { return float64(stats().Throttled) })
}
