package cluster

import (
	"testing"

	"weir/test/harness/testnode"
)

// runKafkaTool runs Apache Kafka's tool or, with -short, Weir's tool of the same name.
func runKafkaTool(t *testing.T, tool string, args ...string) testnode.Output {
	t.Helper()
	if testing.Short() {
		return testnode.OwnToolFor(t, testnode.ToolLimit, "", tool, args...)
	}
	return testnode.Tool(t, "", tool, args...)
}
