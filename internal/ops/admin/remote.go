package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"weir/internal/addon/tier"
	"weir/internal/ops/admin/client"
)

// RemoteUsage is how partitions use remote storage. Only leaders that run Weir report it.
type RemoteUsage map[client.Partition]tier.Usage

// ReadRemoteUsage asks the leaders of partitions, all at once. With an error it returns what the other brokers have reported.
func ReadRemoteUsage(ctx context.Context, c *client.Client, partitions []Partition) (RemoteUsage, error) {
	led := map[int32][]string{}
	for _, p := range partitions {
		if p.Leader >= 0 {
			led[p.Leader] = append(led[p.Leader], p.Topic)
		}
	}
	usage := RemoteUsage{}
	var failures []error
	var mu sync.Mutex
	var wg sync.WaitGroup
	for broker, topics := range led {
		wg.Go(func() {
			slices.Sort(topics)
			configs, err := c.TopicConfigs(ctx, broker, slices.Compact(topics), tier.UsageKey.Name())
			reports, malformed := decodeReports(configs, tier.UsageKey)
			mu.Lock()
			defer mu.Unlock()
			for topic, report := range reports {
				for _, p := range report {
					usage[client.Partition{Topic: topic, Partition: p.Partition}] = p
				}
			}
			if err := cmp.Or(malformed, err); err != nil {
				failures = append(failures, fmt.Errorf("broker %d: %w", broker, err))
			}
		})
	}
	wg.Wait()
	return usage, errors.Join(failures...)
}

// Bytes returns the size of a partition in remote storage, or -1 if it was not reported.
func (u RemoteUsage) Bytes(p Partition) int64 {
	if usage, ok := u[p.Name()]; ok {
		return usage.Stored.Bytes
	}
	return -1
}

// Total returns the size of the reported partitions in remote storage, or -1 if there are none.
func (u RemoteUsage) Total() int64 {
	total := int64(-1)
	for _, usage := range u {
		total = max(total, 0) + usage.Stored.Bytes
	}
	return total
}
