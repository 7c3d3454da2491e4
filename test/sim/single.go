package sim

import (
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strings"

	"weir/internal/common/base/vfs/memfs"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/journal"
)

// A single node has no replica to repair from, so its hazards are those that the manual says it survives alone.

// drawSingleStorage puts some storage runs on a single node.
func (s *Settings) drawSingleStorage(seed uint64) {
	const every = 9
	if !s.Storage || s.Mirrored || seed%every != 0 || slices.Contains(s.Logs.Topics, lossyTopic) {
		return
	}
	s.useSingleNode()
	s.Balance, s.Detection, s.Logs.Hazards = false, "", append(s.Logs.Hazards, powerHazard)
}

func (w *World) isSingle() bool { return w.set.Nodes == 1 }

// survivesAlone reports whether a node gets over damage to a file without another replica.
func (w *World) survivesAlone(name string) bool {
	switch file := path.Base(name); {
	case file == checkpoint.RecoveryPointFile: // without it, a torn write looks like damaged records
		return false
	case strings.HasPrefix(file, journal.FilePrefix): // after a power cut, it has the only copy of the last records
		return false
	case file == checkpoint.LogStartFile, file == ".weir-inventory": // the only two copies of the log starts
		w.damagedStarts = cmp.Or(w.damagedStarts, file)
		return w.damagedStarts == file
	default:
		return !strings.Contains(file, ".log") && file != "partition.metadata"
	}
}

// spendDisk reports whether the fault budget allows the loss of a disk, and notes it. A single node loses the partitions on that
// disk, which must work again from offset 0, and nothing of the others.
func (n *node) spendDisk(v *volume) bool {
	w := n.w
	if !w.isSingle() || w.set.Tiered { // a tiered node would have to be restored from the bucket
		allowed := w.mayDestroy(n)
		if allowed {
			n.forgetHeld()
		}
		return allowed
	}
	w.count.Events.add("single node: lost disks")
	w.must(walk(n.disk, v.path, func(name string, _ fs.FileInfo) {
		if l := w.ledgerOf(name); l != nil {
			l.assured, l.notes(n).held, l.notes(n).missedDeletion = 0, 0, true
		}
	}))
	return true
}

// restoreWhole backs up all directories of a stopped node, and restores them at once into empty ones.
func (n *node) restoreWhole() {
	if n.hasDeadVolume() {
		return
	}
	w, saved := n.w, memfs.New()
	n.logger.Info("- whole node restored")
	w.count.Events.add("single node: restored backups")
	for _, dir := range append(n.logDirs(), logDir) {
		w.must(copyFiles(saved, n.disk, dir, true))
		w.must(n.disk.RemoveAll(dir))
		w.must(copyFiles(n.disk, saved, dir, true))
	}
	w.must(n.disk.SyncVolume(logDir))
	n.mount(n.disk.Crash(nil))
}

var trimmedDamage = allowance{name: "single node: trimmed damaged records", perSeed: 0.02}

// damageOnlyReplica flips a bit in the oldest segment of an idle log. The node must refuse to serve it, report it, and serve
// the later segments after a trim.
func (l *ledger) damageOnlyReplica() {
	w, n := l.w, l.w.node(1)
	w.pass(2 * unverifiedFor)
	r := l.inSync(n)
	if w.err != nil || r == nil || len(r.Log().Local().Segments()) < 2 {
		return
	}
	oldest, next := r.Log().Local().Segments()[0], r.Log().Local().Segments()[1].BaseOffset()
	n.flipAt(oldest.LogPath(), int(oldest.Size())-1, 0)
	if l.checkReadable(n, r, l.end()) == nil {
		w.fail("%s is read past the damage before offset %d", l.t.name, next)
	}
	w.await(func() bool {
		report, err := n.replicas.Damage()
		return err == nil && report.Total > 0
	}, "the damage is not reported")
	w.countAct(trimmedDamage, l.t.name)
	w.awaitProgress(func() error {
		l.deleteBefore(n.id, next)
		return w.checkAllSettled()
	})
}
