package cleaner

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/segment"
)

// Config is the broker's configuration of the cleaner; all of it can change while it runs. A run that has begun goes on
// with what it began with, but for the rate.
type Config struct {
	Threads           int           // log.cleaner.threads
	DedupeBytes       int64         // log.cleaner.dedupe.buffer.size: key tables of all threads
	LoadFactor        float64       // log.cleaner.io.buffer.load.factor: how full a key table gets
	IOBufferBytes     int           // log.cleaner.io.buffer.size, of all threads
	MaxBytesPerSecond float64       // log.cleaner.io.max.bytes.per.second, read and written
	Backoff           time.Duration // log.cleaner.backoff.ms: when nothing needs cleaning
}

// sane are the values that a run can work with.
func (c Config) sane() Config {
	c.Threads = max(c.Threads, 1)
	if !(c.LoadFactor > 0 && c.LoadFactor <= 1) {
		c.LoadFactor = 0.9
	}
	if !(c.MaxBytesPerSecond > 0) {
		c.MaxBytesPerSecond = math.MaxFloat64
	}
	c.IOBufferBytes /= c.Threads * 2 // as Kafka: one half is for reading
	c.Backoff = max(c.Backoff, time.Millisecond)
	return c
}

// tableBytes is the memory of one key table.
func (c Config) tableBytes() int64 { return min(c.DedupeBytes/int64(c.Threads), math.MaxInt32) }

// Checkpoints keeps the cleaner's checkpoints; *dirs.Set does.
type Checkpoints interface {
	Cleaned(p checkpoint.TopicPartition) (offset int64, known bool)
	SetCleaned(p checkpoint.TopicPartition, log *storage.Log, offset int64) error
	SaveRecoveryPoint(p checkpoint.TopicPartition, offset int64) error
}

// Options makes a Cleaner.
type Options struct {
	Clock  clock.Clock
	Logger *slog.Logger
	Config func() Config
	// Batches bounds decompression. It may be nil.
	Batches *batch.Pool
	// DeletionTime returns the wall time for decisions that remove something: whether a delete horizon has passed, the
	// minimum compaction lag, and the retention that a run has delayed. nil means Clock.Now.
	DeletionTime func() time.Time
	// StampTime returns the wall time from which new delete horizons count. nil means Clock.Now.
	StampTime func() time.Time
	// Each lists the logs whose configuration is known; those that are not compacted are passed over.
	Each        func(visit func(p checkpoint.TopicPartition, log *storage.Log))
	Checkpoints Checkpoints
	// Paused, when set, says that a log must stay as it is for now. Who pauses one calls its AbortCompaction afterwards.
	Paused func(p checkpoint.TopicPartition) bool
	// Stalled, when set, reports whether a log's disk is slow or hung, and Hung which of the two it is. The logs of
	// slow disks are cleaned one at a time, and those of hung disks wait, so that the others need not.
	Stalled, Hung func(p checkpoint.TopicPartition) bool
	// Failed is told of a failed disk, which takes the log's directory offline. Called from a run, without locks.
	Failed func(p checkpoint.TopicPartition, log *storage.Log, err error)
}

// retryUncleanable is how long a log stays uncleanable if nothing shows that its damage is gone.
const retryUncleanable = time.Hour

// Uncleanable is a log that the cleaner skips until it is repaired or its start moves, at most for retryUncleanable.
type Uncleanable struct {
	Partition checkpoint.TopicPartition
	Dir       string
	Err       error
	Bytes     int64 // that could be cleaned

	repairs, logStart int64 // when the failed run began
	firstBase         int64 // of the oldest segment then, which may lie below the log start until it is deleted
	since             time.Time
}

// Cleaner compacts logs. Stats may be read at any time.
type Cleaner struct {
	o        Options
	throttle throttle
	wake     chan struct{} // the configuration may have changed
	Stats    Stats

	mu struct {
		sync.Mutex
		busy map[*storage.Log]bool
		// setbacks counts each log's unsuccessful runs since any run last succeeded.
		setbacks map[*storage.Log]int
		bad      map[*storage.Log]Uncleanable
		recent   map[*storage.Log]recentRuns
		tables   []*keyTable // of ended runs, for the next ones; let go when there is nothing to do
	}
}

// New makes a Cleaner; Run or Step does the work.
func New(o Options) *Cleaner {
	if o.DeletionTime == nil {
		o.DeletionTime = o.Clock.Now
	}
	if o.StampTime == nil {
		o.StampTime = o.Clock.Now
	}
	if o.Stalled == nil {
		o.Stalled = func(checkpoint.TopicPartition) bool { return false }
	}
	c := &Cleaner{o: o, throttle: throttle{clock: o.Clock}, wake: make(chan struct{}, 1)}
	c.mu.setbacks = map[*storage.Log]int{}
	c.mu.recent = map[*storage.Log]recentRuns{}
	c.mu.busy, c.mu.bad = map[*storage.Log]bool{}, map[*storage.Log]Uncleanable{}
	return c
}

// Wake ends the present backoff: more threads or a shorter backoff count at once. It does not block.
func (c *Cleaner) Wake() {
	wake.Signal(c.wake)
}

// Run cleans what is due until ctx ends, Config.Threads logs at a time. One goroutine looks for work, the runs have
// their own; none is left when Run returns.
func (c *Cleaner) Run(ctx context.Context) error {
	var runs clock.WaitGroup
	defer runs.Wait(c.o.Clock)
	var active atomic.Int64
	threads := 1
	for ctx.Err() == nil {
		cfg := c.o.Config().sane()
		if cfg.Threads != threads { // the description of the key does not show a default that follows the cores
			threads = cfg.Threads
			c.o.Logger.Info("number of log cleaners", "cleaners", threads, "table_bytes", cfg.tableBytes())
		}
		for active.Load() < int64(cfg.Threads+c.countSpareThreads()) {
			j, ok := c.next()
			if !ok {
				break
			}
			active.Add(1)
			runs.Go(c.o.Clock, func() {
				progressed := c.do(ctx, cfg, j)
				if active.Add(-1); progressed { // after a failure the next search waits for the backoff
					c.Wake()
				}
			})
		}
		if active.Load() == 0 {
			c.rest()
		}
		clock.WaitAtMost(ctx, c.o.Clock, c.wake, cfg.Backoff)
	}
	return nil
}

// countSpareThreads returns 1 while a run waits for a stalled disk. More would multiply the memory of the key tables.
func (c *Cleaner) countSpareThreads() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	for log := range c.mu.busy {
		if c.o.Stalled(checkpoint.TopicPartition{Topic: log.Topic(), Partition: log.Partition()}) {
			return 1
		}
	}
	return 0
}

// Step cleans the log that needs it most; false: none does, or the run failed. It lets tests clean without Run.
func (c *Cleaner) Step(ctx context.Context) bool {
	j, ok := c.next()
	if !ok {
		c.rest()
		return false
	}
	return c.do(ctx, c.o.Config().sane(), j)
}

// job is a log to be cleaned.
type job struct {
	p       checkpoint.TopicPartition
	log     *storage.Log
	c       *storage.Compaction
	backlog backlog
	now     int64
	isEarly bool // it runs only because the log is filling its disk
}

// next finds the log with the largest dirty share among those that are due, and takes it.
func (c *Cleaner) next() (job, bool) {
	now := c.o.DeletionTime().UnixMilli()
	c.Stats.LastLookMs.Store(clock.Millis(c.o.Clock.Now()))
	var best job
	var seen struct {
		logs    map[*storage.Log]bool
		dirtier float64
		delay   int64
		bad     int64
	}
	seen.logs = map[*storage.Log]bool{}
	c.o.Each(func(p checkpoint.TopicPartition, log *storage.Log) {
		if !log.Config().Compacts() {
			return
		}
		seen.logs[log] = true
		if c.o.Stalled(p) && (c.o.Hung(p) || c.countSpareThreads() > 0) {
			return
		}
		c.readmit(log)
		j, ok := c.look(p, log, now)
		if !ok {
			return
		}
		if c.isBad(log) {
			seen.bad += j.backlog.readyBytes
			return
		}
		seen.dirtier, seen.delay = max(seen.dirtier, j.backlog.dirtyRatio()), max(seen.delay, j.backlog.overdueMs)
		isDue := j.backlog.worthRun(log.Config())
		j.isEarly = !isDue && j.backlog.readyBytes > 0 && log.CompactsEarly()
		if (isDue || j.isEarly) && (best.log == nil || c.precedes(j, best)) && !c.isBusy(log) {
			best = j
		}
	})
	c.Stats.maxDirty.Store(math.Float64bits(seen.dirtier))
	c.Stats.MaxDelayMs.Store(seen.delay)
	c.Stats.UncleanableBytes.Store(seen.bad)
	c.prune(seen.logs)
	if best.log == nil {
		return job{}, false
	}
	c.setBusy(best.log, true)
	return best, true
}

// precedes reports whether a goes before b: the dirtier log, unless its runs keep failing and would block the others.
func (c *Cleaner) precedes(a, b job) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cmp.Or(
		cmp.Compare(c.mu.setbacks[a.log], c.mu.setbacks[b.log]),
		cmp.Compare(b.backlog.dirtyRatio(), a.backlog.dirtyRatio()),
		a.p.Compare(b.p),
	) < 0
}

func (c *Cleaner) recordOutcome(log *storage.Log, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		clear(c.mu.setbacks)
	} else {
		c.mu.setbacks[log]++
	}
}

// look finds what there is to do for one log; false: nothing. A log without new segments costs no lock.
func (c *Cleaner) look(p checkpoint.TopicPartition, log *storage.Log, now int64) (job, bool) {
	at, known := c.o.Checkpoints.Cleaned(p)
	if known && at == log.Local().ActiveBase() || !known && log.Local().ActiveBase() <= log.LogStart() {
		return job{}, false
	}
	run, err := log.BeginCompaction()
	if err != nil {
		return job{}, false // closed or offline: its owner knows
	}
	if !log.Config().Compacts() || c.o.Paused != nil && c.o.Paused(p) { // asked after the run has begun, so that a later pause aborts it
		return job{}, false
	}
	o, segs := run.Offsets(), run.Segments()
	s := survey{topic: log.Config(), nowMs: now, dirty: o.LogStart, settled: min(run.Decided(), log.RecoveryPoint()), active: run.ActiveBase()}
	s.wallMs = c.o.Clock.Now().UnixMilli()
	usable := known && withinLog(at, o)
	if usable {
		s.dirty = at
	}
	j := job{p: p, log: log, c: run, now: now}
	if j.backlog, err = findBacklog(s, segs); err != nil {
		c.failed(j, run.Error(segs[0], s.dirty, err))
		return job{}, false
	}
	if known && !usable {
		c.reset(&j, at)
	}
	return j, true
}

// reset writes a possible checkpoint in place of an impossible one.
func (c *Cleaner) reset(j *job, was int64) {
	if !j.log.Config().CleanupDelete { // retention passes the checkpoint as a matter of course
		c.o.Logger.Warn("the cleaner's checkpoint is outside the log: cleaning begins at the log start",
			"partition", j.p.String(), "checkpoint", was, "logStart", j.backlog.dirty)
	}
	if err := c.o.Checkpoints.SetCleaned(j.p, j.log, j.backlog.dirty); err != nil {
		c.o.Logger.Error("cannot write the cleaner's checkpoint", "partition", j.p.String(), "err", err)
	}
}

// do cleans one log that next has given. true: it is clean now.
func (c *Cleaner) do(ctx context.Context, cfg Config, j job) bool {
	c.Stats.Running.Add(1)
	defer func() {
		c.Stats.Running.Add(-1)
		c.setBusy(j.log, false)
	}()
	keys := c.takeTable()
	defer c.returnTable(keys)
	scratch := c.o.Batches.GetFor("the log cleaner")
	defer c.o.Batches.Put(scratch)
	r := run{
		ctx: ctx, c: j.c, topic: j.log.Config(), cfg: cfg, throttle: &c.throttle, keys: keys, backlog: j.backlog, nowMs: j.now,
		stampMs: c.o.StampTime().UnixMilli(), scratch: scratch, isEarly: j.isEarly,
		rate:    func() float64 { return c.o.Config().sane().MaxBytesPerSecond },
		durable: func(upTo int64) error { return c.o.Checkpoints.SaveRecoveryPoint(j.p, upTo) },
	}
	began := c.o.Clock.Now()
	r.nowMs -= c.findGrace(j.log, began).Milliseconds()
	resumeRetention := j.log.PauseRetention()
	err := r.clean()
	r.took = c.o.Clock.Now().Sub(began)
	c.recordRun(j.log, began, r.took)
	if err == nil && r.end > j.backlog.dirty {
		err = c.o.Checkpoints.SetCleaned(j.p, j.log, r.end)
	}
	c.recordOutcome(j.log, err)
	if err := resumeRetention(c.o.DeletionTime()); err != nil {
		c.failed(j, err)
	}
	if err != nil {
		c.failed(j, err)
		return false
	}
	c.Stats.Runs.Add(1)
	c.Stats.add(&r.result)
	c.o.Logger.Info("compacted a log", "partition", j.p.String(), "from", j.backlog.dirty, "to", r.end,
		"bytesBefore", r.bytesRead, "bytesAfter", r.bytesWritten, "recordsBefore", r.messagesRead, "recordsAfter", r.messagesWritten,
		"took", r.took.Round(time.Millisecond))
	if r.unkeyed > 0 {
		notice.Report(c.o.Logger, notice.UnkeyedRecords, j.p.Topic, "partition", j.p.Partition, "cause", "compaction dropped them", "records", r.unkeyed)
	}
	return r.end > j.backlog.dirty
}

// failed takes the error of a run: some pass, a failed disk is its directory's affair, and what is left is this log's.
func (c *Cleaner) failed(j job, err error) {
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), errors.Is(err, storage.ErrClosed):
		c.o.Logger.Debug("compaction abandoned", "partition", j.p.String(), "reason", err)
		return
	case errors.Is(err, storage.ErrCompactionAborted):
		c.Stats.Aborts.Add(1)
		c.o.Logger.Info("compaction aborted; other logs go first", "partition", j.p.String(), "reason", err)
		return
	case storage.Transient(err):
		c.Stats.Failures.Add(1)
		c.o.Logger.Warn("no disk space or file descriptor to compact a log; retrying later", "partition", j.p.String(), "err", err)
		return
	case errors.As(err, new(*storage.DiskError)) && !errors.Is(err, segment.ErrMissing):
		c.Stats.Failures.Add(1)
		c.o.Failed(j.p, j.log, err)
		return
	}
	c.Stats.Failures.Add(1)
	notice.Report(c.o.Logger, notice.CompactionFailed, j.p.Topic, "partition", j.p.String(), "dir", j.log.Dir(), "err", err)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.bad[j.log] = Uncleanable{
		Partition: j.p, Dir: j.log.Dir(), Err: err, Bytes: j.backlog.readyBytes,
		repairs: j.c.Repairs(), logStart: j.c.Offsets().LogStart, since: c.o.Clock.Now(),
		firstBase: j.c.Segments()[0].BaseOffset(),
	}
	c.Stats.UncleanablePartitions.Store(int64(len(c.mu.bad)))
}

// Uncleanable lists the logs that the cleaner has given up, ordered by partition.
func (c *Cleaner) Uncleanable() []Uncleanable {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Values(c.mu.bad), func(a, b Uncleanable) int { return a.Partition.Compare(b.Partition) })
}

// readmit ends a log's time as uncleanable if another run may succeed.
func (c *Cleaner) readmit(log *storage.Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	u, bad := c.mu.bad[log]
	if !bad {
		return
	}
	hasShrunk := log.LogStart() != u.logStart || log.Local().Segments()[0].BaseOffset() != u.firstBase
	if hasShrunk || log.Health().Repairs() != u.repairs || c.o.Clock.Now().Sub(u.since) >= retryUncleanable {
		delete(c.mu.bad, log)
		notice.Forget(c.o.Logger, notice.CompactionFailed, u.Partition.Topic)
	}
}

func (c *Cleaner) isBad(log *storage.Log) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, bad := c.mu.bad[log]
	return bad
}

func (c *Cleaner) isBusy(log *storage.Log) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.busy[log]
}

func (c *Cleaner) setBusy(log *storage.Log, busy bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if busy {
		c.mu.busy[log] = true
	} else {
		delete(c.mu.busy, log)
	}
}

// prune forgets given-up logs that are not there any more.
func (c *Cleaner) prune(there map[*storage.Log]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.mu.setbacks, func(log *storage.Log, _ int) bool { return !there[log] })
	maps.DeleteFunc(c.mu.recent, func(log *storage.Log, _ recentRuns) bool { return !there[log] })
	for log := range c.mu.bad {
		if !there[log] {
			delete(c.mu.bad, log)
		}
	}
	c.Stats.UncleanablePartitions.Store(int64(len(c.mu.bad)))
}

func (c *Cleaner) takeTable() *keyTable {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := len(c.mu.tables); n > 0 {
		t := c.mu.tables[n-1]
		c.mu.tables = c.mu.tables[:n-1]
		return t
	}
	return &keyTable{}
}

func (c *Cleaner) returnTable(t *keyTable) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.tables = append(c.mu.tables, t)
}

// rest lets the memory of the key tables go.
func (c *Cleaner) rest() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.tables = nil
}
