package setting

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
)

// Entry is a key with its value and source.
type Entry = kmsg.DescribeConfigsResponseResourceConfig

// MinISRKey is the one setting whose default the controller stores, so that brokers describe it as the cluster's.
const MinISRKey = "min.insync.replicas"

// SourceBuiltIn marks that default. It is no source of the protocol.
const SourceBuiltIn kmsg.ConfigSource = -2

// Read returns the settings of a topic or a broker, sorted by key. It takes the sources as the broker names them.
func Read(ctx context.Context, c *client.Client, of client.Resource) ([]Entry, error) {
	described, err := c.Configs(ctx, true, of)
	if err != nil {
		return nil, err
	}
	byName := func(a, b Entry) int { return cmp.Compare(a.Name, b.Name) }
	return slices.SortedFunc(slices.Values(described[0].Configs), byName), nil
}

// ReadToShow is Read with the built-in min.insync.replicas marked as a default.
func ReadToShow(ctx context.Context, c *client.Client, of client.Resource) ([]Entry, error) {
	entries, err := Read(ctx, c, of)
	for i, e := range entries {
		if e.Name != MinISRKey || e.Source != kmsg.ConfigSourceDynamicDefaultBrokerConfig {
			continue
		}
		if hasBuiltInSynonym(e) || of.Type == kmsg.ConfigResourceTypeTopic && isLowered(ctx, c, e) {
			entries[i].Source = SourceBuiltIn
		}
	}
	return entries, err
}

func hasBuiltInSynonym(e Entry) bool {
	return client.InheritsBuiltInMinISR(kmsg.DescribeConfigsResponseResource{Configs: []Entry{e}})
}

// isLowered reports whether a topic seems to inherit a minimum of 1 from a cluster that has another.
func isLowered(ctx context.Context, c *client.Client, minimum Entry) bool {
	if Value(minimum) != "1" {
		return false
	}
	if !c.HasClusterRight(ctx, kmsg.ACLOperationDescribeConfigs) { // asking would be logged as a denial
		return false
	}
	cluster, err := Read(ctx, c, client.Resource{Type: kmsg.ConfigResourceTypeBroker})
	if err != nil {
		return false // the user then sees the source that the broker has named
	}
	return slices.ContainsFunc(cluster, func(e Entry) bool { return e.Name == MinISRKey && Value(e) != "1" })
}

// Value returns an entry's value, or "" for none.
func Value(e Entry) string { return *cmp.Or(e.Value, new("")) }

// Values returns the values that are set, by key.
func Values(entries []Entry) map[string]string {
	values := map[string]string{}
	for _, e := range entries {
		if e.Value != nil {
			values[e.Name] = *e.Value
		}
	}
	return values
}

// find returns an entry without value and source for a key that is not listed.
func find(entries []Entry, key string) Entry {
	if i := slices.IndexFunc(entries, func(e Entry) bool { return e.Name == key }); i >= 0 {
		return entries[i]
	}
	return Entry{Name: key}
}

// isInherited reports whether a value is known to come from a level below the resource, so that a reset there changes
// nothing.
func isInherited(e Entry, of client.Resource) bool {
	switch e.Source {
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return of.Type == kmsg.ConfigResourceTypeTopic
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig, SourceBuiltIn:
		return of.Name != ""
	default:
		return e.Source == kmsg.ConfigSourceStaticBrokerConfig || e.Source == kmsg.ConfigSourceDefaultConfig
	}
}
