package storage

import (
	"errors"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/checkpoint"
)

// manyLogs is from how many logs on their volume is synced as a whole. With fewer the files are synced one by one: a
// sync of the volume also waits for what others have written there.
const manyLogs = 500

// parallelSyncs lets the file system commit the files of several logs in one step.
const parallelSyncs = 32

// errVolumeUnsynced stands for any error of vfs.FS.SyncVolume, after which each file's own sync has to decide.
var errVolumeUnsynced = errors.New("the volume cannot be synced as a whole")

// CloseAll closes logs whose directories stand in dir, as Close does each; threads of them are worked on at a time. Of
// many logs it syncs the volume two or three times instead of several files of each: with thousands of logs that is what
// a clean stop consists of. Where a volume cannot be synced as a whole, each log is closed by itself.
func CloseAll(fsys vfs.FS, dir string, logs []*Log, threads int) error {
	c := closing{fs: fsys, dir: dir, threads: max(1, threads)}
	if len(logs) < manyLogs {
		return c.each(len(logs), func(i int) error { return logs[i].Close() })
	}
	return c.together(logs)
}

// together is CloseAll of many logs.
func (c *closing) together(logs []*Log) error {
	if err := c.fs.SyncVolume(c.dir); err != nil {
		return c.apart(logs)
	}
	for _, l := range logs {
		l.flushMu.Lock()
	}
	err := c.run(logs)
	isUndecided := errors.Is(err, errVolumeUnsynced)
	for _, l := range logs {
		if !isUndecided {
			err = errors.Join(err, l.drop())
		}
		l.flushMu.Unlock()
	}
	if isUndecided {
		return c.apart(logs)
	}
	return err
}

// apart closes many logs without a sync of their volume.
func (c *closing) apart(logs []*Log) error {
	c.threads = clock.Parallelism(logs[0].clock, max(c.threads, parallelSyncs))
	return c.each(len(logs), func(i int) error { return logs[i].Close() })
}

// closing is CloseAll at work. The logs' flushMu is held.
type closing struct {
	fs      vfs.FS
	dir     string
	threads int
}

// each runs work for every index and joins the errors.
func (c *closing) each(n int, work func(i int) error) error {
	var g errgroup.Group
	g.SetLimit(c.threads)
	errs := make([]error, n)
	for i := range n {
		g.Go(func() error {
			errs[i] = work(i)
			return nil
		})
	}
	return errors.Join(g.Wait(), errors.Join(errs...))
}

func (c *closing) run(logs []*Log) error {
	works := make([]*flushWork, len(logs)) // nil: closed already
	staged := make([][]string, len(logs))
	err := c.each(len(logs), func(i int) (err error) {
		works[i], staged[i], err = logs[i].writeOut()
		return err
	})
	if err != nil {
		return err
	}
	if err := c.fs.SyncVolume(c.dir); err != nil {
		return errVolumeUnsynced
	}
	// The staged files are complete on disk: now they may take the place of the old ones.
	renamed := false
	for i, w := range works {
		for _, name := range staged[i] {
			renamed = true
			if err := vfs.CommitStaged(c.fs, filepath.Join(w.dir, name)); err != nil {
				return storageError(w.dir, "close", err)
			}
		}
	}
	if renamed {
		if err := c.fs.SyncVolume(c.dir); err != nil {
			return errVolumeUnsynced
		}
	}
	for i, w := range works {
		if w != nil {
			logs[i].flusher.markSynced(w)
			logs[i].flusher.recovery.Store(max(logs[i].flusher.recovery.Load(), w.end))
		}
	}
	return nil
}

// writeOut brings what is in memory only to the files; staged ones wait in a file beside the old one. It returns nil for
// a log that is closed.
func (l *Log) writeOut() (w *flushWork, staged []string, err error) {
	if err := l.settle(); errors.Is(err, ErrClosed) {
		return nil, nil, nil
	} else if err != nil {
		return nil, nil, err
	}
	w = l.flusher.captureAll()
	for _, s := range w.segments {
		if err := s.WriteOut(); err != nil {
			return w, nil, storageError(w.dir, "close", err)
		}
	}
	if err := l.flusher.rewriteKeptSnapshot(w.dir); err != nil {
		return w, nil, storageError(w.dir, "close", err)
	}
	if !w.topicID.IsZero() {
		err = checkpoint.StagePartitionMetadata(l.fs, filepath.Join(w.dir, checkpoint.PartitionFile), checkpoint.PartitionMetadata{TopicID: w.topicID})
		staged = append(staged, checkpoint.PartitionFile)
	}
	if err == nil && w.epochs != nil {
		var apart bool
		if apart, err = checkpoint.StageEpochs(l.fs, filepath.Join(w.dir, checkpoint.LeaderEpochFile), w.epochs.History); apart {
			staged = append(staged, checkpoint.LeaderEpochFile)
		}
	}
	return w, staged, storageError(w.dir, "close", err)
}
