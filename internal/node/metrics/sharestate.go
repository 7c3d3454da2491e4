package metrics

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// ShareState holds the figures of a share coordinator.
type ShareState struct {
	Active          int // partitions of __share_group_state that this broker leads and has loaded
	Loading         int
	SharePartitions int
	Writes          int64
	WriteTime       time.Duration
	LogStarts       map[int32]int64 // of the partitions that have been pruned
}

const (
	shareStateServer = "kafka_server_share_coordinator_metrics_"
	shareStateOwn    = "weir_share_coordinator_"
)

// RegisterShareState shows a share coordinator. It is called once; f, at every scrape, must not block.
func (r *Registry) RegisterShareState(topic string, f func() ShareState) {
	r.show([]desc{
		{shareStateServer + "num_partitions", "Partitions of __share_group_state that this broker leads.", []string{"state"}},
		{shareStateServer + "write_total", "Committed writes of share partition state.", noLabels},
		{shareStateServer + "last_pruned_offset", "Offset below which redundant records were deleted.", []string{"topic", "partition"}},
		{shareStateOwn + "write_seconds_total", "Total time from the arrival of writes of share partition state to their commit.", noLabels},
		{shareStateOwn + "share_partitions", "Share partitions whose state this broker stores.", noLabels},
	}, func(e emitter) {
		s := f()
		e.gauge(shareStateServer+"num_partitions", int64(s.Active), "active")
		e.gauge(shareStateServer+"num_partitions", int64(s.Loading), "loading")
		e.counter(shareStateServer+"write_total", s.Writes)
		for id, offset := range s.LogStarts {
			e.gauge(shareStateServer+"last_pruned_offset", offset, topic, strconv.Itoa(int(id)))
		}
		e.ch <- prometheus.MustNewConstMetric(e.descs[shareStateOwn+"write_seconds_total"], prometheus.CounterValue, s.WriteTime.Seconds())
		e.gauge(shareStateOwn+"share_partitions", int64(s.SharePartitions))
	})
}
