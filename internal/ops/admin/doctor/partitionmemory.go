package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weir/internal/common/base/escape"
	"weir/internal/node/metadata/footprint"
	"weir/internal/ops/cli"
)

const (
	crowdedPercent = 60 // of a node's limit, from which the doctor gives advice
	namedCreators  = 3
)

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
		return n.PercentUsed() < crowdedPercent
	})
	slices.SortStableFunc(nodes, func(a, b footprint.Node) int { return cmp.Compare(b.PercentUsed(), a.PercentUsed()) })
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
		Title:    fmt.Sprintf("topics take %d %% of the memory that %s has for them", fullest.PercentUsed(), fullest),
		Why: fmt.Sprintf("the cluster has %s, and that node has %s; "+
			"automatic creation stops at %d %%, and new topics and partitions are refused at %s",
			cli.Count(len(c.Topics), "topic"), cli.Count(fullest.Replicas, "replica"),
			footprint.FullPercent, cli.Count(fullest.Max, "byte")),
		Cures: listMemoryCures(fullest),
	}
	if fullest.PercentUsed() >= footprint.FullPercent {
		f.Severity = Risk
	}
	if len(nodes) > 1 {
		f.Why += fmt.Sprintf("; also above %d %%: %s", crowdedPercent, some(nodes[1:]))
	}
	f.Why += "; " + describeCreators(c.PartitionMemory.Creators)
	return []Finding{f}
}

// listMemoryCures raises only one node's limit, because a value for the cluster would lower those of larger nodes.
func listMemoryCures(n footprint.Node) []Cure {
	relieve := "or give that node more memory"
	raise := fmt.Sprintf("weir configs --bootstrap-controller and --entity-type brokers --entity-name %d", n.ID)
	if n.IsBroker {
		relieve += ", or move replicas from it to brokers that have room with weir move"
		raise = fmt.Sprintf("weir cluster set --broker %d", n.ID)
	}
	last := Cure{
		What: "or raise " + footprint.Key + " with " + raise,
		Cost: "a node that runs out of memory ends, and cannot start again without more",
	}
	if n.IsFenced {
		last = Cure{What: "or, as that broker is down, unregister it if it is retired"}
	}
	return []Cure{
		{What: "stop any application that keeps creating topics, and delete those that nobody uses"},
		{What: relieve},
		last,
	}
}

func describeCreators(rows []footprint.Creator) string {
	var parts []string
	for _, c := range footprint.RankCreators(rows, namedCreators) {
		parts = append(parts, fmt.Sprintf("%s at %s with client id %s (%s in %s)",
			escape.Name(c.User), escape.Name(c.Address), escape.Name(c.ClientID),
			cli.Count(c.Partitions, "partition"), cli.Count(c.Topics, "topic")))
	}
	if len(parts) == 0 {
		return "the running brokers have seen none of them created, or you lack DESCRIBE on the cluster; " +
			"the log of administrative changes names the creators"
	}
	return "since the brokers started, most were created by " + strings.Join(parts, ", ")
}
