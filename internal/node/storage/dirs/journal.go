package dirs

import (
	"context"
	"errors"
	"path/filepath"
	"strconv"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/common/base/vfs/space"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/journal"
)

// checkJournals stops the start, before it has changed anything, if a journal may be outdated. It ignores other errors,
// because Find meets them again and takes only that directory offline.
func (s *Set) checkJournals() error {
	var refusals []error
	for _, d := range s.Dirs() {
		err := journal.CheckCurrent(journal.Options{FS: s.o.FS, Dir: d.Path, MetadataLog: s.locateMetadataLog()})
		if errors.As(err, new(*journal.MissingTokenError)) {
			refusals = append(refusals, err)
		}
	}
	return errors.Join(refusals...)
}

func (s *Set) locateMetadataLog() string { return filepath.Join(s.metadata.Path, metadataLogDir) }

// openJournal replays the journal, before the folders of the logs are listed.
func (l *loading) openJournal() error {
	d, o := l.dir, l.dir.o
	j, synced, err := journal.Open(journal.Options{
		FS: space.Lend(o.FS, d.findReplayClaims), Dir: d.Path, DirID: d.ID,
		MetadataLog: l.set.locateMetadataLog(),
		Clock:       o.Clock, Rand: o.Rand, Logger: d.log, Pace: o.JournalPace,
		Incomplete:          l.noteIncompleteJournal,
		RemoveDeleted:       d.removeDeletedFolders,
		StoreRecoveryPoints: func() error { return d.refresh(checkpoint.RecoveryPointFile) },
		OnSlowed:            d.reportSlowed,
	})
	l.synced = synced
	d.journal.Store(j)
	return err
}

// reportSlowed tells the doctor what the disk can sustain.
func (d *Dir) reportSlowed(logs int, bytesPerSecond int64) {
	notice.Report(d.o.Logger, notice.WritersSlowed, strconv.Itoa(int(d.o.NodeID)),
		"dir", d.Path, "partitions", logs, "bytes_per_second", bytesPerSecond)
}

// removeDeletedFolders removes the deleted logs of the last run, whatever is left of their delay.
func (d *Dir) removeDeletedFolders() error {
	entries, err := d.o.FS.ReadDir(d.Path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if _, _, kind, err := storage.ParseDirName(e.Name()); err != nil || kind != storage.Deleted || !e.IsDir() {
			continue
		}
		path := filepath.Join(d.Path, e.Name())
		if err := d.o.FS.RemoveAll(path); err != nil {
			return err
		}
		d.log.Info("deleted log", "dir", path)
	}
	return nil
}

// addUnfinished lists the new logs whose folders the replay had no space to create. They must not pass for missing.
func (l *loading) addUnfinished() error {
	listed := map[string]bool{}
	for _, f := range l.found {
		listed[filepath.Base(f.path)] = true
	}
	for _, name := range l.dir.journal.Load().ListUnfinished() {
		topic, partition, kind, err := storage.ParseDirName(name)
		if err != nil {
			return err
		}
		if p := (checkpoint.TopicPartition{Topic: topic, Partition: partition}); !listed[name] {
			l.found = append(l.found, found{p, kind, filepath.Join(l.dir.Path, name)})
		}
	}
	return nil
}

// leaveJournal syncs the copies of a log that is opened without the journal, and voids them.
func (d *Dir) leaveJournal(path string) error {
	j := d.journal.Load()
	err := j.RetireFolder(filepath.Base(path), true, func() error { return nil })
	if err == nil {
		err = j.AwaitVoids()
	}
	if err != nil {
		return &storage.DiskError{Dir: path, Op: "open", Err: err}
	}
	return nil
}

// JournalFilled is signaled when CheckpointJournal should be called at once. The directory must be online.
func (d *Dir) JournalFilled() <-chan struct{} { return d.journal.Load().Filled() }

// CheckpointJournal flushes the logs whose records have been in the journal for long, or fill it. It may take many
// seconds. One goroutine calls it about once a second.
func (d *Dir) CheckpointJournal(ctx context.Context) {
	if d.isLoading.Load() { // the logs that wait need the disk more, and the journal keeps their records
		return
	}
	err := d.journal.Load().Checkpoint(ctx)
	if err != nil && ctx.Err() == nil {
		d.failUnlessStopped(err)
	}
}

// SyncWaits returns how often acknowledgements have waited for the directory's disk, and for how long in all.
func (d *Dir) SyncWaits() (count int64, total time.Duration) {
	if j := d.journal.Load(); j != nil {
		return j.Waits()
	}
	return 0, 0
}

func (d *Dir) failUnlessStopped(err error) {
	if !errors.Is(err, journal.ErrStopped) {
		d.set.Fail(d, err)
	}
}

// awaitRetired waits until a replay cannot write a deleted log's records into a new log of the same name.
func (d *Dir) awaitRetired() error {
	if j := d.journal.Load(); j != nil {
		return j.AwaitVoids()
	}
	return nil
}

// stopJournal must be called before the directory's logs are abandoned. Otherwise a running checkpoint would take them
// for logs that were closed one by one, and would sync their files.
func (d *Dir) stopJournal() {
	if j := d.journal.Load(); j != nil {
		j.Stop()
	}
}

// removeJournal follows the clean closing of all logs.
func (d *Dir) removeJournal() error {
	j := d.journal.Load()
	if j == nil {
		return nil
	}
	if err := j.FlushInherited(); err != nil {
		return err
	}
	d.reviseFlushMark(func(m *flushMark) { m.closed = true })
	return j.Remove()
}
