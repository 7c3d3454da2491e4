package cluster

import (
	"testing"

	"weir/test/harness/testnode"
)

// runKafkaTool runs Apache Kafka's tool or, in a run without outside programs, Weir's tool of the same name.
func runKafkaTool(t *testing.T, tool string, args ...string) testnode.Output {
	t.Helper()
	if !testnode.Interop() {
		return testnode.OwnToolFor(t, testnode.ToolLimit, "", tool, args...)
	}
	return testnode.Tool(t, "", tool, args...)
}
