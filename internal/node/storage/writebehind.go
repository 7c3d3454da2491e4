package storage

import (
	"cmp"
	"context"
	"path/filepath"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/node/storage/segment"
)

const (
	defaultChunkBytes = 4 << 20
	// producersPerChunk makes the points of a log with many producers rarer, because each point stores all of them.
	producersPerChunk = 2048

	// The pause after the fsyncs of a segment leaves the disk to the metadata log and to other flushes.
	minSyncPause = 5 * time.Millisecond
	maxSyncPause = time.Second
)

// WriteBehindOptions configures a WriteBehind.
type WriteBehindOptions struct {
	Clock      clock.Clock
	ChunkBytes int64         // 0: 4 MiB
	Delay      time.Duration // between a full chunk and the resume point that covers it
	// Report gets all errors but shortages, after which the work is repeated. No lock is held.
	Report func(*Log, error)
}

// WriteBehind brings the active segments of one disk's logs to that disk, so that neither the kernel nor a recovery
// meets a large backlog. A log causes work only when its segment fills another chunk.
type WriteBehind struct {
	o      WriteBehindOptions
	writes logQueue
	syncs  logQueue
}

// NewWriteBehind returns a WriteBehind. Its owner runs RunWrites and RunSyncs, each in a goroutine.
func NewWriteBehind(o WriteBehindOptions) *WriteBehind {
	o.ChunkBytes = cmp.Or(o.ChunkBytes, defaultChunkBytes)
	return &WriteBehind{o: o, writes: newLogQueue(o.Clock, 0), syncs: newLogQueue(o.Clock, o.Delay)}
}

// Watch adds a log. It takes no lock of the log.
func (w *WriteBehind) Watch(l *Log) {
	l.behind.Store(w)
	if l.AwaitsRewrite() {
		w.writes.add(l)
	}
	if w.countNewChunks(l) > 0 {
		w.syncs.add(l)
	}
}

// notePublished is called for each new view, with the append lock held.
func (w *WriteBehind) notePublished(l *Log, before, after *view) {
	chunks := after.activeEnd / w.o.ChunkBytes
	if chunks > 0 && (chunks != before.activeEnd/w.o.ChunkBytes || after.truncations != before.truncations) {
		w.writes.add(l)
		w.syncs.add(l)
	}
}

// countNewChunks returns how many chunks of the active segment were filled after the resume point.
func (w *WriteBehind) countNewChunks(l *Log) int64 {
	v := l.view.Load()
	chunks := v.activeEnd / w.o.ChunkBytes
	if mark := l.flusher.resumeMark.Load(); mark != nil && mark.Base == v.active().BaseOffset() {
		chunks -= mark.Pos / w.o.ChunkBytes
	}
	return chunks
}

func (w *WriteBehind) needsPoint(l *Log) bool {
	return l.isInUse() && w.countNewChunks(l) > int64(l.producers.Count()/producersPerChunk)
}

// isInUse reports false once the log is closed, deleted or set aside.
func (l *Log) isInUse() bool {
	_, _, kind, err := ParseDirName(filepath.Base(l.Dir()))
	return err == nil && kind == Current && l.view.Load().gone == nil
}

// RunWrites makes the kernel write each full chunk, until ctx ends. It leaves out the last, partial chunk, because an
// append to a page that is being written may have to wait. It first rewrites what a log's recovery has marked.
func (w *WriteBehind) RunWrites(ctx context.Context) {
	for {
		next, ok := w.writes.take(ctx)
		if !ok {
			return
		}
		l, s := next.log, next.active
		w.report(l, l.rewriteUnsynced())
		repairs, size := l.health.Repairs(), s.Size()
		if size < w.o.ChunkBytes {
			continue
		}
		err := s.StartWriteback(size - size%w.o.ChunkBytes)
		w.report(l, l.backgroundError(s, repairs, err))
	}
}

// RunSyncs raises resume points, for one log at a time, until ctx ends.
func (w *WriteBehind) RunSyncs(ctx context.Context) {
	for {
		next, ok := w.syncs.take(ctx)
		if !ok {
			return
		}
		l := next.log
		// After a roll the recovery point rises instead, and the new segment waits for its own turn.
		if l.view.Load().active() == next.active && w.needsPoint(l) {
			w.report(l, w.raisePoint(ctx, l))
		}
		if w.needsPoint(l) {
			w.syncs.add(l)
		}
	}
}

func (w *WriteBehind) raisePoint(ctx context.Context, l *Log) error {
	began := w.o.Clock.Now()
	p, err := l.syncActive()
	if p == nil {
		return err
	}
	took := w.o.Clock.Now().Sub(began)
	clock.Sleep(ctx, w.o.Clock, min(max(took/2, minSyncPause), maxSyncPause))
	return l.storePoint(p)
}

func (w *WriteBehind) report(l *Log, err error) {
	switch {
	case Transient(err): // no client is affected yet
		l.logger.Debug("postponing the background flush", "partition", l.name, "err", err)
	case err != nil:
		w.o.Report(l, err)
	}
}

// logQueue gives logs to one goroutine after a delay. It holds each at most once. Its lock comes after all others.
type logQueue struct {
	clock clock.Clock
	delay time.Duration
	added chan struct{}

	mu      sync.Mutex
	entries []queuedLog // the first is due first
	queued  map[*Log]bool
}

type queuedLog struct {
	log    *Log
	active *segment.Segment // when it was added
	due    time.Time
}

func newLogQueue(c clock.Clock, delay time.Duration) logQueue {
	return logQueue{clock: c, delay: delay, added: make(chan struct{}, 1), queued: map[*Log]bool{}}
}

func (q *logQueue) add(l *Log) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.queued[l] {
		return
	}
	q.queued[l] = true
	q.entries = append(q.entries, queuedLog{log: l, active: l.view.Load().active(), due: q.clock.Now().Add(q.delay)})
	wake.Signal(q.added)
}

// take waits until the first log is due. It reports false when ctx ends.
func (q *logQueue) take(ctx context.Context) (queuedLog, bool) {
	for ctx.Err() == nil {
		first, ok := q.peek()
		if !ok {
			clock.Wait(ctx, q.clock, q.added)
			continue
		}
		wait := first.due.Sub(q.clock.Now())
		if wait <= 0 {
			return q.removeFirst(), true
		}
		clock.Sleep(ctx, q.clock, wait)
	}
	return queuedLog{}, false
}

func (q *logQueue) peek() (queuedLog, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.entries) == 0 {
		return queuedLog{}, false
	}
	return q.entries[0], true
}

func (q *logQueue) removeFirst() queuedLog {
	q.mu.Lock()
	defer q.mu.Unlock()
	first := q.entries[0]
	delete(q.queued, first.log)
	q.entries[0] = queuedLog{}
	q.entries = q.entries[1:]
	return first
}
