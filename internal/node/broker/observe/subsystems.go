package observe

import (
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metrics"
	"weir/internal/node/replication/handover"
)

func (node *Node) observeBalancer(r *metrics.Registry) {
	r.Gauge("weir_balancer_remaining_moves", "Partitions that automatic balancing is moving or has yet to move.",
		func() float64 { return float64(node.Quorum.BalancerStatus().Remaining) })
	r.Gauge("weir_balancer_stuck_partitions", "Partitions that automatic balancing cannot move off a dead broker.",
		func() float64 { return float64(node.Quorum.BalancerStatus().Stuck) })
}

func (node *Node) observeQuorum(r *metrics.Registry) {
	r.Gauge("weir_quorum_has_leader", "1 while this node leads the metadata quorum or fetches from its leader, else 0.", func() float64 {
		if node.Transport.HasLeader() {
			return 1
		}
		return 0
	})
}

func (node *Node) observeClock(r *metrics.Registry) {
	r.Gauge("weir_clock_deletion_suspended",
		"1 while deletion by time is held back because the clock has jumped or differs from a controller's, else 0.",
		func() float64 {
			if node.ClockGuard.Verdict().State.Suspended() {
				return 1
			}
			return 0
		})
	r.Gauge("weir_clock_deletion_lag_seconds", "How far the time that decides deletions is behind the wall clock.", func() float64 {
		v := node.ClockGuard.Verdict()
		return float64(v.WallMs-v.DeletionMs) / 1000
	})
}

// cleanerMetrics are named as Kafka's LogCleaner and LogCleanerManager.
func (node *Node) cleanerMetrics(r *metrics.Registry) {
	const manager, runs = "kafka_log_logcleanermanager_", "kafka_log_logcleaner_"
	s := &node.Cleaner.Stats
	r.Gauge(manager+"max_dirty_percent", "The largest dirty share of a compacted log.", func() float64 { return 100 * s.MaxDirtyRatio() })
	r.Gauge(manager+"uncleanable_partitions_count", "Logs that the cleaner skips after an error.", func() float64 { return float64(s.UncleanablePartitions.Load()) })
	r.Gauge(manager+"uncleanable_bytes", "Uncompacted bytes of the logs that the cleaner skips after an error.", func() float64 { return float64(s.UncleanableBytes.Load()) })
	r.Gauge(manager+"time_since_last_run_ms", "Time since the cleaner last checked for work.", func() float64 {
		return float64(clock.Millis(node.Clock.Now()) - s.LastLookMs.Load())
	})
	r.Gauge(runs+"max_compaction_delay_secs", "By how much max.compaction.lag.ms is exceeded.", func() float64 {
		return float64(s.MaxDelayMs.Load()) / 1000
	})
	r.Gauge(runs+"max_clean_time_secs", "How long the last run took.", func() float64 { return s.LastRun().Round(time.Millisecond).Seconds() })
	r.Gauge(runs+"max_buffer_utilization_percent", "Share of the key table that the last run used.", func() float64 { return 100 * s.BufferUtilization() })
	r.Gauge(runs+"cleaner_recopy_percent", "Bytes written per bytes read in the last run.", func() float64 { return 100 * s.RecopyRatio() })
	r.Counter("weir_log_cleaner_runs_total", "Logs compacted.", func() float64 { return float64(s.Runs.Load()) })
	r.Counter("weir_log_cleaner_failures_total", "Compactions that ended in an error.", func() float64 { return float64(s.Failures.Load()) })
	r.Counter("weir_log_cleaner_aborts_total", "Compactions discarded because the log changed.", func() float64 {
		return float64(s.Aborts.Load())
	})
	r.Counter("weir_log_cleaner_read_bytes_total", "Bytes read, including those read to build key tables.", func() float64 {
		return float64(s.BytesRead.Load() + s.IndexBytesRead.Load())
	})
	r.Counter("weir_log_cleaner_written_bytes_total", "Bytes of compacted segments.", func() float64 { return float64(s.BytesWritten.Load()) })
}

func (node *Node) handoverMetrics() metrics.Handover {
	health, state := node.Watchdog.Health(), node.Watchdog.State()
	out := metrics.Handover{
		Disks:         map[string]metrics.DiskFaults{},
		SilentBrokers: len(health.Silent),
		Active:        state.HandedOver(),
		Count:         state.Handovers,
	}
	for _, d := range health.Dirs {
		out.Disks[d.Path] = metrics.DiskFaults{
			Slow: d.Fault == handover.Slow,
			Hung: d.Fault == handover.Hung,
			Full: d.Fault == handover.Full,
		}
	}
	return out
}

func (node *Node) isDrained() bool { return node.Quorum.Images().Image().IsDrained(node.ID) }
