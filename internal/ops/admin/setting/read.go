package setting

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/config/inforce"
	"weir/internal/ops/admin/client"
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
	entries := described[0].Configs
	if of.Type == kmsg.ConfigResourceTypeTopic {
		entries = appendUnlisted(entries)
	}
	return sortByKey(entries), nil
}

// appendUnlisted adds the defaults of the topic keys that brokers list only where they are set.
func appendUnlisted(entries []Entry) []Entry {
	for _, k := range config.Keys(config.ScopeTopic) {
		if k.Added && !slices.ContainsFunc(entries, func(e Entry) bool { return e.Name == k.Name }) {
			entries = append(entries, Entry{
				Name: k.Name, Value: k.Default, IsDefault: true, Source: kmsg.ConfigSourceDefaultConfig,
				ConfigType: kmsg.ConfigType(k.Type),
			})
		}
	}
	return entries
}

// AddUnset adds Weir's own keys to a broker's settings, which list those only where they are set.
func AddUnset(ctx context.Context, c *client.Client, broker int32, entries []Entry) ([]Entry, error) {
	n, err := readNode(ctx, c, broker)
	if err != nil || !n.Weir {
		return entries, err
	}
	for _, k := range config.Keys(config.ScopeBroker) {
		isListed := slices.ContainsFunc(entries, func(e Entry) bool { return e.Name == k.Name })
		if strings.HasPrefix(k.Name, "weir.") && !k.Internal && !isListed {
			entries = append(entries, Entry{Name: k.Name, Value: k.Default, Source: kmsg.ConfigSourceDefaultConfig})
		}
	}
	return sortByKey(entries), nil
}

func readNode(ctx context.Context, c *client.Client, broker int32) (inforce.Node, error) {
	req := inforce.NewRequest(broker)
	resp, err := client.SendWhole[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", broker, req)
	if err != nil {
		return inforce.Node{}, err
	}
	return inforce.Read(broker, resp)
}

func sortByKey(entries []Entry) []Entry {
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Compare(a.Name, b.Name) })
	return entries
}

// ReadToShow is Read with the built-in min.insync.replicas marked as a default.
func ReadToShow(ctx context.Context, c *client.Client, of client.Resource) ([]Entry, error) {
	entries, err := Read(ctx, c, of)
	markBuiltIn(entries, func() bool { return of.Type == kmsg.ConfigResourceTypeTopic && hasHigherMinimum(ctx, c) })
	return entries, err
}

// Listing is the settings of a topic, or why they are unknown.
type Listing struct {
	Entries []Entry
	Err     error
}

// ReadTopicsToShow is ReadToShow for several topics. The results are in their order.
func ReadTopicsToShow(ctx context.Context, c *client.Client, names []string) []Listing {
	var resources []client.Resource
	for _, name := range names {
		resources = append(resources, client.TopicResource(name))
	}
	described, err := c.ConfigsOfEach(ctx, true, resources...)
	all := slices.Repeat([]Listing{{Err: err}}, len(names))
	isLowered := sync.OnceValue(func() bool { return hasHigherMinimum(ctx, c) })
	for i, r := range described {
		all[i] = Listing{sortByKey(r.Configs), client.Refused(r.ErrorCode, r.ErrorMessage)}
		markBuiltIn(all[i].Entries, isLowered)
	}
	return all
}

// markBuiltIn asks isLowered whether an inherited minimum of 1 is the built-in one.
func markBuiltIn(entries []Entry, isLowered func() bool) {
	for i, e := range entries {
		if e.Name != MinISRKey || e.Source != kmsg.ConfigSourceDynamicDefaultBrokerConfig {
			continue
		}
		if hasBuiltInSynonym(e) || Value(e) == "1" && isLowered() {
			entries[i].Source = SourceBuiltIn
		}
	}
}

func hasBuiltInSynonym(e Entry) bool {
	return client.InheritsBuiltInMinISR(kmsg.DescribeConfigsResponseResource{Configs: []Entry{e}})
}

// hasHigherMinimum reports whether the cluster's min.insync.replicas is seen not to be 1.
func hasHigherMinimum(ctx context.Context, c *client.Client) bool {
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
