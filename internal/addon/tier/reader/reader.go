// Package reader reads a replica's log across both tiers: batches, aborted transactions and offsets by time.
//
//	reader.go  options and statistics
//	read.go    reads of batches, which never wait for the store
//	txns.go    which transactions of a read were aborted
//	lookup.go  lookups by time, which wait
//	bounds.go  where the tiers begin and end, and what a follower needs to start after a remote segment
//	locate.go  from an offset to a piece of a segment; read-ahead
//	load.go    the calls of the store, and their failures
//	cache.go   the queue of loads, and the memory; buffers.go reuses that of pieces
//	piece.go   verifies batches; indexes.go parses indexes; chunks.go shares a chunk between two pieces
//
// A segment is loaded in pieces of whole batches, each verified once. The offset index says where pieces begin, so that several
// can be loaded at a time. It is only a hint: where the batches do not confirm it, reading continues from the piece before.
//
// A read that lacks something queues its load and returns ErrPending. The end of the load wakes the replica's watchers, as an
// append does. What was loaded is kept for a while even when memory is short, so every load advances a reader.
package reader

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/quota"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
)

var errRetrying = fmt.Errorf("%w again", wholelog.ErrPending)

// Options configure a Reader. Start from DefaultOptions.
type Options struct {
	Archive *archive.Archive
	// View returns a partition's remote segments, and whether they are known yet.
	View    func(topic uuid.UUID, partition int32) (v *tier.View, loaded bool)
	Config  func() *config.Effective
	Clock   clock.Clock
	Buffers *batch.Pool
	Logger  *slog.Logger
	// Charge is called with each change of the cache's size, and must not wait. It may be nil.
	Charge func(bytes int64)

	CacheBytes int64
	PieceBytes int64
	ReadAhead  int           // the most pieces that are loaded ahead of one reader
	Timeout    time.Duration // of one load
	Backoff    time.Duration // before a failed load is repeated
	Hold       time.Duration // for which a loaded piece is safe from eviction
	Idle       time.Duration // after which an unused piece is released
}

// DefaultOptions returns the sizes and times for a node whose requests have a memory budget of so many bytes.
func DefaultOptions(budget int64) Options {
	cache := min(max(budget/4, 8<<20), 256<<20)
	return Options{
		CacheBytes: cache, PieceBytes: min(cache/16, 4<<20), ReadAhead: 8,
		Timeout: 30 * time.Second, Backoff: time.Second, Hold: 2 * time.Second, Idle: 20 * time.Second,
	}
}

// Reader implements wholelog.Remote for all partitions of a broker.
// It has goroutines only while it loads, and a timer only while it caches.
type Reader struct {
	o    Options
	ctx  context.Context
	stop context.CancelFunc
	pool bufferPool

	mu sync.Mutex // guards all below, and all entries; never held across a call of the store or the log
	cache
	current settings
	rate    *quota.Rate
	stats   Stats
	topics  map[string]TopicStats
}

// New returns a reader. It starts nothing.
func New(o Options) *Reader {
	r := &Reader{o: o, topics: map[string]TopicStats{}}
	r.entries, r.askers = map[key]*entry{}, map[*partition.Replica]*asker{}
	r.ctx, r.stop = context.WithCancel(context.Background())
	r.pool.step = max(o.PieceBytes/classesPerPiece, 1)
	r.rate = newFetchRate(o.Config())
	return r
}

// Stop cancels the loads. It does not wait for them, because a store may hang.
func (r *Reader) Stop() {
	r.stop()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.timer != nil {
		r.timer.Stop()
	}
}

// Stats are a reader's gauges and counters.
type Stats struct {
	Queued     int // RemoteLogReaderTaskQueueSize
	Running    int // with Workers, RemoteLogReaderAvgIdlePercent
	Workers    int
	Loads      int64 // with LoadTime, RemoteLogReaderFetchRateAndTimeMs
	LoadTime   time.Duration
	Throttled  int64 // reads that the fetch quota has put off
	CacheBytes int64
	Topics     map[string]TopicStats
}

// TopicStats count the remote reads of a topic.
type TopicStats struct {
	Requests int64 // RemoteFetchRequestsPerSec
	Bytes    int64 // RemoteFetchBytesPerSec
	Errors   int64 // RemoteFetchErrorsPerSec
}

// Stats returns the current values. It forgets the topics that no longer exist.
func (r *Reader) Stats(exists func(topic string) bool) Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.stats
	s.Queued, s.Running, s.Workers, s.CacheBytes = len(r.queue), r.running, r.settings().workers, r.pieceBytes+r.indexBytes
	s.Topics = make(map[string]TopicStats, len(r.topics))
	for name, t := range r.topics {
		if exists(name) {
			s.Topics[name] = t
		} else {
			delete(r.topics, name)
		}
	}
	return s
}
