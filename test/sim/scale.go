package sim

import (
	"context"
	"time"

	"weir/internal/addon/mirror/copier"
	"weir/internal/addon/mirror/link"
	"weir/internal/addon/tier/logview"
	"weir/internal/addon/tier/manager"
	"weir/internal/addon/tier/reader"
	"weir/internal/common/base/clock"
	"weir/internal/node/broker"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/detector"
	"weir/internal/node/metadata/lifecycle"
	"weir/internal/node/metadata/liveness"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/replication"
	"weir/internal/node/replication/watchdog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/cleaner"
	"weir/internal/node/storage/dirs"
)

// speedup divides the pauses of repair and scrub.
const speedup = 20

// scaleDown fits the sizes and times that no key can set into a run of a few seconds and kilobytes.
func (n *node) scaleDown(options any) {
	const ms = time.Millisecond
	w, s := n.w, &n.w.set
	switch o := options.(type) {
	case *broker.Tuning:
		o.ClockCheck, o.ReserveBytes = upkeepMs*ms, 64<<10
		o.RedirectProducers = heartbeatMs * ms
		if s.Storage {
			o.RecoveryDelay = w.between(0, 150)
		}
	case *dirs.Options:
		o.ReserveBytes = logReserveBytes
		o.JournalPace = n.drawJournalPace()
		n.countJournals(o.LogDirs)
		configured := o.Log
		o.Log = func(p checkpoint.TopicPartition) storage.Options {
			log := configured(p)
			log.Buffers = w.buffers // new ones for each start would outweigh the logs
			return log
		}
	case *metalog.Options:
		o.Limits.CleanIntervalMs = 200
	case *quorum.Options:
		o.AtomicBytes = s.AtomicBytes
	case *controller.Options:
		o.RebalanceIntervalMs, o.RebalanceAfterReturnMs, o.Balancer = 400, 200, s.balancerOptions()
		o.RecoveredAfterMs = w.timeoutMs(recoveredMs, scriptedRecoveredMs)
	case *replication.Options:
		n.scaleReplication(o)
	case *cleaner.Options:
		configured := o.Config
		o.Config = func() cleaner.Config { return w.scaleCleaner(configured()) }
	case *txnruntime.Options:
		o.Timeout += s.stallAllowance()
	case *groupruntime.Options:
		o.Timeout += s.stallAllowance()
		if s.Mirror.Expiry {
			o.Config.Retention, o.Config.CheckEvery = 300*ms, 100*ms
		}
	case *manager.Options:
		o.Archive = w.newArchive(storeLink{n, w.bucket})
		o.CreateTopic = func() {} // the admin creates it, with small segments
		o.RequestTimeout, o.FetchWait, o.StoreTimeout, o.Tick, o.Grace = requestMs*2/3*ms, fetchWaitMs*ms, storeMs*ms, 100*ms, 400*ms
		o.LeaseTerm = leaseTerm
		o.DeleteDelay = func() time.Duration { return min(s.Logs.FileDeleteDelay, time.Second) }
	case *reader.Options:
		o.Archive = w.newArchive(storeLink{n, w.bucket})
		o.CacheBytes, o.PieceBytes, o.ReadAhead = s.Tier.CacheBytes, 400, 4
		o.Timeout, o.Backoff, o.Hold, o.Idle = storeMs*ms, 50*ms, 100*ms, time.Second
	case *copier.Options:
		o.Tuning = copier.Tuning{
			Timeout: requestMs * ms, MaxWait: fetchWaitMs * ms, MinBackoff: 10 * ms, MaxBackoff: 100 * ms, Refresh: 400 * ms, Grace: graceMs * ms,
			MinFetch: s.Mirror.FetchSize, MaxUnreplicated: 1000,
		}
	case *link.Options:
		o.Interval, o.RetryInterval, o.Timeout, o.ReleaseInterval = 150*ms, 20*ms, requestMs*ms, 300*ms
	}
	if s.Detection == detectEagerly {
		detectEarly(options)
	}
}

// detectEarly shortens the timeouts whose keys would turn early detection off, and the detection with them.
func detectEarly(options any) {
	switch o := options.(type) {
	case *metalog.Options:
		o.Timeouts.FetchMs, o.Timeouts.MaxWaitMs = fetchMs, fetchWaitMs
	case *controller.Options:
		o.SessionTimeoutMs = sessionMs
	case *lifecycle.Options:
		o.Interval = heartbeatMs * time.Millisecond
	case *replication.Options:
		o.MaxLag = lagMs * time.Millisecond
	case *liveness.MonitorOptions:
		o.Timing = detector.Timing{IntervalMs: 25, TimeoutMs: 48}
	case *watchdog.Options:
		o.Interval, o.MaxLag = eagerTickMs*time.Millisecond, lagMs*time.Millisecond
	}
}

func (n *node) scaleReplication(o *replication.Options) {
	o.Pace.Tick = upkeepMs * time.Millisecond
	o.Pace.WriteBehindChunk = int64(min(n.w.set.SegmentBytes/4, 600))
	o.Pace.WriteBehindDelay = time.Duration(n.id) * 25 * time.Millisecond // so that replicas have different points
	if !n.w.set.Detection.scripted() {
		o.Pace.TransferSpeedup = 30 // as much as the session is shortened
	}
	if n.w.set.hasSlowDisks() {
		o.Pace.FollowerDelay = n.delayFollower(o.FS)
	}
	if n.w.set.flushes(safeTopic) { // faults and other nodes get their turn between an append and its fsync
		o.Pace.SyncDelay = func() { clock.Sleep(context.Background(), o.Clock, n.w.between(0, oneOf(n.w.random(), 2, 2, 2, 20))) }
	}
	if n.w.set.Storage {
		o.Pace.Speedup, o.Pace.MoveChunk, o.Pace.MovePause = speedup, 150*(1+n.w.set.Window), 20*time.Millisecond // grows with the writes
		o.Fetch.PartitionMax, o.Fetch.PartitionMaxGrows = oneOf[int32](n.w.random(), 400, 1<<20), false
	}
	if remote, ok := o.Remote.(logview.Remote); ok {
		remote.Delay = 800 * time.Millisecond
		o.Remote = remote
		o.Pace.MoveChunk = 900 // a move must be faster than the writes to the metadata topic, which reach 11 KB/s
	}
}

// scaleCleaner sets no keys, because a configured buffer would fix the number of threads.
func (w *World) scaleCleaner(c cleaner.Config) cleaner.Config {
	keys, rate := w.set.Logs.CleanerKeys, w.set.Logs.CleanerRate
	if w.healed { // slow settings cannot keep up with the writers
		keys, rate = 256, 0
	}
	c.DedupeBytes, c.IOBufferBytes, c.MaxBytesPerSecond = int64(24*keys*c.Threads), 1024*c.Threads, float64(rate)
	return c
}

// stallAllowance keeps a request waiting until its stalled coordinator goes on.
func (s *Settings) stallAllowance() time.Duration {
	if s.Depose {
		return maxStall
	}
	return 0
}
