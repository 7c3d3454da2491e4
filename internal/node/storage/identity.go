package storage

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
)

// identity owns a log's topic id, and knows whether that and the directory's name are durable. Its fields are guarded by mu.
//
// A new log is created without waiting for the disk. That loses nothing: a missing log is created again, one without an
// id is given its own, the journal stores both with the records, and the first flush syncs both before any record.
// SyncNewLogs does so for the other logs. Until then the id is in partition.metadata.tmp, where the successor of a
// killed process finds it.
type identity struct {
	*shared
	topicID                     uuid.UUID
	topicIDUnsaved, unsyncedDir bool
}

// manyNewLogs is the number of new logs at which the whole volume is synced; see manyLogs.
const manyNewLogs = 64

// open creates the directory if it is missing. It reads partition.metadata, or prepares that file when the id is known.
func (i *identity) open(id uuid.UUID) error {
	file := filepath.Join(i.dir.Path(), checkpoint.PartitionFile)
	m, err := checkpoint.ReadPartitionMetadata(i.fs, file)
	if err != nil {
		there, err := vfs.Exists(i.fs, i.dir.Path())
		if err != nil {
			return err
		}
		i.unsyncedDir = !there
	}
	switch {
	case i.unsyncedDir:
		if err := i.fs.MkdirAll(i.dir.Path(), vfs.DirMode); err != nil || id.IsZero() {
			return err
		}
		return i.stage(id)
	case errors.Is(err, fs.ErrNotExist) && id.IsZero():
		// The process before may have died before it put the file in place. Whole, it is right.
		// It is written again, because its sync may have failed.
		if m, err = checkpoint.ReadPartitionMetadata(i.fs, vfs.StagedName(file)); err == nil {
			return i.stage(m.TopicID)
		}
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return i.stage(id)
	case errors.As(err, new(*checkpoint.Error)):
		return &CorruptError{Dir: i.dir.Path(), File: checkpoint.PartitionFile, Offset: -1, Err: err}
	case err != nil:
		return err
	case !id.IsZero() && id != m.TopicID:
		return &TopicIDError{Dir: i.dir.Path(), Stored: m.TopicID.String(), Assigned: id.String()}
	}
	i.topicID = m.TopicID
	return nil
}

// stage takes the id of a new log, whose file is put in place later. A full disk
// does not keep a log from being made.
func (i *identity) stage(id uuid.UUID) error {
	i.topicID, i.topicIDUnsaved = id, true
	err := checkpoint.StagePartitionMetadata(i.fs, filepath.Join(i.dir.Path(), checkpoint.PartitionFile), checkpoint.PartitionMetadata{TopicID: id})
	if err = storageError(i.dir.Path(), "create", err); errors.Is(err, ErrNoSpace) {
		i.logger.Warn("no disk space for partition.metadata; it is written later", "partition", i.name, "err", err)
		return nil
	}
	return err
}

// save writes partition.metadata so that it survives a power cut; flushMu is held.
func (i *identity) save(dir string, id uuid.UUID) error {
	err := checkpoint.WritePartitionMetadata(i.fs, filepath.Join(dir, checkpoint.PartitionFile), checkpoint.PartitionMetadata{TopicID: id})
	if err != nil {
		return storageError(dir, "write topic id", err)
	}
	i.markSynced(id, false)
	return nil
}

// unsyncedLocked returns the topic id unless it is durable, and whether the directory's name needs a sync.
func (i *identity) unsyncedLocked() (topicID uuid.UUID, newDir bool) {
	if i.topicIDUnsaved {
		topicID = i.topicID
	}
	return topicID, i.unsyncedDir
}

// markSynced notes that the topic id, unless it is Zero, and the directory's name are durable.
func (i *identity) markSynced(topicID uuid.UUID, dir bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if topicID != uuid.Zero && topicID == i.topicID {
		i.topicIDUnsaved = false
	}
	if dir {
		i.unsyncedDir = false
	}
}

// IsNew reports whether SyncNewLogs has something to do for this log.
func (l *Log) IsNew() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	id, dir := l.identity.unsyncedLocked()
	return l.draft.gone == nil && (id != uuid.Zero || dir)
}

// SyncNewLogs makes new logs whose directories stand in dir survive a power cut, and all
// other names in dir. Of many logs it syncs the volume twice instead of several files of
// each. The logs are used meanwhile. After an error some of them are not durable yet, and
// their next flush sees to it.
func SyncNewLogs(fsys vfs.FS, dir string, logs []*Log) error {
	if len(logs) >= manyNewLogs {
		if err := syncNewTogether(fsys, dir, logs); !errors.Is(err, errVolumeUnsynced) {
			return err
		}
	}
	if err := saveTopicIDs(logs); err != nil {
		return err
	}
	if err := fsys.SyncDir(dir); err != nil {
		return diskError(dir, "create", syncError(err))
	}
	for _, l := range logs {
		l.identity.markSynced(uuid.Zero, true)
	}
	return nil
}

// saveTopicIDs takes several logs at a time, and begins no more after an error.
func saveTopicIDs(logs []*Log) error {
	for group := range slices.Chunk(logs, parallelSyncs) {
		errs := make([]error, len(group))
		clock.All(group[0].clock, len(group), clock.Parallelism(group[0].clock, parallelSyncs), func(i int) {
			errs[i] = group[i].identity.install(group[i].identity.save)
		})
		if err := cmp.Or(errs...); err != nil {
			return err
		}
	}
	return nil
}

// syncNewTogether is SyncNewLogs of many logs.
func syncNewTogether(fsys vfs.FS, dir string, logs []*Log) error {
	if err := fsys.SyncVolume(dir); err != nil {
		return errVolumeUnsynced
	}
	// What was staged is complete on disk.
	for _, l := range logs {
		if err := l.identity.install(l.identity.commit); err != nil {
			return err
		}
	}
	if err := fsys.SyncVolume(dir); err != nil {
		return errVolumeUnsynced
	}
	for _, l := range logs {
		l.identity.markSynced(l.TopicID(), true)
	}
	return nil
}

// commit puts a staged partition.metadata in place; flushMu is held.
func (i *identity) commit(dir string, id uuid.UUID) error {
	file := filepath.Join(dir, checkpoint.PartitionFile)
	there, err := vfs.Exists(i.fs, vfs.StagedName(file))
	switch {
	case err != nil:
	case !there: // there was no room for it
		return i.save(dir, id)
	default:
		err = vfs.CommitStaged(i.fs, file)
	}
	return storageError(dir, "write topic id", err)
}

// install calls save for a topic id that is not durable yet, while the log cannot be renamed or closed.
func (i *identity) install(save func(dir string, id uuid.UUID) error) error {
	i.flushMu.Lock()
	defer i.flushMu.Unlock()
	i.mu.Lock()
	id, _ := i.unsyncedLocked()
	gone := i.view.Load().gone != nil
	i.mu.Unlock()
	if gone || id == uuid.Zero {
		return nil
	}
	return save(i.dir.Path(), id)
}

// sync syncs the topic id and the name of the log's directory.
func (i *identity) sync(w *flushWork) error {
	if !w.topicID.IsZero() {
		if err := i.save(w.dir, w.topicID); err != nil {
			return err
		}
	}
	if w.newDir {
		return syncError(i.fs.SyncDir(filepath.Dir(w.dir)))
	}
	return nil
}

// TopicID is the topic's id, Zero when it is not known.
func (l *Log) TopicID() uuid.UUID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.identity.topicID
}

// AssignTopicID gives a log the id of its topic, and stores it in
// partition.metadata when the log had none. *TopicIDError: the directory belongs to
// another topic.
func (l *Log) AssignTopicID(id uuid.UUID) error {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	l.mu.Lock()
	err := l.draft.gone
	before := l.identity.topicID
	if err == nil && before.IsZero() {
		l.identity.topicID, l.identity.topicIDUnsaved = id, true
	}
	l.mu.Unlock()
	switch {
	case err != nil:
		return err
	case before == id:
		return nil
	case !before.IsZero():
		return &TopicIDError{Dir: l.Dir(), Stored: before.String(), Assigned: id.String()}
	}
	return l.identity.save(l.Dir(), id)
}
