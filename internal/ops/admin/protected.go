package admin

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/config"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin/client"
)

// CheckDeletion refuses protected topics before a command previews or begins its work, because deletions have no
// validate-only form. What it cannot read, for example without DESCRIBE_CONFIGS, is left to the deletion itself.
func CheckDeletion(ctx context.Context, c *client.Client, topics ...string) error {
	// The registry lifts its own protection in the background, so only the deletion can tell.
	topics = slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return name == config.RegistryTopic })
	if len(topics) == 0 {
		return nil
	}
	const timeout = 5 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	configs, _ := c.TopicConfigs(ctx, client.AnyNode, topics, policy.TopicKey)
	for _, topic := range topics {
		if reason := configs[topic][policy.TopicKey]; reason != "" && !isLifted(ctx, c, topic) {
			return client.Refused(kerr.PolicyViolation.Code, &reason)
		}
	}
	return nil
}

// CheckTrim is CheckDeletion for a topic's records. It leaves repartition topics to the brokers.
func CheckTrim(ctx context.Context, c *client.Client, topic string) error {
	if policy.MayTrimDespiteProtection(topic) {
		return nil
	}
	return CheckDeletion(ctx, c, topic)
}

// isLifted reports whether any broker shows a topic as unprotected. Right after a protection was removed, only the
// broker that forwarded the removal is sure to know.
func isLifted(ctx context.Context, c *client.Client, topic string) bool {
	brokers, _ := c.NodeIDs(ctx, "describeCluster") // after an error, the first broker's response counts
	for _, id := range brokers {
		configs, _ := c.TopicConfigs(ctx, id, []string{topic}, policy.TopicKey)
		if reason, known := configs[topic][policy.TopicKey]; known && reason == "" {
			return true
		}
	}
	return false
}
