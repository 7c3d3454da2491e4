package observe

import (
	"weir/internal/node/metrics"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/audit"
)

func (node *Node) damageMetrics(r *metrics.Registry) {
	counts := node.Replicas.RepairCounts
	r.Gauge("weir_log_damaged_segments", "Segments with damage that is not repaired yet.", func() float64 { return float64(counts().Damaged) })
	r.Gauge("weir_log_incomplete_replicas", "Replicas that lack their oldest segments until they are repaired.",
		func() float64 { return float64(countIncomplete(node.Replicas.Each)) })
	r.Counter("weir_log_repairs_total", "Damaged places and logs fetched again.", func() float64 { return float64(counts().Repaired) })
	r.Counter("weir_log_index_rebuilds_total", "Bad indexes rebuilt while the node ran.", func() float64 { return float64(counts().Reindexed) })
	r.Counter("weir_log_scrub_bytes_total", "Bytes verified in the background.", func() float64 { return float64(counts().ScrubbedBytes) })
	r.Counter("weir_log_scrub_passes_total", "Completed passes over all logs.", func() float64 { return float64(counts().ScrubPasses) })
}

func countIncomplete(each func(func(*partition.Replica))) (count int) {
	each(func(r *partition.Replica) {
		if r.Log().Audit(r.Status().LeaderEpoch).Findings.Has(audit.MissingPrefix) {
			count++
		}
	})
	return count
}
