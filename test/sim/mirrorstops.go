package sim

import (
	"slices"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/api"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// checkMirrorReports makes a broker check each stop that it reports.
func (n *node) checkMirrorReports(reports []api.Report) {
	isStatus := func(r api.Report) bool { return r.Key == mirror.StatusKey.Name() && r.Topics != nil }
	r := &reports[slices.IndexFunc(reports, isStatus)]
	n.mirrors = r.Topics(nil) // the status is the same for every caller
	r.Topics = func(*api.Call) func(*image.Topic) any {
		return func(t *image.Topic) any { return n.reportMirror(t.ID) }
	}
}

// reportMirror returns the checked status of the partitions of a mirror topic that the node leads.
func (n *node) reportMirror(topic uuid.UUID) []mirror.Status {
	statuses := n.mirrors(&image.Topic{ID: topic}).([]mirror.Status)
	for _, s := range statuses {
		l := n.w.ledgerByID(topic, s.Partition)
		if log := n.logOf(l.t); s.Stop.Cause != "" && log != nil && !n.cut && !l.mirror.dropping && !l.mirror.cannotKeep(s, log) {
			if err := l.mirror.checkStop(s, log.LogEnd()); err != nil {
				n.w.fail("node %d: %s: %v", n.id, l.t.name, err)
			}
		}
	}
	return statuses
}

// mirrorStatus returns what the node reports about a partition, if it leads it.
func (n *node) mirrorStatus(l *ledger) (mirror.Status, bool) {
	if n.up {
		for _, s := range n.reportMirror(l.t.id.Topic) {
			if s.Partition == l.t.id.Partition {
				return s, true
			}
		}
	}
	return mirror.Status{}, false
}

// checkStops looks for stops that nobody has asked about.
func (n *node) checkStops() {
	for _, l := range n.w.ledgers {
		if l.isMirror() && l.t.newest.Leader == n.id {
			n.mirrorStatus(l)
		}
	}
}
