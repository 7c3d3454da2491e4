package sim

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
)

// backup is a copy of a node's log directories.
type backup struct {
	files *memfs.FS
	ids   map[string]uuid.UUID // by directory
	notes map[*ledger]replicaNotes
	// unlisted means that the recovery points are damaged, or lack a compacted log. Copied over its later segments, a log
	// would look as if it had been compacted.
	unlisted bool
}

func (b *backup) holds(v *volume, l *ledger) bool {
	return l.w.exists(b.files, path.Join(v.path, l.t.name))
}

func (w *World) exists(disk *memfs.FS, name string) bool {
	found, err := vfs.Exists(disk, name)
	w.must(err)
	return found
}

func (w *World) backUpOrRestore(n *node) {
	if w.isSingle() {
		n.beforeStart = append(n.beforeStart, n.restoreWhole)
		w.stop(n)
		return
	}
	if n.saved == nil || w.oneIn(4) {
		w.nowOrBeforeStart(n, n.saveVolumes, n.saveVolumes)
		return
	}
	n.beforeStart = append(n.beforeStart, n.restoreVolumes)
	w.stop(n)
}

func (n *node) saveVolumes() {
	if n.hasDeadVolume() || n.identityFlipped {
		return
	}
	n.logger.Info("- backup taken")
	b := &backup{files: memfs.New(), ids: map[string]uuid.UUID{}, notes: map[*ledger]replicaNotes{}}
	for _, v := range n.volumes {
		b.ids[v.path] = v.id
		n.w.must(copyFiles(b.files, n.disk, v.path, true))
		points, err := checkpoint.ReadOffsets(b.files, path.Join(v.path, checkpoint.RecoveryPointFile))
		for _, l := range n.w.ledgers {
			_, listed := points[l.t.key()]
			b.unlisted = b.unlisted || b.holds(v, l) && (errors.As(err, new(*checkpoint.Error)) || l.compacted && !listed)
		}
	}
	for _, l := range n.w.ledgers {
		notes := *l.notes(n)
		notes.written = maps.Clone(notes.written)
		b.notes[l] = notes
	}
	n.saved = b
}

// restoreVolumes copies the backup of one or all directories back, into an empty directory or over what is there, and
// reboots the machine.
func (n *node) restoreVolumes() {
	w, b := n.w, n.saved
	if !w.mayDestroy(n) {
		return
	}
	volumes, over, keepTimes := n.volumes, w.oneIn(2), w.oneIn(2)
	over = over && !b.unlisted && !slices.ContainsFunc(w.ledgers, func(l *ledger) bool { return l.needsWhole(n) })
	if w.oneIn(3) {
		volumes = []*volume{oneOf(w.random(), volumes...)}
	}
	n.logger.Info("- backup restored", "directories", len(volumes), "first", volumes[0].path, "over", over, "times", keepTimes)
	w.count.Restores++
	n.forgetHeld()
	for _, v := range volumes {
		if !over {
			w.must(n.disk.RemoveAll(v.path))
		}
		w.must(copyFiles(n.disk, b.files, v.path, keepTimes))
		if over { // the files keep their birth times, so the manual asks for this
			w.must(n.disk.RemoveAll(path.Join(v.path, ".weir-flushed")))
		}
		v.id = b.ids[v.path]
	}
	for _, l := range w.ledgers {
		notes, then := l.notes(n), b.notes[l]
		notes.missedDeletion, notes.wrongAborts = true, notes.wrongAborts || then.wrongAborts
		notes.overwritten = notes.overwritten || then.overwritten || over
		notes.flipped, notes.corrupt = notes.flipped || then.flipped || over, notes.corrupt || then.corrupt || over // old and new segments may overlap
		if slices.ContainsFunc(volumes, func(v *volume) bool { return b.holds(v, l) }) {
			maps.Copy(notes.written, then.written)
		}
	}
	w.must(n.disk.SyncVolume(logDir))
	n.mount(n.disk.Crash(nil))
}

// copyFiles copies a tree as cp -r does, with or without the times of the files.
func copyFiles(to, from *memfs.FS, dir string, keepTimes bool) (err error) {
	note := func(e error) {
		if err == nil {
			err = e
		}
	}
	note(walk(from, dir, func(name string, info fs.FileInfo) {
		note(to.MkdirAll(path.Dir(name), 0o755))
		note(copyFile(to, from, name))
		if keepTimes {
			note(to.SetModTime(name, info.ModTime()))
		}
	}))
	return err
}
