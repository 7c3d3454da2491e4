package sim

import (
	"io/fs"
	"path"
	"slices"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/segment"
)

// An operator frees disks by removing the oldest segment files of stopped nodes. Their records may be given up unless
// a replica keeps them and stays in sync. That excuses no other loss, and the partition gets no help with its election.

// drawPrefixRemoval adds that hazard to some storage runs.
func (s *Settings) drawPrefixRemoval(seed uint64) {
	const every = 5
	if s.Storage && !s.Tiered && !s.Mirrored && s.Nodes > 1 && seed%every == 0 {
		s.Logs.Hazards = append(s.Logs.Hazards, prefixHazard, prefixHazard) // twice, since it is often not possible
	}
}

// keptPrefix is a prefix that was removed from all replicas but one.
type keptPrefix struct {
	keeper *node
	end    int64
}

// removePrefix restarts the replicas without their oldest segments. Often one replica keeps them.
func (l *ledger) removePrefix() {
	w := l.w
	start, found := l.findSharedBoundary()
	if !found || l.t.wild {
		return
	}
	keeper := w.node(oneOf(w.random(), l.t.newest.Replicas...))
	switch w.random().IntN(3) {
	case 0:
		w.count.Events.add("prefixes removed from all replicas")
		l.mayStart = max(l.mayStart, start)
		keeper = nil
	case 1:
		w.count.Events.add("prefixes kept only by a lagging replica")
		keeper.halt(false, w.between(400, 900))
	default:
		w.count.Events.add("prefixes kept only by a live replica")
	}
	l.kept = keptPrefix{keeper, start}
	for _, id := range l.t.newest.Replicas {
		if n := w.node(id); n != keeper {
			l.restartWithoutPrefix(n, start)
		}
	}
}

func (l *ledger) restartWithoutPrefix(n *node, start int64) {
	w := l.w
	l.notes(n).awaitsRemoval = true
	n.beforeStart = append(n.beforeStart, func() {
		l.notes(n).awaitsRemoval = false
		l.removeSegments(n, start)
	})
	w.after(w.between(200, 260), func() { // so that records are committed without a keeper that has stopped
		switch {
		case w.healed || !n.up:
		case w.oneIn(2):
			n.shutDown()
		default:
			n.halt(false, n.downtime())
		}
	})
}

// releasePrefix lets a removed prefix go once its keeper has left the ISR.
func (l *ledger) releasePrefix() {
	keeper, p := l.kept.keeper, l.t.newest
	if keeper == nil {
		return
	}
	if l.inSync(keeper) == nil || p.Directory(keeper.id) == uuid.DirLost {
		l.mayStart = max(l.mayStart, min(l.kept.end, l.end()))
		l.kept = keptPrefix{}
	}
}

// lacksPrefix reports whether a replica lacks removed segments that another may have, or is about to.
func (l *ledger) lacksPrefix(n *node) bool {
	log := n.logOf(l.t)
	return l.notes(n).awaitsRemoval || (log != nil && log.StoredLogStart() < log.LogStart())
}

// findSharedBoundary returns the lowest stable offset at which all replicas have ended a segment. It finds none unless
// all are intact and in sync.
func (l *ledger) findSharedBoundary() (int64, bool) {
	replicas := l.t.newest.Replicas
	counts := map[int64]int{}
	for _, id := range replicas {
		n := l.w.node(id)
		r := l.inSync(n)
		if r == nil || !n.serving() || l.notes(n).flipped || n.hasDeadVolume() || l.lacksPrefix(n) {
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
			l.notes(n).removedBelow = start
			n.logger.Info("- segment removed", "file", names[i])
			l.w.must(n.disk.Remove(names[i]))
			l.w.must(n.disk.SyncDir(path.Dir(names[i])))
		}
	}
}
