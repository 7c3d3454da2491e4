package container

import (
	"fmt"

	"weir/internal/common/config"
)

// ReadyPhrases returns a log message with the phrases by which Testcontainers and start scripts recognize a running Kafka node.
func ReadyPhrases(node *config.Node) string {
	const common = "for scripts that wait for Apache Kafka: Kafka Server started"
	if !node.Broker {
		return common
	}
	return fmt.Sprintf("%s; Transitioning from RECOVERY to RUNNING; [KafkaServer id=%d] started (kafka.server.KafkaServer)", common, node.NodeID)
}
