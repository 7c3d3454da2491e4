package dirs

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// checkpointFiles are the files of a directory that hold an offset for each of its logs.
func checkpointFiles() [3]string {
	return [...]string{checkpoint.RecoveryPointFile, checkpoint.LogStartFile, checkpoint.HighWatermarkFile}
}

// WriteRecoveryPoints writes recovery-point-offset-checkpoint.
func (d *Dir) WriteRecoveryPoints() error { return d.writeCheckpoint(checkpoint.RecoveryPointFile) }

// WriteLogStarts writes log-start-offset-checkpoint, without the logs that start at 0.
func (d *Dir) WriteLogStarts() error { return d.writeCheckpoint(checkpoint.LogStartFile) }

// WriteHighWatermarks writes replication-offset-checkpoint.
func (d *Dir) WriteHighWatermarks() error { return d.writeCheckpoint(checkpoint.HighWatermarkFile) }

// offsetFor is what the file called name says about a log.
func offsetFor(name string, l *storage.Log) (offset int64, listed bool) {
	switch name {
	case checkpoint.RecoveryPointFile:
		return l.RecoveryPoint(), true
	case checkpoint.LogStartFile:
		start := l.StoredLogStart()
		return start, start > 0
	}
	// A follower that is catching up learns of commits before its own sync. After a crash, that would look like a loss.
	return min(l.HighWatermark(), l.CommitLimit()), true
}

// writeCheckpoint takes the directory offline if its disk has failed, so the caller only has to log the error.
func (d *Dir) writeCheckpoint(name string) error {
	if d.set.closed.Load() {
		return storage.ErrClosed
	}
	if !d.Online() { // its logs have left, and the file must keep their entries
		return nil
	}
	return d.judgeWrite(d.refresh(name))
}

// write replaces one checkpoint file of d.
func (d *Dir) write(name string) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	return d.writeHeld(name, func(checkpoint.Offsets) {})
}

// writeHeld is write by the holder of writeMu; change may change the entries. It looks at every log: who writes on behalf of
// one asks onDisk first whether there is need to.
func (d *Dir) writeHeld(name string, change func(checkpoint.Offsets)) error {
	if name == checkpoint.RecoveryPointFile && d.pointsLost {
		return nil // see restorePoints
	}
	d.mu.Lock()
	offsets := d.collectLocked(name)
	failed := d.failed
	d.mu.Unlock()
	if failed != nil { // another goroutine has just taken the logs away
		return &OfflineError{d.Path, failed}
	}
	change(offsets)
	text := checkpoint.EncodeOffsets(offsets)
	if t := d.tables[name]; t != nil {
		t.valid, t.order, t.text = false, nil, text
	}
	// Recovery takes the inventory's epochs for those of all records below the checkpoint, so new ones are stored first.
	// Epochs that replace committed ones are stored last, or they would confirm the old high watermark.
	epochsDue := name == checkpoint.HighWatermarkFile && d.committedEpochsChanged(offsets)
	if epochsDue && d.keepsCommitted(offsets) {
		if err := d.saveCommittedEpochs(offsets); err != nil {
			return err
		}
		epochsDue = false
	}
	if err := d.replaceFile(name, text); err != nil {
		return err
	}
	d.onDisk[name] = offsets
	switch {
	case name == checkpoint.LogStartFile:
		return d.copyLogStarts(offsets)
	case epochsDue:
		return d.saveCommittedEpochs(offsets)
	}
	return nil
}

// collectLocked reads the entries of one checkpoint file from every log in d; writeMu is held too.
func (d *Dir) collectLocked(name string) checkpoint.Offsets {
	offsets := make(checkpoint.Offsets, len(d.onDisk[name]))
	maps.Copy(offsets, d.kept[name])
	for _, m := range []map[checkpoint.TopicPartition]*entry{d.current, d.future} {
		for p, e := range m {
			if o, listed := offsetFor(name, e.log); listed {
				offsets[p] = o
			}
		}
	}
	return offsets
}

// forget removes what the checkpoint files of d still say of a partition's earlier log: of a topic of the same name that
// was deleted, or of a move. After a crash the new log would be cut, or believed damaged, by the old one's offsets.
func (d *Dir) forget(p checkpoint.TopicPartition) error {
	if err := d.awaitRetired(); err != nil {
		return err
	}
	for _, name := range checkpointFiles() {
		if err := d.forgetIn(name, p); err != nil {
			return err
		}
	}
	return errors.Join(d.withdrawListings(p, nil), d.forgetCleaned(p))
}

func (d *Dir) forgetIn(name string, p checkpoint.TopicPartition) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	if _, stale := d.onDisk[name][p]; !stale {
		return nil
	}
	return d.writeHeld(name, func(checkpoint.Offsets) {}) // p has no log yet
}

// lowered is called by a log whose recovery point has fallen: the file must not stay above it. The caller holds locks of
// its log, so a failure is only returned; the log's user reports it (Report).
func (d *Dir) lowered(p checkpoint.TopicPartition, point int64) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	if d.onDisk[checkpoint.RecoveryPointFile][p] <= point {
		return nil
	}
	return d.writeHeld(checkpoint.RecoveryPointFile, func(offsets checkpoint.Offsets) { offsets[p] = point })
}

// Close stops cleanly: every log is flushed and closed, the checkpoints are written, and each directory gets its
// clean-shutdown marker with the broker epoch of this run (-1 when it never had one). A directory in which anything failed
// gets no marker, and the next start recovers it. The locks are given back in the end.
func (s *Set) Close(brokerEpoch int64) error {
	s.mu.Lock()
	if s.closed.Load() {
		s.mu.Unlock()
		return nil
	}
	s.closed.Store(true)
	live := s.liveLocked()
	byDir := map[*Dir][]*storage.Log{}
	for _, m := range []map[checkpoint.TopicPartition]*entry{s.current, s.future} {
		for _, e := range m {
			byDir[e.dir] = append(byDir[e.dir], e.log)
		}
	}
	broken := map[*Dir]bool{}
	for _, f := range s.failures {
		broken[f.Dir] = true
	}
	unregistered := slices.ContainsFunc(s.loads, func(l *loading) bool {
		return l.clean && l.cleanEpoch == brokerEpoch
	})
	for _, l := range s.loads {
		broken[l.dir] = broken[l.dir] || !l.complete
		if unregistered && l.isBlank() && len(byDir[l.dir]) == 0 {
			// A marker of the previous run would make a wiped directory look complete.
			live = slices.DeleteFunc(live, func(d *Dir) bool { return d == l.dir })
		}
	}
	s.mu.Unlock()

	g := s.dirGroup()
	results := make([]error, len(live))
	for i, d := range live {
		slices.SortFunc(byDir[d], func(a, b *storage.Log) int { return strings.Compare(a.Dir(), b.Dir()) })
		g.Go(func() error {
			results[i] = d.close(byDir[d], brokerEpoch, broken[d])
			return nil
		})
	}
	err := g.Wait()
	for _, d := range s.dirs {
		d.abandonDeleted()
	}
	return errors.Join(append(results, err, s.unlock())...)
}

func (d *Dir) close(logs []*storage.Log, brokerEpoch int64, broken bool) error {
	var err error
	for _, l := range logs {
		if d.linked[l.Dir()] { // CloseAll may sync only the directory's own volume
			err = errors.Join(err, l.Close())
		}
	}
	err = errors.Join(err, storage.CloseAll(d.o.FS, d.Path, logs, d.o.RecoveryThreads))
	for _, name := range checkpointFiles() {
		if err == nil {
			err = d.write(name) // closed logs still tell their offsets
		}
	}
	if err == nil {
		err = d.removeJournal()
	}
	if err == nil {
		err = d.writeInventory(logs, brokerEpoch, broken)
	}
	switch {
	case err != nil:
		d.log.Error("log directory was not closed cleanly; the next start recovers it", "dir", d.Path, "err", err)
		return err
	case broken:
		d.log.Warn("no clean-shutdown marker: not every log of the directory is open", "dir", d.Path)
		return nil
	}
	d.log.Info("clean shutdown", "dir", d.Path, "logs", len(logs), "broker_epoch", brokerEpoch)
	return checkpoint.WriteCleanShutdown(d.o.FS, filepath.Join(d.Path, checkpoint.CleanShutdownFile),
		checkpoint.CleanShutdown{BrokerEpoch: brokerEpoch})
}

// Crash lets go of everything as a killed process does, writing nothing. For tests and for a stop that must be unclean.
func (s *Set) Crash() error {
	s.mu.Lock()
	s.closed.Store(true)
	var logs []*storage.Log
	for _, m := range []map[checkpoint.TopicPartition]*entry{s.current, s.future} {
		for _, e := range m {
			logs = append(logs, e.log)
		}
	}
	s.mu.Unlock()
	for _, d := range s.dirs {
		d.stopJournal()
		d.abandonDeleted()
	}
	for _, l := range logs {
		l.Abandon()
	}
	return s.unlock()
}
