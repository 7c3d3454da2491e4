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
	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/metadata/image"
)

// The timestamps by which ListOffsets asks for the ends of a log.
const latestOffset, earliestOffset int64 = -1, -2

var errIncomplete = errors.New("the response is incomplete")

func as[R kmsg.Response](res kmsg.Response, err error) (R, error) {
	typed, ok := res.(R)
	if err == nil && !ok {
		err = fmt.Errorf("unexpected response %T", res)
	}
	return typed, err
}

// errorOf returns nil for the code 0.
func errorOf(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err != nil && message != nil {
		return fmt.Errorf("%w (%s)", err, *message)
	}
	return err
}

// send uses a shared connection. A cancelled request fails the others on it, so every caller retries.
func (s *Service) send(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	s.mu.Lock()
	node := s.mu.nodes[broker]
	if node == nil && s.mu.nodes != nil {
		node = s.o.Connect(broker)
		s.mu.nodes[broker] = node
	}
	s.mu.Unlock()
	if node == nil {
		return nil, errors.New("the broker is stopping")
	}
	ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, requestTimeout)
	defer cancel()
	return node.Do(ctx, req)
}

func (s *Service) fetch(ctx context.Context, node coordinator.Node, l leadership, at position, wait time.Duration) (*kmsg.FetchResponseTopicPartition, error) {
	ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, wait+operationTimeout)
	defer cancel()
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.LastFetchedEpoch, p.CurrentLeaderEpoch, p.PartitionMaxBytes = at.next, at.lastEpoch, l.epoch, fetchBytes
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.SessionEpoch, req.MaxWaitMillis, req.MinBytes, req.MaxBytes = -1, -1, int32(wait.Milliseconds()), 1, fetchBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: registry.Topic, TopicID: l.topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	res, err := as[*kmsg.FetchResponse](node.Do(ctx, req))
	switch {
	case err != nil:
		return nil, err
	case res.ErrorCode != 0:
		return nil, kerr.ErrorForCode(res.ErrorCode)
	case len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1:
		return nil, errIncomplete
	}
	row := &res.Topics[0].Partitions[0]
	return row, kerr.ErrorForCode(row.ErrorCode)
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
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp, p.CurrentLeaderEpoch = partition, timestamp, l.epoch
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	res, err := as[*kmsg.ListOffsetsResponse](s.send(ctx, l.node, req))
	switch {
	case err != nil:
		return 0, err
	case len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1:
		return 0, errIncomplete
	}
	row := res.Topics[0].Partitions[0]
	return row.Offset, kerr.ErrorForCode(row.ErrorCode)
}

// describeConfig returns a value as another broker sees it, or "" if that does not know the key.
func (s *Service) describeConfig(ctx context.Context, broker int32, kind kmsg.ConfigResourceType, name, key string) (string, error) {
	res, err := as[*kmsg.DescribeConfigsResponse](s.send(ctx, broker, &kmsg.DescribeConfigsRequest{
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: []string{key}}},
	}))
	switch {
	case err != nil:
		return "", err
	case len(res.Resources) != 1:
		return "", errIncomplete
	case res.Resources[0].ErrorCode != 0:
		return "", fmt.Errorf("describe %s on broker %d: %w", key, broker, kerr.ErrorForCode(res.Resources[0].ErrorCode))
	}
	for _, c := range res.Resources[0].Configs {
		if c.Name == key && c.Value != nil {
			return *c.Value, nil
		}
	}
	return "", nil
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
	res, err := as[*kmsg.DescribeGroupsResponse](s.send(ctx, p.Leader, &kmsg.DescribeGroupsRequest{Version: version, Groups: []string{group}}))
	switch {
	case err != nil:
		return nil, err
	case len(res.Groups) != 1:
		return nil, errIncomplete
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
	res, err := as[*kmsg.IncrementalAlterConfigsResponse](s.o.Controller.Do(ctx, req))
	switch {
	case err != nil:
		return err
	case len(res.Resources) != 1:
		return errIncomplete
	}
	return errorOf(res.Resources[0].ErrorCode, res.Resources[0].ErrorMessage)
}

func (s *Service) reassign(ctx context.Context, replicas []int32) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: registry.Topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}},
	}}
	res, err := as[*kmsg.AlterPartitionAssignmentsResponse](s.o.Controller.Do(ctx, req))
	switch {
	case err != nil:
		return err
	case res.ErrorCode != 0:
		return errorOf(res.ErrorCode, res.ErrorMessage)
	case len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1:
		return errIncomplete
	}
	row := res.Topics[0].Partitions[0]
	return errorOf(row.ErrorCode, row.ErrorMessage)
}

func (s *Service) electPreferred(ctx context.Context) error {
	req := kmsg.NewPtrElectLeadersRequest()
	req.Version, req.Topics = 2, []kmsg.ElectLeadersRequestTopic{{Topic: registry.Topic, Partitions: []int32{0}}}
	res, err := as[*kmsg.ElectLeadersResponse](s.o.Controller.Do(ctx, req))
	switch {
	case err != nil:
		return err
	case res.ErrorCode != 0:
		return kerr.ErrorForCode(res.ErrorCode)
	case len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1:
		return errIncomplete
	}
	row := res.Topics[0].Partitions[0]
	return errorOf(row.ErrorCode, row.ErrorMessage)
}
