package streamsgroups

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Values of TopologyDescriptionStatus and NodeType.
const (
	descriptionFailed = 2

	sourceNode = 1
	sinkNode   = 3
)

func printTopologies(ctx context.Context, e *cli.Env, c *client.Client, ids []string) (failure error) {
	apps, errs := describeEach(ctx, c, ids, true)
	for i, id := range ids {
		app, err := apps[i], errs[i]
		switch {
		case err != nil:
			return err
		case app.TopologyDescription != nil:
			printTopology(e, app.TopologyDescription)
			continue
		case app.TopologyDescriptionStatus == descriptionFailed:
			e.Problemf("\nError: The broker failed to fetch the topology description for streams group '%s'. See the broker logs for details.\n", id)
		default:
			e.Problemf("\nError: No topology description is stored for streams group '%s'.\n", id)
			e.Hint("only Apache Kafka with group.streams.topology.description.plugin.class stores descriptions")
		}
		failure = &cli.Failure{Code: 1}
	}
	return failure
}

func printTopology(e *cli.Env, t *kmsg.StreamsGroupDescribeResponseGroupTopologyDescription) {
	e.Println("Topologies:")
	for _, s := range t.Subtopologies {
		e.Printf("   Sub-topology: %s\n", s.SubtopologyID)
		printNodes(e, s.Nodes)
	}
	for i := range t.GlobalStores {
		e.Printf("   Sub-topology: %d for global store (will not generate tasks)\n", len(t.Subtopologies)+i)
		printNodes(e, []kmsg.TopologyDescriptionNode{t.GlobalStores[i].Source, t.GlobalStores[i].Processor})
	}
	e.Println()
}

func printNodes(e *cli.Env, nodes []kmsg.TopologyDescriptionNode) {
	predecessors := map[string][]string{}
	for i := range nodes {
		for _, next := range nodes[i].Successors {
			predecessors[next] = append(predecessors[next], nodes[i].Name)
		}
	}
	for i := range nodes {
		n := &nodes[i]
		switch n.NodeType {
		case sourceNode:
			e.Printf("    Source: %s (topics: [%s])\n", n.Name, joinSorted(n.SourceTopics))
		case sinkNode:
			e.Printf("    Sink: %s (topic: %s)\n", n.Name, *cmp.Or(n.SinkTopic, new("null")))
		default:
			e.Printf("    Processor: %s (stores: [%s])\n", n.Name, joinSorted(n.Stores))
		}
		if n.NodeType != sinkNode {
			e.Printf("      --> %s\n", cmp.Or(joinSorted(n.Successors), "none"))
		}
		if n.NodeType != sourceNode {
			e.Printf("      <-- %s\n", cmp.Or(joinSorted(predecessors[n.Name]), "none"))
		}
	}
	e.Println()
}

func joinSorted(names []string) string {
	return strings.Join(slices.Sorted(slices.Values(names)), ", ")
}
