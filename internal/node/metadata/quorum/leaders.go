package quorum

import (
	"fmt"
	"slices"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

// recentElectionMs is longer than a broker waits for a leadership transfer.
const recentElectionMs = 10_000

// hasRecentElection reports whether a batch begins a leader epoch that brokers must not skip: in a transfer, the old
// and the new leader have to see the same change.
func (c committed) hasRecentElection(newestMs int64) bool {
	if newestMs-c.prov.TimestampMs > recentElectionMs {
		return false
	}
	return slices.ContainsFunc(c.records, func(v records.Versioned) bool {
		change, ok := v.Record.(*records.PartitionChangeRecord)
		return ok && change.Leader >= 0
	})
}

// tellLeaders logs why partitions have other leaders than before, a line for each
// reason: the active controller of all partitions, another node of those that it
// leads now. Why a broker was fenced is told by the controller that did it.
func (n *Node) tellLeaders(img *image.Image, d *image.Delta) {
	type sum struct {
		partitions, here int
		one              string
	}
	var order []string
	sums := map[string]*sum{}
	for _, c := range d.LeaderChanges(img) {
		s := sums[c.Because]
		if s == nil {
			s = &sum{one: fmt.Sprintf("%s-%d", c.Topic, c.Partition)}
			sums[c.Because] = s
			order = append(order, c.Because)
		}
		s.partitions++
		if c.To == n.o.NodeID {
			if s.here == 0 {
				s.one = fmt.Sprintf("%s-%d", c.Topic, c.Partition)
			}
			s.here++
		}
	}
	active := n.Active()
	for _, why := range order {
		if s := sums[why]; active || s.here > 0 {
			n.o.Logger.Info("leaders changed", "cause", why, "partitions", s.partitions, "led_here", s.here, "example", s.one)
		}
	}
}
