package short

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
)

// MinISRKey is the one setting whose default the controller stores, so that brokers describe it as the cluster's.
const MinISRKey = "min.insync.replicas"

// sourceBuiltIn marks that default. It is no source of the protocol.
const sourceBuiltIn kmsg.ConfigSource = -2

// SettingsToShow is Settings with the built-in min.insync.replicas marked as a default.
func SettingsToShow(ctx context.Context, c *client.Client, of client.Resource) ([]Setting, error) {
	settings, err := readSettings(ctx, c, of, true)
	for i, s := range settings {
		if s.Name != MinISRKey || s.Source != kmsg.ConfigSourceDynamicDefaultBrokerConfig {
			continue
		}
		if hasBuiltInSynonym(s) || of.Type == kmsg.ConfigResourceTypeTopic && isLowered(ctx, c, s) {
			settings[i].Source = sourceBuiltIn
		}
	}
	return settings, err
}

func hasBuiltInSynonym(s Setting) bool {
	return client.InheritsBuiltInMinISR(kmsg.DescribeConfigsResponseResource{Configs: []Setting{s}})
}

// isLowered reports whether a topic seems to inherit a minimum of 1 from a cluster that has another.
func isLowered(ctx context.Context, c *client.Client, minimum Setting) bool {
	isOne := func(s Setting) bool { return s.Value != nil && *s.Value == "1" }
	if !isOne(minimum) {
		return false
	}
	if !c.HasClusterRight(ctx, kmsg.ACLOperationDescribeConfigs) { // asking would be logged as a denial
		return false
	}
	cluster, err := Settings(ctx, c, client.Resource{Type: kmsg.ConfigResourceTypeBroker})
	if err != nil {
		return false // the user then sees the source that the broker has named
	}
	return slices.ContainsFunc(cluster, func(s Setting) bool { return s.Name == MinISRKey && !isOne(s) })
}
