package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/tier"
)

// RemoteUsage is how partitions use remote storage. Only leaders that run Weir report it.
type RemoteUsage map[client.Partition]tier.Usage

// ReadRemoteUsage asks the leaders of partitions, all at once. With an error it returns what the other brokers have reported.
func ReadRemoteUsage(ctx context.Context, c *client.Client, partitions []Partition) (RemoteUsage, error) {
	requests, asked := map[int32]*kmsg.DescribeConfigsRequest{}, map[client.Partition]bool{}
	for _, p := range partitions {
		topicAtLeader := client.Partition{Topic: p.Topic, Partition: p.Leader}
		if p.Leader < 0 || asked[topicAtLeader] {
			continue
		}
		if asked[topicAtLeader] = true; requests[p.Leader] == nil {
			requests[p.Leader] = kmsg.NewPtrDescribeConfigsRequest()
		}
		requests[p.Leader].Resources = append(requests[p.Leader].Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: p.Topic, ConfigNames: []string{tier.UsageKey},
		})
	}
	usage := RemoteUsage{}
	var failures []error
	var mu sync.Mutex
	var wg sync.WaitGroup
	for broker, req := range requests {
		wg.Go(func() {
			resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", broker, req)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				err = usage.add(resp)
			}
			if err != nil {
				failures = append(failures, fmt.Errorf("broker %d: %w", broker, err))
			}
		})
	}
	wg.Wait()
	return usage, errors.Join(failures...)
}

func (u RemoteUsage) add(resp *kmsg.DescribeConfigsResponse) (failure error) {
	for _, topic := range resp.Resources {
		if err := client.Refused(topic.ErrorCode, topic.ErrorMessage); err != nil {
			failure = fmt.Errorf("topic %s: %w", topic.ResourceName, err)
		}
		for _, entry := range topic.Configs {
			if entry.Name != tier.UsageKey || entry.Value == nil {
				continue
			}
			var partitions []tier.Usage
			if err := json.Unmarshal([]byte(*entry.Value), &partitions); err != nil {
				return fmt.Errorf("%s of topic %s: %w", tier.UsageKey, topic.ResourceName, err)
			}
			for _, p := range partitions {
				u[client.Partition{Topic: topic.ResourceName, Partition: p.Partition}] = p
			}
		}
	}
	return failure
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
