package adopt

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
)

// Undo returns a converted or half converted node to ZooKeeper mode, unless it has started. It completes an interrupted run.
func (r *Report) Undo(n Node) {
	const title = "the conversion cannot be undone"
	r.outcome = outcomeUnchanged
	unlock, err := lockDirs(n.FS, n.dirs())
	if err != nil {
		r.add(Broken, title, "%v", err)
		return
	}
	defer unlock()
	all, err := readDirectories(n)
	if err == nil {
		err = checkUndo(n, all)
	}
	if err != nil {
		r.add(Broken, title, "%v", err)
		return
	}
	converted := slices.DeleteFunc(all, func(d *directory) bool { return d.adoption == nil })
	if len(converted) == 0 {
		r.outcome = "No conversion was found in " + strings.Join(n.dirs(), ",") + "; nothing was changed."
	} else if err := undo(n.FS, converted); err != nil {
		r.add(Broken, titleWriteFailed, "%v", err)
		r.outcome = "Stop: the undo is incomplete. Remove the cause and run it again."
	} else {
		r.outcome = "Undone. Return to ZooKeeper mode only if no other broker of the cluster has started since its conversion."
	}
}

func checkUndo(n Node, all []*directory) error {
	started, err := hasStarted(n, all)
	switch {
	case err != nil:
		return err
	case started && n.Config.Broker:
		return errors.New("this node has started, so its logs may hold leader epochs and producer ids that ZooKeeper does not know. " +
			"Apache Kafka can take it over in KRaft mode (docs/operate/migration.md)")
	case started:
		return errors.New("this controller has started. ZooKeeper's own files are unchanged, but they are outdated once any broker has started. " +
			"If none has, move everything but ZooKeeper's files (version-2 and myid) out of " + n.Config.MetadataDir + ", hidden files included")
	}
	for _, d := range all {
		switch {
		case d.adoption == nil && d.meta.Version > 0:
			return fmt.Errorf("%s is in KRaft mode, and has no record of a conversion", d.path)
		case d.adoption != nil && all[0].adoption == nil:
			return fmt.Errorf("cannot tell whether the node has started: %s has no record of the conversion", all[0].path)
		case d.adoption != nil && d.adoption.HadMeta && d.meta.Version > 0:
			if _, err := n.FS.Stat(filepath.Join(d.path, oldMetaFile)); err != nil {
				return err
			}
		}
	}
	return nil
}

// undo first restores meta.properties, in the metadata directory before the others, so that the node no longer starts as a KRaft
// node. That directory's record goes last.
func undo(fsys vfs.FS, converted []*directory) error {
	for _, d := range converted {
		meta := filepath.Join(d.path, checkpoint.MetaFile)
		var err error
		switch {
		case d.meta.Version == 0:
			err = fsys.SyncDir(d.path) // an interrupted run may not have
		case d.adoption.HadMeta:
			err = copyFile(fsys, filepath.Join(d.path, oldMetaFile), meta)
		default:
			err = removeFiles(fsys, d.path, checkpoint.MetaFile)
		}
		if err != nil {
			return err
		}
	}
	for _, d := range slices.Backward(converted) {
		if err := removeAdded(fsys, d); err != nil {
			return err
		}
	}
	return nil
}

// removeAdded removes what the conversion, and any start that was refused, have added to a directory.
func removeAdded(fsys vfs.FS, d *directory) error {
	err := inParallel(slices.Sorted(maps.Keys(d.adoption.Stamped)), func(name string) error { return unstamp(fsys, d, name) })
	if err != nil {
		return err
	}
	if d.path == d.adoption.Dirs[0] {
		if err := fsys.RemoveAll(filepath.Join(d.path, metalog.PartitionDir)); err != nil {
			return err
		}
	}
	entries, err := fsys.ReadDir(d.path)
	if err != nil {
		return err
	}
	added := []string{oldMetaFile, vfs.StagedName(oldMetaFile), vfs.StagedName(checkpoint.MetaFile)}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".weir-") && e.Type().IsRegular() && e.Name() != format.AdoptionFile {
			added = append(added, e.Name())
		}
	}
	if err := removeFiles(fsys, d.path, added...); err != nil {
		return err
	}
	return removeFiles(fsys, d.path, format.AdoptionFile)
}

// unstamp returns a log's partition.metadata to its state before the conversion.
func unstamp(fsys vfs.FS, d *directory, name string) error {
	log, added := filepath.Join(d.path, filepath.Base(name)), []string{vfs.StagedName(checkpoint.PartitionFile)}
	file := filepath.Join(log, checkpoint.PartitionFile)
	stored, err := checkpoint.ReadPartitionMetadata(fsys, file)
	if err == nil && stored.TopicID.String() == d.adoption.Stamped[name] {
		if old := d.adoption.Replaced[name]; old == "" {
			added = append(added, checkpoint.PartitionFile)
		} else if stored.TopicID, err = uuid.Parse(old); err == nil {
			err = checkpoint.WritePartitionMetadata(fsys, file, stored)
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := removeFiles(fsys, log, added...); !errors.Is(err, fs.ErrNotExist) { // the operator may have moved the log away
		return err
	}
	return nil
}

// removeFiles durably removes those of the files that exist.
func removeFiles(fsys vfs.FS, dir string, names ...string) error {
	for _, name := range names {
		if err := fsys.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return fsys.SyncDir(dir)
}

// ExplainConflict returns the cause if err stopped a converted node that has never joined its cluster, and otherwise err.
func ExplainConflict(fsys vfs.FS, node *config.Node, err error) error {
	var conflict *metalog.HistoryError
	if !errors.As(err, &conflict) {
		return err
	}
	n := Node{FS: fsys, Config: node}
	all, unread := readDirectories(n)
	if unread != nil || all[0].adoption == nil {
		return err
	}
	if started, unread := hasStarted(n, all); started || unread != nil {
		return err
	}
	return fmt.Errorf("this node was converted with the export %s, but the quorum leader (node %d) was converted with another export, "+
		"or not at all: %s. No record was changed. All nodes need the same export: run weir adopt with --undo and then with --convert "+
		`on those that have the wrong one (docs/operate/migration.md, "From ZooKeeper mode")`,
		all[0].adoption.Export, conflict.Leader.ID, conflict.Evidence)
}
