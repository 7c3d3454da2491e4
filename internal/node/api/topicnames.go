package api

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/config"
)

// internal tells Kafka's own topics, which clients may not write as they like.
func internal(topic string) bool { return config.IsStateTopic(topic) }

// validTopicName is Kafka's Topic.isValid.
func validTopicName(name string) bool { return config.InvalidTopicName(name) == "" }

// checkTopicName returns INVALID_TOPIC_EXCEPTION, with the reason, for a name that no topic can have.
func checkTopicName(name string) error {
	if reason := config.InvalidTopicName(name); reason != "" {
		return refuse(kerr.InvalidTopicException, reason)
	}
	return nil
}
