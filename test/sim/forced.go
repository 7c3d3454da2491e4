package sim

import (
	"bytes"
	"io/fs"
	"path"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/logend"
	"weir/internal/node/storage"
	"weir/internal/node/storage/segment"
)

// The reasons for which a partition may need an operator's election although all its brokers run. In the last three an open
// replica holds every committed record, but no file shows that.
var (
	forcedLoss       = allowance{name: "election: no open replica is complete", perSeed: 0.002, perMirrorSeed: 0.005}
	forcedPastTail   = allowance{name: "election: a damaged log has an uncommitted tail", perSeed: 0.002, perMirrorSeed: 0.005}
	forcedPastHeader = allowance{name: "election: a damaged end looks longer", perSeed: 0.001, perMirrorSeed: 0.002}
	forcedPastEnd    = allowance{name: "election: a damaged end is unknown", perSeed: 0.001, perMirrorSeed: 0.002}
)

// forceElection requests an unclean election if a damaged replica may hold acknowledged records that no intact one has.
func (l *ledger) forceElection() bool {
	w, p := l.w, l.t.newest
	if p.Leader >= 0 || slices.ContainsFunc(p.Replicas, func(id int32) bool { return !w.node(id).serving() }) {
		return false
	}
	var reasons []allowance
	for _, id := range p.Replicas {
		if reason, blocks := l.explainWait(w.node(id)); blocks {
			reasons = append(reasons, reason)
		}
	}
	if len(reasons) == 0 {
		return false
	}
	w.countAct(reasons[0], l.t.name)
	w.askController(&kmsg.ElectLeadersRequest{
		Version: 2, ElectionType: 1, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: l.t.topic, Partitions: []int32{l.t.id.Partition}}},
	})
	return true
}

// explainWait returns why a damaged replica holds up the election, if it does. It fails the run if its files show that it need not.
func (l *ledger) explainWait(n *node) (reason allowance, blocks bool) {
	if n.logOf(l.t) != nil || !l.notes(n).flipped && n.saved == nil {
		return reason, false
	}
	reach, known := n.replicas.DamagedReach(l.t.id.Topic, l.t.id.Partition, l.t.newest.LeaderEpoch)
	end, intact := l.findIntactEnd(n)
	n.logger.Info("- damaged replica", "partition", l.t.name, "reach", reach, "known", known, "end", end, "intact", intact)
	switch {
	case known && l.isCovered(reach):
		return reason, false
	case intact && l.isCovered(end):
		l.w.fail("node %d holds up the election of %s with %+v (known: %t), but its files end at %+v", n.id, l.t.name, reach, known, end)
		return reason, false
	case !l.hasOpenLog(func(log *storage.Log) bool { return l.findFork(log) >= l.end() }):
		return forcedLoss, true
	case !known:
		return forcedPastEnd, true
	case intact || l.notes(n).wrote(reach.Offset-1, reach.Epoch):
		return forcedPastTail, true
	}
	return forcedPastHeader, true
}

func (l *ledger) hasOpenLog(matches func(*storage.Log) bool) bool {
	return slices.ContainsFunc(l.w.nodes, func(n *node) bool { return n.logOf(l.t) != nil && matches(n.logOf(l.t)) })
}

// isCovered reports whether an open replica would win against a log with this end.
func (l *ledger) isCovered(other logend.End) bool {
	return l.hasOpenLog(func(log *storage.Log) bool {
		end := logend.End{Epoch: logend.NoEpoch, Offset: log.LogEnd()}
		if epoch, ok := log.EpochAt(end.Offset); ok {
			end.Epoch = epoch
		}
		if epoch, ok := log.EpochAt(end.Offset - 1); ok && log.HighWatermark() < end.Offset {
			end.Epoch = epoch
		}
		return end.Covers(other)
	})
}

// findIntactEnd returns where a replica's files end, if each of its folders ends as the node wrote it.
func (l *ledger) findIntactEnd(n *node) (end logend.End, intact bool) {
	end.Epoch = logend.NoEpoch
	for _, dir := range n.logDirs() {
		var newest string
		l.w.must(walk(n.disk, dir, func(name string, info fs.FileInfo) {
			if base, _, _, ok := segment.ParseName(info.Name()); ok && path.Ext(name) == ".log" && l.w.ledgerOf(name) == l {
				if end.Offset = max(end.Offset, base); info.Size() > 0 {
					newest = name
				}
			}
		}))
		if newest == "" {
			continue
		}
		raw, err := vfs.ReadFile(n.disk, newest)
		l.w.must(err)
		last, ok := l.notes(n).findLast(raw)
		// No checksum covers a batch's offset and epoch, so the one before it has to confirm them.
		if before := raw[:len(raw)-len(last.Batch)]; ok && len(before) > 0 {
			_, ok = l.notes(n).findLast(before)
		}
		if !ok {
			return end, false
		}
		end = logend.End{Epoch: max(end.Epoch, last.LeaderEpoch()), Offset: max(end.Offset, last.NextOffset())}
	}
	return end, true
}

// findLast returns the written batch with which some bytes end.
func (r *replicaNotes) findLast(raw []byte) (writtenBatch, bool) {
	for _, b := range r.written {
		if bytes.HasSuffix(raw, b.Batch) {
			return b, true
		}
	}
	return writtenBatch{}, false
}
