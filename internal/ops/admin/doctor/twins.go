package doctor

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
)

// twinsIn returns what a successful DescribeQuorum response says about a second cluster with this one's id. Apache Kafka's
// leader does not look for one, and leaves the message empty.
func twinsIn(resp *kmsg.DescribeQuorumResponse) string {
	if resp.ErrorMessage == nil || !strings.Contains(*resp.ErrorMessage, meaning.TextSecondQuorum) {
		return ""
	}
	return *resp.ErrorMessage
}

func twinClusters(c *Cluster) []Finding {
	return []Finding{{
		Severity: Broken,
		Title:    "two clusters have the same id",
		Why: c.Quorum.Twins + " This happens when two controllers were formatted with --standalone, or weir recover-quorum ran on two nodes. " +
			"Clients see different topics and records, depending on the broker that they reach; elect and delete nothing until one is stopped",
		Cures: []Cure{{
			What: `stop the nodes of the unwanted cluster and let them join the other: docs/operate/recovery.md, "Two metadata histories"`,
			Cost: "what was written only to the unwanted cluster has to be copied first",
		}},
	}}
}
