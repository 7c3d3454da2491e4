package api

import (
	"slices"

	"weir/internal/config"
	"weir/internal/tier"
)

// RemoteReporter describes a broker's tiered storage.
type RemoteReporter interface {
	RemoteStore() string
	RemoteUsage() []tier.Usage
}

func (h *DescribeConfigs) remoteUsageByTopic() map[string][]tier.Usage {
	byTopic := map[string][]tier.Usage{}
	if h.Tiers != nil {
		for _, u := range h.Tiers.RemoteUsage() {
			byTopic[u.Topic] = append(byTopic[u.Topic], u)
		}
	}
	return byTopic
}

// withRemoteUsage adds the report of a topic's remote storage to its entries if the request names it.
func withRemoteUsage(entries []config.Entry, names []string, usage func() []tier.Usage) ([]config.Entry, error) {
	if !slices.Contains(names, tier.UsageKey) {
		return entries, nil
	}
	entry, err := jsonEntry(tier.UsageKey, "How the partitions that this broker leads use remote storage.", usage())
	return append(entries, entry), err
}

// withRemoteStore adds the name of a broker's store to its entries if the request names it.
func (h *DescribeConfigs) withRemoteStore(entries []config.Entry, names []string) []config.Entry {
	if h.Tiers != nil && slices.Contains(names, tier.StoreKey) {
		return append(entries, reportEntry(tier.StoreKey, "The store of this broker's tiered storage.", h.Tiers.RemoteStore()))
	}
	return entries
}
