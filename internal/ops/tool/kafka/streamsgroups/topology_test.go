package streamsgroups

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/cli"
)

// The layout is that of Apache Kafka 4.4.0's tool.
func TestPrintTopology(t *testing.T) {
	type node = kmsg.TopologyDescriptionNode
	var out strings.Builder
	printTopology(&cli.Env{Stdout: &out}, &kmsg.StreamsGroupDescribeResponseGroupTopologyDescription{
		Subtopologies: []kmsg.TopologyDescriptionSubtopology{{SubtopologyID: "0", Nodes: []node{
			{Name: "in", NodeType: sourceNode, SourceTopics: []string{"b", "a"}, Successors: []string{"routed", "fixed"}},
			{Name: "fixed", NodeType: sinkNode, SinkTopic: new("out")},
			{Name: "routed", NodeType: sinkNode},
		}}},
		GlobalStores: []kmsg.TopologyDescriptionGlobalStore{{
			Source:    node{Name: "global", NodeType: sourceNode, SourceTopics: []string{"g"}, Successors: []string{"table"}},
			Processor: node{Name: "table", NodeType: 2, Stores: []string{"s"}},
		}},
	})
	const want = `Topologies:
   Sub-topology: 0
    Source: in (topics: [a, b])
      --> fixed, routed
    Sink: fixed (topic: out)
      <-- in
    Sink: routed (topic: null)
      <-- in

   Sub-topology: 1 for global store (will not generate tasks)
    Source: global (topics: [g])
      --> table
    Processor: table (stores: [s])
      --> none
      <-- global


`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}
