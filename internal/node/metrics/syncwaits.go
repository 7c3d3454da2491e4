package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/common/base/escape"
)

const syncWait = "weir_disk_sync_wait_seconds"

// RegisterSyncWaits exports what each reports for the log directories at each scrape. It must not block.
func (r *Registry) RegisterSyncWaits(each func(visit func(dir string, count int64, total time.Duration))) {
	table := []desc{{syncWait, "How long acknowledgements wait for a log directory's disk.", []string{"dir"}}}
	r.show(table, func(e emitter) {
		each(func(dir string, count int64, total time.Duration) {
			label := escape.Name(dir)
			e.ch <- prometheus.MustNewConstSummary(e.descs[syncWait], uint64(count), total.Seconds(), nil, label)
		})
	})
}
