package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weir/internal/base/escape"
	"weir/internal/metadata/footprint"
)

const (
	// The shares of a node's limit from which the doctor gives advice, and reports a risk.
	crowdedPercent = 60
	fullPercent    = 90
	namedCreators  = 3
)

func percentUsed(n footprint.Node) int64 { return 100 * n.Used / max(n.Max, 1) }

// addPartitionMemory merges a broker's report. All brokers report the same nodes, but each has its own clients.
func (c *Cluster) addPartitionMemory(report footprint.Report) {
	if len(report.Nodes) > 0 {
		c.PartitionMemory.Nodes = report.Nodes
	}
	c.PartitionMemory.Creators = append(c.PartitionMemory.Creators, report.Creators...)
}

// listCrowdedNodes returns the fullest first.
func (c *Cluster) listCrowdedNodes() []footprint.Node {
	nodes := slices.DeleteFunc(slices.Clone(c.PartitionMemory.Nodes), func(n footprint.Node) bool {
		return percentUsed(n) < crowdedPercent
	})
	slices.SortStableFunc(nodes, func(a, b footprint.Node) int { return cmp.Compare(percentUsed(b), percentUsed(a)) })
	return nodes
}

// findCrowdedNodes warns before the controller refuses new partitions.
func findCrowdedNodes(c *Cluster) []Finding {
	nodes := c.listCrowdedNodes()
	if len(nodes) == 0 {
		return nil
	}
	fullest := nodes[0]
	f := Finding{
		Severity: Advice,
		Title:    fmt.Sprintf("topics take %d %% of the memory that %s has for them", percentUsed(fullest), fullest),
		Why: fmt.Sprintf("the cluster has %s, and that node has %s; new topics and partitions are refused at %d MiB",
			count(len(c.Topics), "topic"), count(fullest.Replicas, "replica"), fullest.Max>>20),
		Cures: []Cure{
			{What: "stop any application that keeps creating topics, and delete those that nobody uses"},
			{What: "or give the nodes more memory, or add brokers and run weir rebalance"},
			{
				What: "or raise " + footprint.Key + " with weir cluster set",
				Cost: "a node that runs out of memory ends, and cannot start again without more",
			},
		},
	}
	if percentUsed(fullest) >= fullPercent {
		f.Severity = Risk
	}
	if len(nodes) > 1 {
		f.Why += fmt.Sprintf("; also above %d %%: %s", crowdedPercent, some(nodes[1:]))
	}
	f.Why += "; " + describeCreators(c.PartitionMemory.Creators)
	return []Finding{f}
}

func describeCreators(rows []footprint.Creator) string {
	var parts []string
	for _, c := range footprint.RankCreators(rows, namedCreators) {
		parts = append(parts, fmt.Sprintf("%s at %s with client id %s (%s in %s)",
			escape.Name(c.User), escape.Name(c.Address), escape.Name(c.ClientID),
			count(c.Partitions, "partition"), count(c.Topics, "topic")))
	}
	if len(parts) == 0 {
		return "the running brokers have seen none of them created; the log of administrative changes names the creators"
	}
	return "since the brokers started, most were created by " + strings.Join(parts, ", ")
}
