package sim

import (
	"io/fs"
	"path"
	"slices"

	"weir/internal/storage/segment"
)

// An operator frees disks by removing the oldest segment files of stopped nodes. Their records may be given up only if
// no replica keeps them.

// drawPrefixRemoval adds that hazard to some storage runs.
func (s *Settings) drawPrefixRemoval(seed uint64) {
	const every = 5
	if s.Storage && !s.Tiered && !s.Mirrored && s.Nodes > 1 && seed%every == 0 {
		s.Logs.Hazards = append(s.Logs.Hazards, prefixHazard, prefixHazard) // twice, since it is often not possible
	}
}

// removePrefix restarts the replicas without their oldest segments. Sometimes one replica keeps them.
func (l *ledger) removePrefix() {
	w := l.w
	start, found := l.findSharedBoundary()
	if !found || l.t.wild {
		return
	}
	var keeper int32
	if w.oneIn(3) {
		keeper = oneOf(w.random(), l.t.newest.Replicas...)
		w.count.Events.add("prefixes removed from all replicas but one")
	} else {
		l.mayStart = max(l.mayStart, start)
		w.count.Events.add("prefixes removed from all replicas")
	}
	for _, id := range l.t.newest.Replicas {
		n := w.node(id)
		if id != keeper {
			l.notes(n).flipped = keeper != 0 // so that the fault budget spares the keeper
			n.beforeStart = append(n.beforeStart, func() { l.removeSegments(n, start) })
		}
		if w.oneIn(2) {
			n.shutDown()
		} else {
			n.halt(false, n.downtime())
		}
	}
}

// findSharedBoundary returns the lowest stable offset at which all replicas have ended a segment. It finds none unless
// all are intact and in sync.
func (l *ledger) findSharedBoundary() (int64, bool) {
	replicas := l.t.newest.Replicas
	counts := map[int64]int{}
	for _, id := range replicas {
		n := l.w.node(id)
		r := l.inSync(n)
		if r == nil || !n.serving() || l.notes(n).flipped || n.hasDeadVolume() {
			return 0, false
		}
		for _, s := range r.Log().Local().Segments()[1:] {
			base := s.BaseOffset()
			counts[base]++
			if counts[base] == len(replicas) {
				return base, base <= l.lastStable()
			}
		}
	}
	return 0, false
}

// removeSegments removes the .log files before the segment that begins at start, unless that has gone meanwhile.
func (l *ledger) removeSegments(n *node, start int64) {
	for _, dir := range n.logDirs() {
		var names []string
		var bases []int64
		l.w.must(walk(n.disk, dir, func(name string, info fs.FileInfo) {
			base, _, _, ok := segment.ParseName(info.Name())
			if ok && path.Ext(name) == ".log" && path.Dir(name) == path.Join(dir, l.t.name) {
				names = append(names, name)
				bases = append(bases, base)
			}
		}))
		for i := range slices.Index(bases, start) {
			l.notes(n).lostPrefix = true
			n.logger.Info("- segment removed", "file", names[i])
			l.w.must(n.disk.Remove(names[i]))
			l.w.must(n.disk.SyncDir(path.Dir(names[i])))
		}
	}
}

// giveUpTailOfCutLogs is for a forced election in which the keeper of a removed prefix lacks the newest records. No log
// has both, so the operator keeps the longest intact one.
func (l *ledger) giveUpTailOfCutLogs() {
	var intactEnd int64
	var cutLogs, intactLogs int
	for _, id := range l.t.newest.Replicas {
		n := l.w.node(id)
		if log := n.logOf(l.t); log != nil {
			intactLogs++
			intactEnd = max(intactEnd, l.findFork(log))
		} else if l.notes(n).lostPrefix {
			cutLogs++
		}
	}
	if intactLogs == 1 && cutLogs == len(l.t.newest.Replicas)-1 && intactEnd < l.end() {
		l.assured = min(l.assured, intactEnd)
	}
}
