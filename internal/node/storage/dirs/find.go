package dirs

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/vfs"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/salvage"
)

// loading is what is known of one directory from Find until its logs are open.
type loading struct {
	set   *Set
	dir   *Dir
	clean bool
	// hadMarker means that there was a clean-shutdown marker. cleanEpoch is its broker epoch if it counts, or -1.
	hadMarker  bool
	cleanEpoch int64
	// ranUnderWeir means that the inventory is that of a running Weir, which its clean stop replaces.
	ranUnderWeir bool
	pointsLost   bool        // the recovery point checkpoint is missing or unreadable
	pointsBehind atomic.Bool // see savePoints
	unflushed    atomic.Bool // a log did not open, or opened with records above its recovery point
	// Entries of the checkpoint files; read-only once found.
	recovery, starts, highs checkpoint.Offsets
	cleaned                 checkpoint.Offsets
	startsCopy              checkpoint.Offsets // from the inventory
	synced                  journal.Synced
	inventory               map[string]*storage.Inventory
	listings                map[string]storage.Listing
	committed               map[string]committedEpochs
	found                   []found
	missing                 map[checkpoint.TopicPartition]bool // see keepMissing
	queue                   []found                            // those that nobody opens yet; guarded by Set.mu
	complete                bool                               // each is open or has failed; guarded by Set.mu
	progress
}

type found struct {
	p    checkpoint.TopicPartition
	kind storage.Kind
	path string
}

// Find lists the logs and consumes the clean-shutdown markers: from here on a crash means recovery. It is quick. slow
// tells that Load will not be, because logs have to be recovered: it may run beside the users of the Set then, to whom a log
// that is not open yet is Loading.
func (s *Set) Find() (slow bool) {
	g := s.dirGroup()
	all := make([]*loading, len(s.Dirs()))
	for i, d := range s.Dirs() {
		g.Go(func() error {
			l := &loading{set: s, dir: d, cleanEpoch: -1, progress: progress{started: s.o.Clock.Now()}}
			if err := l.find(); err != nil {
				s.takeOffline(d, err) // whatever the cause: a log that was not listed would be taken for a new one
				return nil
			}
			all[i] = l
			return nil
		})
	}
	_ = g.Wait() // errors have been judged
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loads = []*loading{}
	for _, l := range all {
		if l == nil {
			continue
		}
		s.loads = append(s.loads, l)
		for _, f := range l.found {
			s.loading[f.p]++
			l.keepEntries(f.p)
		}
		slow = slow || l.total > 0
	}
	return slow
}

// find sees what stands in one directory, and how the last process left it.
func (l *loading) find() error {
	s, d := l.set, l.dir
	if err := l.useInventory(); err != nil {
		return err
	}
	if err := l.consumeMarker(); err != nil {
		return err
	}
	if err := l.removeCopiedFlushMark(); err != nil {
		return err
	}
	l.recovery, l.pointsLost = l.readOffsets(checkpoint.RecoveryPointFile, "every log is recovered from its start")
	if l.pointsLost { // nothing would show that logs are gone too
		if err := d.removeFlushMark(); err != nil {
			return err
		}
	}
	l.starts, _ = l.readOffsets(checkpoint.LogStartFile, "logs start at their first segment")
	l.highs, _ = l.readOffsets(checkpoint.HighWatermarkFile, "high watermarks start at the log start")
	d.writeMu.Lock()
	learned := maps.Clone(d.saved.Learned)
	d.pointsLost = l.pointsLost
	d.onDisk = map[string]checkpoint.Offsets{
		checkpoint.RecoveryPointFile: l.recovery, checkpoint.LogStartFile: l.starts, checkpoint.HighWatermarkFile: l.highs,
	}
	d.writeMu.Unlock()
	if err := l.openJournal(); err != nil {
		return err
	}
	if err := l.scan(); err != nil {
		return err
	}
	if err := l.addUnfinished(); err != nil {
		return err
	}
	d.isLoading.Store(true)
	l.queue = slices.Clone(l.found)
	l.cleaned, _ = l.readOffsets(checkpoint.CleanerOffsetFile, "compaction starts again")
	l.keepMissing()
	d.mu.Lock()
	d.cleaned, d.learned = maps.Clone(l.cleaned), learned
	d.mu.Unlock()
	how := "no clean shutdown, recovering from the recovery points"
	switch {
	case len(l.found) == 0:
		how = "no logs here yet"
	case l.clean:
		how = "clean shutdown, no recovery needed"
	}
	s.log.Info("loading logs", "dir", d.Path, "logs", len(l.found), "state", how)
	if !l.clean {
		l.measure()
	}
	return nil
}

// consumeMarker notes whether the last stop was clean and removes the marker for good before any log is opened.
func (l *loading) consumeMarker() error {
	fsys, path := l.set.o.FS, filepath.Join(l.dir.Path, checkpoint.CleanShutdownFile)
	_, err := fsys.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	l.hadMarker = true
	// Either a backup was copied over the directory, or Apache Kafka has used it since Weir was killed.
	if l.clean = !l.ranUnderWeir; !l.clean {
		l.set.log.Warn("the clean-shutdown marker stands beside the files of a running node; logs may lack records",
			"dir", l.dir.Path)
		l.inventory = nil
		if err := l.dir.removeFlushMark(); err != nil {
			return err
		}
	} else {
		l.cleanEpoch = l.readMarkerEpoch(path)
	}
	if err := fsys.Remove(path); err != nil {
		return err
	}
	return fsys.SyncDir(l.dir.Path)
}

// readMarkerEpoch returns -1 for a marker that is unreadable or has no epoch.
func (l *loading) readMarkerEpoch(path string) int64 {
	marker, err := checkpoint.ReadCleanShutdown(l.set.o.FS, path)
	switch {
	case err != nil:
		return -1
	case l.set.o.Adopted:
		return max(marker.BrokerEpoch, meaning.CompleteLogsEpoch)
	}
	return marker.BrokerEpoch
}

// isBlank reports whether the directory has no logs and no trace of the last run. It is either new or was wiped.
func (l *loading) isBlank() bool {
	return len(l.found) == 0 && len(l.recovery) == 0 && !l.hadMarker
}

// readOffsets reads a checkpoint. A damaged or missing one is empty, and lost.
func (l *loading) readOffsets(name, consequence string) (offsets checkpoint.Offsets, lost bool) {
	o, err := checkpoint.ReadOffsets(l.set.o.FS, filepath.Join(l.dir.Path, name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.set.log.Warn("checkpoint cannot be read: "+consequence, "dir", l.dir.Path, "err", err)
	}
	if o == nil {
		o = checkpoint.Offsets{}
	}
	return o, err != nil
}

// scan lists what stands in the directory. Nothing that is not known to be a log is touched.
func (l *loading) scan() error {
	s := l.set
	list, err := s.o.FS.ReadDir(l.dir.Path)
	if err != nil {
		return err
	}
	l.dir.linked = map[string]bool{}
	for _, e := range list {
		link := e.Type()&fs.ModeSymlink != 0
		// Releases up to 0.9 leave these at a crash. After a downgrade they would describe logs that have changed.
		if journal.IsOfOlderRelease(e.Name()) {
			if err := vfs.RemoveHint(s.o.FS, filepath.Join(l.dir.Path, e.Name())); err != nil {
				return err
			}
		}
		if !e.IsDir() && !link || e.Name() == metadataLogDir || e.Name() == "remote-log-index-cache" ||
			e.Name() == journal.GuardFolder {
			continue
		}
		path := filepath.Join(l.dir.Path, e.Name())
		topic, partition, kind, err := storage.ParseDirName(e.Name())
		if err != nil {
			s.log.Warn("ignoring a directory that is not a log", "dir", path, "reason", err)
			continue
		}
		p := checkpoint.TopicPartition{Topic: topic, Partition: partition}
		switch kind {
		case storage.Deleted:
			l.dir.doom(doomed{path: path, due: s.o.Clock.Now().Add(s.deleteDelay(p))})
		case storage.Stray:
			s.logStray(path)
		default:
			if link {
				l.dir.linked[path] = true
			}
			l.found = append(l.found, found{p, kind, path})
		}
	}
	return nil
}

// logStray says whether a stray folder goes away by itself.
func (s *Set) logStray(path string) {
	expiry, expires := salvage.FindExpiry(s.o.FS, path)
	if expires {
		s.log.Info("keeping a copy of truncated or damaged records until it expires", "dir", path, "expires", expiry)
		return
	}
	s.log.Warn("keeping a stray log; remove it by hand when it is not wanted", "dir", path)
}
