package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/registry"
	"weir/internal/common/protocol/query"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/metadata/image"
)

// errorOf returns nil for the code 0.
func errorOf(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err != nil && message != nil {
		return fmt.Errorf("%w (%s)", err, *message)
	}
	return err
}

// connect uses a shared connection. A cancelled request fails the others on it, so every caller retries.
func (s *Service) connect(broker int32) query.Client {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.nodes == nil {
		return func(context.Context, kmsg.Request) (kmsg.Response, error) {
			return nil, errors.New("the broker is stopping")
		}
	}
	if s.mu.nodes[broker] == nil {
		s.mu.nodes[broker] = s.o.Connect(broker)
	}
	return query.Client(s.mu.nodes[broker].Do).WithTimeout(s.o.Clock, requestTimeout)
}

func (s *Service) fetch(
	ctx context.Context, node coordinator.Node, l leadership, at position, wait time.Duration,
) (*kmsg.FetchResponseTopicPartition, error) {
	leader := query.Client(node.Do).WithTimeout(s.o.Clock, wait+operationTimeout)
	return leader.FetchOne(ctx, query.Fetch{Topic: registry.Topic, TopicID: l.topic, MaxBytes: fetchBytes, Wait: wait},
		query.Position{Offset: at.next, LeaderEpoch: l.epoch, LastEpoch: at.lastEpoch})
}

func (s *Service) listOffset(ctx context.Context, l leadership, partition int32, timestamp int64) (int64, error) {
	return s.listOffsetOf(ctx, registry.Topic, l, partition, timestamp)
}

func (s *Service) listOffsetOf(
	ctx context.Context, topic string, l leadership, partition int32, timestamp int64,
) (int64, error) {
	if l.node == image.NoLeader {
		return 0, errNoLeader
	}
	p := query.Partition{Topic: topic, Index: partition, LeaderEpoch: l.epoch}
	return s.connect(l.node).ListOffset(ctx, p, timestamp)
}

// describeConfig returns a value as another broker sees it, or "" if that does not know the key.
func (s *Service) describeConfig(ctx context.Context, broker int32, kind kmsg.ConfigResourceType, name, key string) (string, error) {
	res, err := query.Call[*kmsg.DescribeConfigsResponse](ctx, s.connect(broker), &kmsg.DescribeConfigsRequest{
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: []string{key}}},
	})
	switch {
	case err != nil:
		return "", err
	case len(res.Resources) != 1:
		return "", query.ErrIncomplete
	case res.Resources[0].ErrorCode != 0:
		return "", fmt.Errorf("describe %s on broker %d: %w", key, broker, kerr.ErrorForCode(res.Resources[0].ErrorCode))
	}
	return query.ConfigValues(res.Resources[0])[key], nil
}

func (s *Service) describeMembers(ctx context.Context, img *image.Image, group string) ([]kmsg.DescribeGroupsResponseGroupMember, error) {
	const version = 5 // the last in which an unknown group is no error
	t, ok := img.Topic(groupruntime.OffsetsTopic)
	if !ok {
		return nil, nil
	}
	p, ok := t.Partition(s.o.Groups.Partition(group))
	if !ok || p.Leader == image.NoLeader {
		return nil, kerr.CoordinatorNotAvailable
	}
	if p.Leader == s.o.NodeID {
		g := s.o.Groups.Describe(ctx, group, version)
		return g.Members, kerr.ErrorForCode(g.ErrorCode)
	}
	req := &kmsg.DescribeGroupsRequest{Version: version, Groups: []string{group}}
	res, err := query.Call[*kmsg.DescribeGroupsResponse](ctx, s.connect(p.Leader), req)
	switch {
	case err != nil:
		return nil, err
	case len(res.Groups) != 1:
		return nil, query.ErrIncomplete
	}
	return res.Groups[0].Members, kerr.ErrorForCode(res.Groups[0].ErrorCode)
}

func (s *Service) setConfigs(ctx context.Context, values map[string]string) error {
	topic := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: registry.Topic}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		topic.Configs = append(topic.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{
			Name: key, Op: kmsg.IncrementalAlterConfigOpSet, Value: new(values[key]),
		})
	}
	return s.alterConfigs(ctx, topic)
}

func (s *Service) alterConfigs(ctx context.Context, resource kmsg.IncrementalAlterConfigsRequestResource) error {
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1}
	req.Resources = append(req.Resources, resource)
	res, err := query.Call[*kmsg.IncrementalAlterConfigsResponse](ctx, s.o.Controller.Do, req)
	switch {
	case err != nil:
		return err
	case len(res.Resources) != 1:
		return query.ErrIncomplete
	}
	return errorOf(res.Resources[0].ErrorCode, res.Resources[0].ErrorMessage)
}

func (s *Service) reassign(ctx context.Context, replicas []int32) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: registry.Topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}},
	}}
	res, err := query.Call[*kmsg.AlterPartitionAssignmentsResponse](ctx, s.o.Controller.Do, req)
	switch {
	case err != nil:
		return err
	case res.ErrorCode != 0:
		return errorOf(res.ErrorCode, res.ErrorMessage)
	case len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1:
		return query.ErrIncomplete
	}
	row := res.Topics[0].Partitions[0]
	return errorOf(row.ErrorCode, row.ErrorMessage)
}

func (s *Service) electPreferred(ctx context.Context) error {
	req := kmsg.NewPtrElectLeadersRequest()
	req.Version, req.Topics = 2, []kmsg.ElectLeadersRequestTopic{{Topic: registry.Topic, Partitions: []int32{0}}}
	res, err := query.Call[*kmsg.ElectLeadersResponse](ctx, s.o.Controller.Do, req)
	switch {
	case err != nil:
		return err
	case res.ErrorCode != 0:
		return kerr.ErrorForCode(res.ErrorCode)
	case len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1:
		return query.ErrIncomplete
	}
	row := res.Topics[0].Partitions[0]
	return errorOf(row.ErrorCode, row.ErrorMessage)
}
