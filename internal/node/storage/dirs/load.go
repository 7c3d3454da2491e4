package dirs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// Failure is a partition that could not be opened. Its directory is untouched.
type Failure struct {
	Partition checkpoint.TopicPartition
	Dir       *Dir
	Path      string // of the log's directory
	Err       error
}

// Load opens every log, all directories at once and several logs of each; it finds them first, unless Find has. A
// log that fails takes its partition offline (Failures), a disk that fails its directory. It returns an error when no
// directory is left, or ctx ends.
func (s *Set) Load(ctx context.Context) error {
	start := s.o.Clock.Now()
	s.mu.Lock()
	sought := s.loads != nil
	s.mu.Unlock()
	if !sought {
		s.Find()
	}
	s.mu.Lock()
	loads := s.loads
	s.mu.Unlock()
	g := s.dirGroup()
	for _, l := range loads {
		g.Go(func() error {
			err := l.openAll(ctx)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err != nil {
				s.Fail(l.dir, err)
			}
			for f, ok := l.take(); ok; f, ok = l.take() { // what a failed directory still had
				s.loaded(f.p)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	s.mu.Lock()
	logs, failed, live := len(s.current)+len(s.future), len(s.failures), len(s.liveLocked())
	s.mu.Unlock()
	if live == 0 {
		return ErrNoDirectory
	}
	s.log.Info("loaded all logs", "logs", logs, "failed", failed, "took", s.o.Clock.Now().Sub(start).Round(time.Millisecond))
	return nil
}

// maxLoaders bounds the logs that all directories load at once by default. Each holds a few files beyond the limit of
// open segments, and a buffer for its largest batch.
const maxLoaders = 32

// defaultRecoveryThreads leaves the choice to Weir even where it is written, as in files copied from Apache Kafka.
const defaultRecoveryThreads = 2

// countLoaders returns how many logs of a directory are loaded at once. More readers would slow a disk that seeks.
func (o Options) countLoaders(seeks bool) int {
	configured := max(1, o.RecoveryThreads)
	if configured != defaultRecoveryThreads || seeks {
		return configured
	}
	return max(configured, min(o.Cores, maxLoaders)/len(o.LogDirs))
}

// openAll opens the logs of one directory. An error means that the directory has failed.
func (l *loading) openAll(ctx context.Context) error {
	s, d := l.set, l.dir
	g, ctx := errgroup.WithContext(ctx)
	seeks := vfs.Rotates(d.Path)
	for range min(s.o.countLoaders(seeks), len(l.found)) {
		g.Go(func() error {
			for ctx.Err() == nil {
				f, ok := l.take()
				if !ok {
					return nil
				}
				err := l.open(f)
				s.loaded(f.p)
				if err != nil {
					return err
				}
			}
			return ctx.Err()
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	s.mu.Lock()
	l.complete = true
	s.mu.Unlock()
	d.isLoading.Store(false)
	if err := d.saveListings(); err != nil { // first: once the recovery point is above a gap, only they show it
		return err
	}
	if err := l.restorePoints(); err != nil {
		return err
	}
	if err := d.tidyCleaned(); err != nil {
		return err
	}
	if err := l.noteRunning(); err != nil {
		return err
	}
	// A process that was killed may not have come to SyncNames.
	return s.o.FS.SyncDir(d.Path)
}

// take returns the next log to open.
func (l *loading) take() (found, bool) {
	l.set.mu.Lock()
	defer l.set.mu.Unlock()
	if len(l.queue) == 0 {
		return found{}, false
	}
	f := l.queue[0]
	l.queue = l.queue[1:]
	return f, true
}

// First lets Load open these partitions before the others that are left. first must not call the Set.
func (s *Set) First(first func(p checkpoint.TopicPartition) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.loads {
		var now, later []found
		for _, f := range l.queue {
			if first(f.p) {
				now = append(now, f)
			} else {
				later = append(later, f)
			}
		}
		l.queue = append(now, later...)
	}
}

// Loading tells whether a log of the partition was found and is not open yet.
func (s *Set) Loading(p checkpoint.TopicPartition) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.loading[p] > 0
}

// AllLoaded tells whether nothing is Loading.
func (s *Set) AllLoaded() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.loading) == 0
}

// loaded notes that one of the logs of a partition is open, or given up, and tells the owner of the last.
func (s *Set) loaded(p checkpoint.TopicPartition) {
	s.mu.Lock()
	last := s.loading[p] == 1
	if !last {
		s.loading[p]--
	}
	s.mu.Unlock()
	if !last {
		return
	}
	s.settleFailures(p)
	s.mu.Lock()
	delete(s.loading, p)
	s.mu.Unlock()
	if s.o.Loaded != nil {
		s.o.Loaded(p)
	}
}

// open opens one log. An error means that the directory has failed.
func (l *loading) open(f found) error {
	s := l.set
	past, movedStart := l.evidence(f), l.findMovedStart(f)
	past.LogStart = max(past.LogStart, movedStart)
	err := l.openAndEnter(f, past, l.recovered)
	if storage.DiskFailed(err) {
		return err
	}
	l.count()
	if err == nil {
		return l.correctLogStart(f, movedStart > 0)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures = append(s.failures, Failure{f.p, l.dir, f.path, err})
	l.keepEntries(f.p)
	return nil
}

// evidence returns all that the directory knows about a log that was found.
func (l *loading) evidence(f found) storage.Evidence {
	e := storage.Evidence{
		RecoveryPoint: l.recovery[f.p], LogStart: l.starts[f.p], LogStartCopy: l.startsCopy[f.p], CheckpointLost: l.pointsLost,
		HadCleanShutdown: l.clean, RanUnderWeir: l.ranUnderWeir, Inventory: l.inventory[filepath.Base(f.path)],
	}
	if f.kind == storage.Current {
		e.Cleaned, e.HighWatermark, e.Listing = l.cleaned[f.p], l.highs[f.p], l.listings[f.p.String()]
		e.SyncedEnd = l.synced[f.p.String()]
		_, listed := l.recovery[f.p]
		e.Unlisted, e.Committed = !listed, l.committed[f.p.String()]
	}
	return e
}

// openAndEnter opens a log and puts it into the registry.
func (l *loading) openAndEnter(f found, past storage.Evidence, progress func(storage.Progress)) error {
	o := l.dir.logOptions(f.p, f.path)
	o.Evidence, o.Progress = past, progress
	log, err := l.openLog(o)
	if err != nil || log.RecoveryPoint() < log.LogEnd() {
		l.unflushed.Store(true)
	}
	if errors.As(err, new(*storage.CorruptError)) {
		return cmp.Or(l.dir.removeFlushMarkOf(f.p.Topic), err)
	}
	if err != nil {
		return err
	}
	if f.kind == storage.Current {
		if err := l.checkComplete(f.p, log); err != nil {
			return giveUp(log, err)
		}
	}
	if log.RecoveryPoint() > past.RecoveryPoint {
		l.pointsBehind.Store(true)
	}
	l.restoreHighWatermark(f, log)
	if past.Cleaned > log.LogEnd() {
		if err := l.dir.distrustCleaned(f.p); err != nil && !storage.Transient(err) {
			return giveUp(log, err)
		}
	}
	if err := l.set.enter(f, log, l.dir); err != nil {
		return giveUp(log, err)
	}
	return nil
}

// correctLogStart rewrites the checkpoint if a log was moved here, or has ignored its entry, which would be believed once the log has grown.
func (l *loading) correctLogStart(f found, moved bool) error {
	log, dir := l.set.Log(f.p)
	if f.kind == storage.Future {
		log, dir = l.set.FutureLog(f.p)
	}
	if dir != l.dir || !moved && log.StoredLogStart() >= l.starts[f.p] {
		return nil
	}
	err := dir.saveLogStart(f.p, log.StoredLogStart())
	if !storage.Transient(err) && !errors.Is(err, storage.ErrClosed) {
		return err
	}
	return nil // the periodic checkpoint retries, and reports the shortage
}

// openLog opens a log whose directory may be a symbolic link.
func (l *loading) openLog(o storage.Options) (*storage.Log, error) {
	if l.dir.linked[o.Dir] {
		if _, err := o.FS.ReadDir(o.Dir); err != nil {
			return nil, fmt.Errorf("cannot follow the symbolic link: %w", err)
		}
		if err := l.dir.leaveJournal(o.Dir); err != nil { // the folder may have been linked since the crash
			return nil, err
		}
		o.Journal = nil // a replay may sync only that volume
	}
	return storage.Open(o)
}

// restorePoints writes the recovery point checkpoint if it was lost. The file lets recovery cut a log at a gap above its
// entry, so it stays absent until every log that may have gaps is flushed.
func (l *loading) restorePoints() error {
	if !l.pointsLost {
		return l.savePoints()
	}
	s, d := l.set, l.dir
	if l.unflushed.Load() {
		s.log.Warn("not writing the recovery point checkpoint until a start can open and flush every log", "dir", d.Path)
		return nil
	}
	d.writeMu.Lock()
	d.pointsLost = false
	d.writeMu.Unlock()
	return d.write(checkpoint.RecoveryPointFile)
}

// enter puts a loaded log into the registry. A topic's partition may be found in two directories when the node died
// between the two renames of Promote: both hold the same then, or after a power cut the log that was moved away lacks a
// tail. The one that holds more is taken, and the other one is kept as stray, so that later starts do not take that one.
// Between logs of two topics of the same name the image decides, see Settle. That includes a log without a topic id,
// which a new log leaves if its disk fails. If neither has one, as before Kafka 2.8, the operator decides.
func (s *Set) enter(f found, log *storage.Log, d *Dir) error {
	s.mu.Lock()
	at := slot{f.p, f.kind == storage.Future}
	e := &entry{log, d}
	other := s.slotsLocked(at.future)[f.p]
	switch {
	case d.failed != nil: // while this log was being opened
		s.mu.Unlock()
		return &OfflineError{d.Path, d.failed}
	case other == nil:
		s.putLocked(at, e)
		d.forgetKept(f.p)
		if log.IsNew() {
			d.noteCreated(fresh{f.p, e})
		}
		s.mu.Unlock()
		return nil
	case other.log.TopicID() != log.TopicID() && f.kind == storage.Current:
		s.mu.Unlock()
		return &rivalError{log.TopicID(), other.log.Dir()}
	case log.TopicID() == uuid.Zero || f.kind == storage.Future:
		s.mu.Unlock()
		return fmt.Errorf("duplicate log for this partition in %s: remove one of the two directories by hand", other.log.Dir())
	}
	if more := cmp.Or(cmp.Compare(log.LogEnd(), other.log.LogEnd()), cmp.Compare(other.dir.Path, d.Path)); more > 0 {
		s.putLocked(at, e)
		e, other = other, e // e is the one that goes
	}
	d.forgetKept(f.p)
	s.mu.Unlock()
	s.log.Warn("duplicate log for a partition in two directories; using the one that holds more", "partition", f.p.String(),
		"dir", other.log.Dir(), "end", other.log.LogEnd(), "other", e.log.Dir(), "other_log_end", e.log.LogEnd())
	if err := e.log.Rename(storage.Stray, s.o.Rand); err != nil {
		e.log.Abandon()
		err = fmt.Errorf("keeping the log in %s as stray: %w", e.dir.Path, e.dir.judge(err))
		if e.log == log {
			return err
		}
		// The failure is that of the other log. A retry for this one would take it for a duplicate of itself.
		s.mu.Lock()
		defer s.mu.Unlock()
		s.failures = append(s.failures, Failure{f.p, e.dir, e.log.Dir(), err})
		return nil
	}
	return e.dir.retired(f.p, e.log, storage.Stray)
}

// giveUp closes a log that cannot be served: cleanly when it may be later.
func giveUp(log *storage.Log, err error) error {
	if !errors.As(err, new(*rivalError)) {
		log.Abandon()
		return err
	}
	if cerr := log.Close(); cerr != nil {
		return cerr // no rival any more, but a log that failed
	}
	return err
}

// keepEntries keeps the checkpoint entries of a partition whose log is not open, so that writing the
// files does not lose them.
func (l *loading) keepEntries(p checkpoint.TopicPartition) {
	l.dir.mu.Lock()
	defer l.dir.mu.Unlock()
	l.dir.layout++
	for name, from := range map[string]checkpoint.Offsets{
		checkpoint.RecoveryPointFile: l.recovery, checkpoint.LogStartFile: l.starts, checkpoint.HighWatermarkFile: l.highs,
		checkpoint.CleanerOffsetFile: l.cleaned,
	} {
		if offset, ok := from[p]; ok {
			if l.dir.kept[name] == nil {
				l.dir.kept[name] = checkpoint.Offsets{}
			}
			l.dir.kept[name][p] = offset
		}
	}
}

// logOptions are the owner's options for a partition with the Set's part filled in.
func (d *Dir) logOptions(p checkpoint.TopicPartition, path string) storage.Options {
	o := d.set.options(p)
	o.FS, o.Dir, o.Topic, o.Partition, o.Clock, o.Logger = d.o.FS, path, p.Topic, p.Partition, d.o.Clock, d.log
	o.Gate, o.Journal = d.gate, d.journal.Load()
	o.Lowered = func(point int64) error { return d.joinLowered(p, point) }
	o.SaveLogStart = func(start int64) error { return d.saveLogStart(p, start) }
	o.Deleting = func(remaining []int64) error { return d.withdrawListings(p, remaining) }
	return o
}

func (s *Set) options(p checkpoint.TopicPartition) storage.Options {
	if s.o.Log == nil {
		return storage.Options{}
	}
	return s.o.Log(p)
}

// deleteDelay is file.delete.delay.ms of the partition's topic.
func (s *Set) deleteDelay(p checkpoint.TopicPartition) time.Duration {
	if c := s.options(p).Config; c != nil {
		return clock.Duration(c.FileDeleteDelayMs, time.Millisecond)
	}
	return time.Minute
}
