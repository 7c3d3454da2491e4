package sim

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/storage"
)

// beginReversal suspends the checks of a partition that becomes a mirror, as an unclean election does, until a leader has dropped
// the records beyond the cut. earlier is nil unless the partition has been a mirror before.
func (m *mirrored) beginReversal(earlier *mirrored) error {
	l, starts := m.l, m.state.Starts
	if m.state.State != mirror.Truncating || int(l.t.id.Partition) >= len(starts) {
		return fmt.Errorf("it becomes a mirror in the state %s with the starts %v", m.state.State, starts)
	}
	start, common := starts[l.t.id.Partition], int64(0)
	if theirs := m.source.mirror; theirs != nil {
		common = theirs.state.Cuts[l.t.id.Partition].Offset
	} else if earlier != nil {
		common, m.accepted, m.deleted = earlier.state.Cuts[l.t.id.Partition].Offset, earlier.accepted, earlier.deleted
		l.w.count.Rejoins++
	}
	if start.Offset != common {
		return fmt.Errorf("it is reversed from offset %d, but the clusters agree below %d", start.Offset, common)
	}
	l.w.logger.Info("- reversing", "partition", l.t.name, "start", start, "end", l.end())
	m.start, m.dropping, m.disksLost, l.t.unclean = &start, true, l.w.count.LostDisks+l.w.count.Restores, start.Epoch
	return nil
}

// holdsDropped reports whether a log still ends with records that a reversal must drop. m may be nil.
func (m *mirrored) holdsDropped(log *storage.Log) bool {
	if m == nil || m.start == nil || log.LogEnd() <= m.start.Offset {
		return false
	}
	epoch, known := log.EpochAt(log.LogEnd() - 1)
	return known && epoch < m.start.Epoch || !known && m.dropping
}

// cannotKeep reports whether a stop is that of a later leader whose disk has kept it from making its copy.
func (m *mirrored) cannotKeep(s mirror.Status, log *storage.Log) bool {
	return s.Stop.Cause == mirror.Failed && m.mustDrop(log) && m.l.w.hadDiskFaults()
}

// mustDrop is holdsDropped, and includes a compacted log that has stayed behind the cut. m may be nil.
func (m *mirrored) mustDrop(log *storage.Log) bool {
	return m.holdsDropped(log) || m.active() && m.start != nil && m.l.compacted && 0 < log.LogEnd() && log.LogEnd() < m.start.Offset
}

func (w *World) hadDiskFaults() bool {
	c := &w.count
	return c.Full+c.Flips+c.LostDisks+c.Restores > 0
}

// checkDropped requires that no replica which may become the leader holds dropped records once the reversal is reported as done.
func (m *mirrored) checkDropped(n *node) {
	l, log := m.l, n.logOf(m.l.t)
	if m.state.State == mirror.Truncating || log == nil || n.cut || !m.holdsDropped(log) || !slices.Contains(l.t.newest.ISR, n.id) {
		return
	}
	if b, ok := l.w.check.meta.image.Broker(n.id); ok && b.Epoch == n.member.Epoch() {
		l.w.fail("node %d is in sync, but %s still has records from %d to %d that the reversal drops", n.id, l.t.name, m.start.Offset, log.LogEnd())
	}
}

// rewind cuts the model to what the first leader has left, and requires the rest to be kept aside.
func (m *mirrored) rewind(log *storage.Log) {
	l, o := m.l, log.Offsets()
	m.dropping = false
	if err := m.checkKept(min(m.start.Offset, o.LogEnd)); err != nil {
		l.w.fail("%s: %v", l.t.name, err)
	}
	l.w.count.Reversals++
	// The replicas of a compacted log empty it.
	if o.LogEnd < min(m.start.Offset, l.end(), l.assured) {
		if l.w.count.Recopied++; !l.compacted || o.LogEnd > 0 {
			l.w.fail("%s: a reversal from offset %d leaves the offsets %d to %d", l.t.name, m.start.Offset, o.LogStart, o.LogEnd)
		}
	}
	l.model, m.holds = l.prefix(min(o.LogEnd, l.end())), o.LogEnd > 0
	for i := range l.nodes {
		l.nodes[i].ledIn, l.nodes[i].held = 0, min(l.nodes[i].held, o.LogEnd)
	}
	l.w.logger.Info("- model rewound", "partition", l.t.name, "start", o.LogStart, "end", o.LogEnd)
}

// prefix returns the model as it was when it ended at an offset. Its batches count as copies, because their producers are gone.
func (m *model) prefix(end int64) *model {
	p := newModel(m.policy, m.first)
	p.records, p.mayStart, p.mustStart = slices.Clone(m.records[:end-m.first]), min(m.mayStart, end), min(m.mustStart, end)
	p.sawSlowClock = m.sawSlowClock
	for key, timeMs := range m.arrivals {
		if key.offset < end {
			p.arrivals[key] = timeMs
		}
	}
	var from, d *committedData
	for i, r := range p.records {
		if r.batch != from {
			from, d = r.batch, new(*r.batch)
			if d.copied = true; d.visibility == pending || d.decidedAt >= end {
				d.visibility, p.open[d.pid] = pending, append(p.open[d.pid], d)
			}
		}
		if p.records[i].batch = d; d.visibility != marker && !r.absent {
			p.byKey[r.key] = append(p.byKey[r.key], m.first+int64(i))
		}
	}
	return p
}

// checkKept requires that some disk has each committed record from an offset on, unless compaction, retention or a power cut took it.
func (m *mirrored) checkKept(from int64) error {
	l, kept := m.l, map[int64]bool{}
	// The first leader has made a copy. If that may be gone or damaged, a replica that has yet to make its own counts too.
	harmed := l.w.count.LostDisks+l.w.count.Restores > m.disksLost || l.t.unclean > m.start.Epoch || l.isDamaged()
	for _, n := range l.w.nodes {
		if err := n.readKept(l, kept, harmed); err != nil {
			return err
		}
	}
	for offset := max(from, l.mayStart); offset < min(l.end(), l.assured); offset++ {
		r, _ := l.at(offset)
		if kept[offset] {
			l.w.count.Dropped++
		} else if !l.mayLack(offset, l.w.clock.Now()) {
			return fmt.Errorf("the reversal has dropped %v at offset %d without a copy; kept are %v", r, offset, slices.Sorted(maps.Keys(kept)))
		}
	}
	return nil
}

func (l *ledger) isDamaged() bool {
	return slices.ContainsFunc(l.nodes, func(notes replicaNotes) bool { return notes.corrupt })
}

// metDamage reports whether an error comes from records that the simulation has damaged on the node.
func (n *node) metDamage(err error) bool {
	corrupt, ok := errors.AsType[*storage.CorruptError](err)
	return ok && slices.ContainsFunc(n.w.ledgers, func(l *ledger) bool { return l.notes(n).corrupt && path.Base(corrupt.Dir) == l.t.name })
}

// readKept adds the committed records that the node has set aside for a partition, and with orInLog those of its log.
func (n *node) readKept(l *ledger, kept map[int64]bool, orInLog bool) (err error) {
	visit := func(name string, _ fs.FileInfo) {
		folder := path.Base(path.Dir(name))
		aside := strings.HasPrefix(folder, l.t.name+".") && strings.HasSuffix(folder, "-stray")
		if path.Ext(name) != ".log" || !aside && (!orInLog || folder != l.t.name) {
			return
		}
		raw, failed := vfs.ReadFile(n.disk, name)
		err = errors.Join(err, failed)
		for b, rest, end := batch.Next(raw); end == nil && b.CheckCRC(); b, rest, end = batch.Next(rest) {
			for r, failed := range b.Records(nil) {
				if want, ok := l.at(r.Offset); ok && failed == nil && want.is(b, r) {
					kept[r.Offset] = true
				}
			}
		}
	}
	for _, dir := range n.logDirs() {
		failed := walk(n.disk, dir, visit)
		err = errors.Join(err, failed)
	}
	return err
}
