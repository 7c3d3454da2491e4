package storage

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/invariant"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/space"
	"weir/internal/common/config"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// Log is one replica's log. It owns the offsets and the list of segments, and orders the changes that span several of its
// parts. All exported methods of a Log and of its parts are safe for concurrent use.
type Log struct {
	shared

	// Each part uses only those before it.
	health    Health
	epochs    leaderEpochs
	identity  identity
	flusher   flusher
	local     Local
	producers Producers
	deleter   deleter
	auditor   auditor
	prefix    RemotePrefix

	boundaries boundaryFiles

	journal  journalState
	start    startState
	watchers watchers
	critical atomic.Int32 // changes in progress that wait for file descriptors

	behind atomic.Pointer[WriteBehind] // may be nil

	skippedBytes  int64       // fixed after Open
	awaitsRewrite atomic.Bool // by WriteBehind; see unsynced.go

	// Written under flushMu; see truncate.go.
	truncationUnsynced atomic.Bool
	checkpointsHigh    bool // that truncation has lowered the log start or the recovery point
	lowered            func(recoveryPoint int64) error

	// Guarded by mu.
	draft     view                      // equals the published view whenever mu is free
	onPublish func(before, after *view) // may be nil
	retention retentionState
	replica   Replica
	aborts    uint64 // truncations and calls of AbortCompaction so far, see Compaction
}

// shared is what all parts of a log may use: its surroundings, its two locks, and the values that only the Log replaces.
type shared struct {
	fs        vfs.FS
	dir       *segment.Dir // renamed under both locks
	topic     string
	partition int32
	name      string // topic-partition
	clock     clock.Clock
	logger    *slog.Logger
	files     *FileLimiter
	gate      *space.Gate // may be nil
	changed   func()      // queues the log for its chores

	flushMu sync.Mutex // held during fsyncs, and by what must not race with them; taken before mu
	mu      sync.Mutex // the append lock
	view    atomic.Pointer[view]
	cfg     atomic.Pointer[config.Topic]
}

// newLog connects the parts of a log that has no segments yet.
func newLog(o *Options) *Log {
	l := &Log{start: startState{save: o.SaveLogStart}, lowered: o.Lowered, replica: unreplicated{}}
	l.shared = shared{
		fs: vfs.Retrying(o.FS, l.awaitDescriptor), dir: segment.NewDir(o.Dir), topic: o.Topic, partition: o.Partition,
		name: DirName(o.Topic, o.Partition), clock: o.Clock, logger: o.Logger, files: o.Files, gate: o.Gate, changed: l.noteChange,
	}
	s := &l.shared
	l.health.shared, l.epochs.shared, l.identity.shared, l.retention.shared = s, s, s, s
	l.flusher = flusher{shared: s, epochs: &l.epochs, identity: &l.identity, noteSynced: l.noteSynced}
	l.journal.Journal = o.Journal
	l.journal.needsOwnSync.Store(!o.Evidence.HadCleanShutdown && o.Evidence.SyncedEnd == 0)
	l.local = Local{shared: s, health: &l.health, epochs: &l.epochs, buffers: o.Buffers, batches: o.Batches, rand: o.Rand}
	l.producers = Producers{
		shared: s, health: &l.health, flusher: &l.flusher, local: &l.local, start: &l.start, state: producer.New(o.Producer),
		pool: o.Producer.Pool, deletionTime: o.DeletionTime, onBaseLost: l.prefix.unsettleLocked,
	}
	l.deleter = deleter{shared: s, flusher: &l.flusher, producers: &l.producers, deleting: o.Deleting}
	l.auditor = auditor{start: &l.start, cleaned: o.Evidence.Cleaned}
	l.prefix = RemotePrefix{
		shared: s, health: &l.health, epochs: &l.epochs, identity: &l.identity, flusher: &l.flusher, local: &l.local,
		producers: &l.producers, auditor: &l.auditor,
	}
	l.boundaries = boundaryFiles{shared: s, flusher: &l.flusher, byBase: map[int64][]boundary{}}
	l.cfg.Store(o.Config)
	l.flusher.lastFlushMs.Store(clock.Millis(l.clock.Now()))
	l.deleter.dueMs.Store(never)
	return l
}

// Local returns the segments on this node's disk.
func (l *Log) Local() *Local { return &l.local }

// Producers returns the state of the idempotent and transactional producers.
func (l *Log) Producers() *Producers { return &l.producers }

// Prefix returns the part of the log that is only in remote storage. It is empty unless the topic is tiered.
func (l *Log) Prefix() *RemotePrefix { return &l.prefix }

// Health returns what is known of damage in the segments.
func (l *Log) Health() *Health { return &l.health }

// view is one immutable picture of the log.
//
// Invariant: logStart <= localStart <= hw <= logEnd; segments are in offset order, and there is at least one.
type view struct {
	segments  []*segment.Segment // the last one is active
	logStart  int64
	hw        int64
	logEnd    int64
	unstable  int64 // first offset of the oldest undecided transaction, -1 when none
	activeEnd int64 // bytes of the active segment below logEnd
	gone      error // ErrClosed, or why the log cannot be used any more

	truncations uint64 // since Open; work that released the lock compares it
	written     int64  // bytes that were appended since Open
}

func (v *view) active() *segment.Segment { return v.segments[len(v.segments)-1] }

// end is the number of bytes of segment i that belong to the view.
func (v *view) end(i int) int64 {
	if i == len(v.segments)-1 {
		return v.activeEnd
	}
	return v.segments[i].Size()
}

// floor is the index of the segment that may hold offset: the last one that
// starts at or below it, or the first.
func (v *view) floor(offset int64) int {
	lo, hi := 0, len(v.segments)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if v.segments[mid].BaseOffset() <= offset {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return max(lo-1, 0)
}

func (v *view) localStart() int64 { return max(v.logStart, v.segments[0].BaseOffset()) }

func (v *view) lastStable() int64 {
	if v.unstable >= 0 && v.unstable < v.hw {
		return v.unstable
	}
	return v.hw
}

func (v *view) size() int64 {
	var n int64
	for i := range v.segments {
		n += v.end(i)
	}
	return n
}

// publishLocked makes the draft what readers see.
func (l *Log) publishLocked() {
	l.draft.unstable = l.producers.advanceLocked(&l.draft)
	v := l.draft
	l.assertOrder(&v)
	before := l.view.Swap(&v)
	if before != nil && v.logEnd < before.logEnd {
		l.flusher.assertPointWithin(v.logEnd)
	}
	if l.onPublish != nil {
		l.onPublish(before, &v)
	}
	if w := l.behind.Load(); w != nil {
		w.notePublished(l, before, &v)
	}
	l.noteChange()
}

// assertOrder checks the offsets of a view that is about to be published. If the durable end lay beyond the log end,
// the next records would be acknowledged without a sync.
func (l *Log) assertOrder(v *view) {
	durable := l.flusher.durableEnd()
	if v.logStart <= v.hw && v.hw <= v.logEnd && durable <= v.logEnd && len(v.segments) > 0 {
		return // before the call, whose arguments would be allocated for every append
	}
	invariant.Check(false, "%s: log start %d, high watermark %d, durable end %d, log end %d, %d segments",
		l.name, v.logStart, v.hw, durable, v.logEnd, len(v.segments))
}

// Name is TOPIC-PARTITION.
func (l *Log) Name() string { return l.name }

// Topic is the topic's name.
func (l *Log) Topic() string { return l.topic }

// Partition is the partition's number.
func (l *Log) Partition() int32 { return l.partition }

// Dir is the present directory.
func (l *Log) Dir() string { return l.dir.Path() }

// Offsets returns offsets that belong together. Takes no lock, as do the
// single ones below.
func (l *Log) Offsets() Offsets { return l.view.Load().offsets() }

func (v *view) offsets() Offsets {
	return Offsets{LogStart: v.logStart, HighWatermark: v.hw, LastStable: v.lastStable(), LogEnd: v.logEnd, FirstUnstable: v.unstable}
}

// LogStart is the first offset that may be read.
func (l *Log) LogStart() int64 { return l.view.Load().logStart }

// LocalStart is the first offset that can be read locally.
func (l *Log) LocalStart() int64 { return l.view.Load().localStart() }

// LogEnd is the offset that the next record gets.
func (l *Log) LogEnd() int64 { return l.view.Load().logEnd }

// HighWatermark is the offset below which every in-sync replica has the log.
func (l *Log) HighWatermark() int64 { return l.view.Load().hw }

// FirstUnstable is the first offset of the oldest undecided transaction, -1 when none.
func (l *Log) FirstUnstable() int64 { return l.view.Load().unstable }

// RecoveryPoint is the offset below which everything is fsynced.
func (l *Log) RecoveryPoint() int64 { return l.flusher.recovery.Load() }

// Size is the number of bytes of all segments.
func (l *Log) Size() int64 { return l.view.Load().size() }

// Measure returns the size, and the bytes that were appended since the log was opened.
func (l *Log) Measure() (size, written int64) {
	v := l.view.Load()
	return v.size(), v.written
}

// Config is the topic's configuration; read-only.
func (l *Log) Config() *config.Topic { return l.cfg.Load() }

// SetConfig takes a new configuration; it holds from the next append, roll or
// retention run on.
func (l *Log) SetConfig(c *config.Topic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cfg.Swap(c).Compacts() && !c.Compacts() {
		l.aborts++
	}
	for _, s := range l.draft.segments {
		s.SetConfig(c.IndexIntervalBytes, c.SegmentIndexBytes)
	}
	if l.prefix.mode() != undecided {
		l.decideStartLocked()
	}
	l.noteChange()
}

// SetHighWatermark moves the high watermark, clamped to [local start, log end],
// and returns what it became. It may fall: a new leader or a follower after
// truncation knows less.
func (l *Log) SetHighWatermark(hw int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.draft
	hw = min(max(hw, v.localStart()), v.logEnd)
	if v.gone == nil && hw != v.hw {
		v.hw = hw
		l.publishLocked()
	}
	return v.hw
}

func (l *Log) diskLocked(op string, err error) error { return storageError(l.Dir(), op, err) }
