package quorum

import "weir/internal/common/base/clockguard"

// observeTimestamp gives the clock guard the timestamp of a committed batch.
func (n *Node) observeTimestamp(epoch int32, timestampMs int64) {
	if n.o.ClockGuard == nil {
		return
	}
	author := clockguard.NoAuthor
	voters, _ := n.o.Log.Voters()
	switch l := n.o.Log.Leader(); {
	case n.o.Log.Led(epoch): // even if a later leader has committed it, its timestamp cannot confirm this clock
		author = n.o.NodeID
	case l.Epoch == epoch && l.ID >= 0 && l.ID != n.o.NodeID:
		author = l.ID
	case n.o.Core != nil && !n.o.SharedClock && voters.Len() > 1 && !n.o.Log.LedByAnother(epoch):
		author = clockguard.FormerSelf
	}
	n.o.ClockGuard.ObserveBatch(author, timestampMs)
}

// CheckClock lets the clock guard log its verdict, and resigns if only another controller's clock can settle it.
// Call it about once a second.
func (n *Node) CheckClock() {
	if n.o.ClockGuard == nil {
		return
	}
	l := n.o.Log.Leader()
	voters, _ := n.o.Log.Voters()
	if n.o.ClockGuard.Check(l.ID == n.o.NodeID && voters.Len() > 1) {
		n.o.Logger.Info("resigning as the active controller to compare the wall clock with another controller's", "epoch", l.Epoch)
		n.o.Log.Resign(l.Epoch)
	}
}
