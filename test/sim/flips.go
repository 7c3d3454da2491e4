package sim

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

// unverifiedFor is how long appends are assumed to stay in the page cache, so that no flip reaches them.
const unverifiedFor = time.Second

// walk lists the files below a directory, in the order of their names.
func walk(disk *memfs.FS, dir string, visit func(name string, info fs.FileInfo)) error {
	entries, err := disk.ReadDir(dir)
	for _, e := range entries {
		if err != nil {
			break
		}
		var info fs.FileInfo
		if name := path.Join(dir, e.Name()); e.IsDir() {
			err = walk(disk, name, visit)
		} else if info, err = e.Info(); err == nil {
			visit(name, info)
		}
	}
	return err
}

func (n *node) flipBits() {
	for range 1 + n.w.random().IntN(4) {
		n.flipBit()
	}
	n.raiseCleanerCheckpoints()
}

// raiseCleanerCheckpoints turns one digit in each of these files into a higher one. Random flips rarely leave such a valid entry.
func (n *node) raiseCleanerCheckpoints() {
	for _, dir := range n.logDirs() {
		name := path.Join(dir, checkpoint.CleanerOffsetFile)
		raw, err := vfs.ReadFile(n.disk, name)
		if err != nil || len(raw) <= len("0\n0\n") {
			continue
		}
		pos, bit := len(raw)-2-n.w.random().IntN(2), uint(n.w.random().IntN(3)) // the last two digits of the last entry
		if was, now := raw[pos], raw[pos]|1<<bit; '0' <= was && was < now && now <= '9' && n.spendFlip(name, nil, false) {
			n.flipAt(name, pos, bit)
		}
	}
}

// fieldEnds are the lowest bytes of the fields in an index entry, where a flip leaves a plausible value.
var fieldEnds = map[string][]int{".index": {3, 7}, ".timeindex": {7, 11}, ".txnindex": {9, 17, 25, 33}}

// flipBit damages any file. It chooses the type first, so that the many indexes do not crowd out the few checkpoints.
func (n *node) flipBit() {
	w, dirs := n.w, n.logDirs()
	if n.id > voters { // a voter cannot notice every change of its votes and log
		dirs = append(dirs, logDir)
	}
	byType := map[string][]string{}
	for _, dir := range dirs {
		w.must(walk(n.disk, dir, func(name string, info fs.FileInfo) {
			unused := strings.Contains(name, "-stray/") || isDeletedFile(name)
			if info.Size() > 0 && !unused {
				kind := strings.TrimLeft(info.Name(), "0123456789-")
				byType[kind] = append(byType[kind], name)
			}
		}))
	}
	types := slices.Sorted(maps.Keys(byType))
	files := byType[oneOf(w.random(), types...)]
	if often := byType[oneOf(w.random(), ".log", ".log", ".txnindex", "", "")]; often != nil {
		files = often
	}
	name := oneOf(w.random(), files...)
	if w.oneIn(3) { // the newest file is the one that starts and truncations read
		name = files[len(files)-1]
	}
	raw, err := vfs.ReadFile(n.disk, name)
	w.must(err)
	pos, bit := w.random().IntN(len(raw)), uint(w.random().IntN(1+w.random().IntN(8)))
	if ends := fieldEnds[path.Ext(name)]; ends != nil && !w.oneIn(3) {
		pos = min(pos-pos%(ends[len(ends)-1]+1)+oneOf(w.random(), ends...), len(raw)-1)
	}
	l, records := w.ledgerOf(name), strings.Contains(path.Base(name), ".log") // also while it is being compacted
	if records && n.awaitsRewrite(path.Dir(name)) {
		return
	}
	if l != nil && records {
		pos = l.pickByte(n, name, raw, bit)
	}
	if pos >= 0 && n.spendFlip(name, l, records) {
		n.flipAt(name, pos, bit)
	}
}

func (n *node) flipAt(name string, pos int, bit uint) {
	n.logger.Info("- bit flipped", "file", name, "position", pos, "bit", bit)
	n.w.count.Flips++
	n.flippedFiles = append(n.flippedFiles, name)
	n.w.must(n.disk.FlipBit(name, int64(pos), bit))
}

// takesFlipForLostWrite reports whether an error is about a flip in a file that was closed before its sync. The node
// cannot tell that from a write that the disk has lost.
func (n *node) takesFlipForLostWrite(err error) bool {
	isNamed := func(file string) bool { return strings.Contains(err.Error(), file+" ") }
	return errors.Is(err, vfs.ErrLostWrite) && slices.ContainsFunc(n.flippedFiles, isNamed)
}

// spendFlip reports whether the fault budget allows damage to a file, and notes it. l is nil for a file outside a log.
func (n *node) spendFlip(name string, l *ledger, records bool) bool {
	if n.volumeOf(name) == nil {
		n.metadataFlipped, n.identityFlipped = true, n.identityFlipped || path.Base(name) == checkpoint.MetaFile
		return true
	}
	if n.w.isSingle() {
		n.identityFlipped = n.identityFlipped || path.Base(name) == checkpoint.MetaFile
		return n.w.survivesAlone(name)
	}
	affected := n.w.ledgers
	overwritten := slices.ContainsFunc(affected, func(l *ledger) bool { return l.notes(n).overwritten })
	if overwritten && path.Base(name) == checkpoint.RecoveryPointFile { // see backup.unlisted
		return false
	}
	if l != nil {
		affected = []*ledger{l}
		if l.t.wild || records && l.needsWhole(n) {
			return false
		}
		// The index of a transaction whose marker lies beyond damaged records cannot be checked, and is trusted.
		notes, index := l.notes(n), strings.Contains(name, ".txnindex")
		if index && notes.corrupt || records && notes.wrongAborts {
			return false
		}
		notes.wrongAborts = notes.wrongAborts || index
	}
	if slices.ContainsFunc(affected, func(l *ledger) bool { return !l.canSpare(n) }) {
		return false
	}
	for _, l := range affected {
		l.notes(n).flipped = true
		l.notes(n).corrupt = l.notes(n).corrupt || records
	}
	n.identityFlipped = n.identityFlipped || path.Base(name) == checkpoint.MetaFile
	return true
}

// needsWhole reports whether another replica of a compacted log has damaged records already. Replicas that have compacted
// differently cannot patch each other, and a log is replaced only while two others are in sync.
func (l *ledger) needsWhole(n *node) bool {
	return l.compacted && slices.ContainsFunc(l.w.nodes, func(o *node) bool { return o != n && l.notes(o).corrupt })
}

// pickByte chooses a byte of a segment, often the lowest of a field in a batch header. It returns -1 for damage that
// the manual lists as undetected.
func (l *ledger) pickByte(n *node, name string, raw []byte, bit uint) int {
	w := l.w
	var batches []batch.Batch
	var starts []int
	for b, rest, err := batch.Next(raw); err == nil; b, rest, err = batch.Next(rest) {
		batches, starts = append(batches, b), append(starts, len(raw)-len(rest)-len(b))
	}
	if len(batches) == 0 {
		return -1
	}
	i := w.random().IntN(len(batches))
	b, at := batches[i], w.random().IntN(len(batches[i]))
	switch w.random().IntN(4) {
	case 0: // offset, length, leader epoch, magic, attributes, last offset, timestamp, count
		at = oneOf(w.random(), 7, 7, 11, 15, 16, 22, 26, 42, 60)
	case 1: // producer id, its epoch, sequence
		at = oneOf(w.random(), 49, 50, 50, 52, 56)
	}
	if r := l.replicaOn(n); r != nil && b.BaseOffset() >= r.Log().Local().ActiveBase() || strings.Contains(name, "-future/") && n.up {
		if written := l.notes(n).written[b.BaseOffset()]; written.run == n.run && w.clock.Now().Sub(written.at) <= unverifiedFor {
			return -1
		}
	}
	if unchecked := at < 8 || at >= 12 && at < 16; unchecked && b.NextOffset() >= l.checkpointedHighWatermark(n, name) {
		return -1
	}
	if at < 8 && l.compacted && l.staysInGap(batches, i, b.BaseOffset()^int64(1)<<(uint(7-at)*8+bit)) {
		return -1
	}
	return starts[i] + at
}

// awaitsRewrite reports whether recovery has just read a log, which is then still in the page cache. A change at that
// time looks like a write that never reached the disk, and rightly takes the directory offline.
func (n *node) awaitsRewrite(folder string) (awaits bool) {
	if !n.up || n.dirs == nil {
		return false
	}
	n.dirs.Logs(func(_ checkpoint.TopicPartition, log *storage.Log, _ *dirs.Dir, _ bool) bool {
		awaits = log.Dir() == folder && log.AwaitsRewrite()
		return !awaits
	})
	return awaits
}

// checkpointedHighWatermark returns what a start would know to be committed of the log that holds a file.
func (l *ledger) checkpointedHighWatermark(n *node, file string) int64 {
	offsets, err := checkpoint.ReadOffsets(n.disk, path.Join(n.volumeOf(file).path, checkpoint.HighWatermarkFile))
	if err != nil { // missing or damaged, for the start too
		return 0
	}
	return offsets[l.t.key()]
}

// staysInGap reports whether a batch would still lie between its neighbours with another base offset.
func (l *ledger) staysInGap(batches []batch.Batch, i int, base int64) bool {
	last := base + int64(batches[i].LastOffsetDelta())
	return base >= 0 && (i == 0 || base > batches[i-1].LastOffset()) && (i == len(batches)-1 && last < l.end() || i+1 < len(batches) && last < batches[i+1].BaseOffset())
}

var (
	restoredIdentity = allowance{name: "restored meta.properties", perSeed: 0.09, perMirrorSeed: 0.15}
	removedMetadata  = allowance{name: "moved damaged metadata away", perSeed: 0.015}
)

// namesFile reports whether an operator who reads err is led to a file or folder.
func namesFile(err error, name string) bool {
	return strings.Contains(err.Error(), name) // lint: this checks the message itself, whatever its wording
}

// fixRefusedStart does what the manual prescribes for an operator whose node refuses to run on a damaged meta.properties or metadata
// log. It reports whether the node had such damage, and its error names the place.
func (n *node) fixRefusedStart(err error) bool {
	switch {
	case n.identityFlipped && namesFile(err, checkpoint.MetaFile):
		n.w.countAct(restoredIdentity, err)
		n.identityFlipped = false
		n.w.must(n.writeIdentity(logDir, dirOf(n.id)))
		for _, v := range n.volumes {
			n.w.must(n.writeIdentity(v.path, v.id))
		}
	case n.metadataFlipped && namesFile(err, metalog.PartitionDir):
		n.w.countAct(removedMetadata, err)
		n.metadataFlipped = false
		n.w.must(n.disk.RemoveAll(path.Join(logDir, metalog.PartitionDir)))
	default:
		return false
	}
	return true
}
