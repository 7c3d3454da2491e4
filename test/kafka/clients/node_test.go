package clients

import (
	"testing"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

// TestKafkaJS: kafkajs on Node.js.
func TestKafkaJS(t *testing.T) {
	together(t)
	bothSystems(t, func(t *testing.T, n *testnode.Node) {
		program := node(t, "kafkajs.js", "kafkajs", clientlib.KafkaJSVersion)
		startProgram(t, n, "js", "js", program).live(life{protocol: "RoundRobinAssigner"})
	})
}
