package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin/client"
)

// TopicResult is the outcome of a change for one topic.
type TopicResult struct {
	Topic string
	Err   error
}

// readTopics has a topic without partitions for one that does not exist, and leaves out those that cannot be described.
// Changes call it first, to recognize their own work after a lost response.
func readTopics(ctx context.Context, c *client.Client, call string, names ...string) (map[string]Topic, error) {
	resp, err := c.Metadata(ctx, call, names...)
	if err != nil {
		return nil, err
	}
	topics := map[string]Topic{}
	for _, t := range resp.Topics {
		if t.Topic != nil && (t.ErrorCode == 0 || t.ErrorCode == kerr.UnknownTopicOrPartition.Code) {
			topics[*t.Topic] = NewTopic(*t.Topic, t)
		}
	}
	return topics, nil
}

// Created is the controller's result for a new topic.
type Created struct {
	kmsg.CreateTopicsResponseTopic
	Err error
}

// CreateTopic creates a topic, or only checks that it could.
func CreateTopic(ctx context.Context, c *client.Client, topic kmsg.CreateTopicsRequestTopic, validateOnly bool) error {
	results, err := CreateTopics(ctx, c, topic, []string{topic.Topic}, validateOnly)
	if err != nil {
		return err
	}
	return results[0].Err
}

// CreateTopics is CreateTopic for topics that differ only in their names, in one request. The results are in their
// order.
func CreateTopics(
	ctx context.Context, c *client.Client, shape kmsg.CreateTopicsRequestTopic, names []string, validateOnly bool,
) ([]Created, error) {
	var before map[string]Topic
	if !validateOnly {
		var err error
		before, err = readTopics(ctx, c, "createTopics", names...)
		if err != nil && !errors.Is(err, io.EOF) { // a controller's port closes on that request, but creates topics
			return nil, err
		}
	}
	req := &kmsg.CreateTopicsRequest{TimeoutMillis: c.TimeoutMs(), ValidateOnly: validateOnly}
	for _, name := range names {
		shape.Topic = name
		req.Topics = append(req.Topics, shape)
	}
	resp, delivery, err := client.Exchange[*kmsg.CreateTopicsResponse](ctx, c, "createTopics", client.Routed, req)
	if err != nil {
		return nil, err
	}
	byName := map[string]kmsg.CreateTopicsResponseTopic{}
	for _, result := range resp.Topics {
		byName[result.Topic] = result
	}
	results := make([]Created, len(names))
	for i, name := range names {
		result, isListed := byName[name]
		if !isListed {
			return nil, fmt.Errorf("the response says nothing about topic %s", name)
		}
		ours := false
		if old, known := before[name]; known && old.Partitions == nil && delivery.Repeated && result.ErrorCode != 0 {
			t, unread := DescribeTopic(ctx, c, name) // a producer may have created it meanwhile, with the defaults
			ours = unread == nil && isAsRequested(ctx, c, t, shape)
		}
		results[i] = Created{result, delivery.Refused(result.ErrorCode, result.ErrorMessage, ours)}
	}
	return results, nil
}

// isAsRequested reports whether a topic is seen to have the size, replicas and settings of a request.
func isAsRequested(ctx context.Context, c *client.Client, t Topic, want kmsg.CreateTopicsRequestTopic) bool {
	same := (want.NumPartitions < 0 || int(want.NumPartitions) == len(t.Partitions)) &&
		(want.ReplicationFactor < 0 || int(want.ReplicationFactor) == t.ReplicationFactor()) &&
		(want.ReplicaAssignment == nil || slices.EqualFunc(t.Partitions, want.ReplicaAssignment,
			func(p Partition, a kmsg.CreateTopicsRequestTopicReplicaAssignment) bool {
				return slices.Equal(p.Replicas, a.Replicas)
			}))
	if !same || len(want.Configs) == 0 {
		return same
	}
	described, err := c.Configs(ctx, false, client.TopicResource(t.Name))
	return err == nil && !slices.ContainsFunc(want.Configs, func(w kmsg.CreateTopicsRequestTopicConfig) bool {
		return !slices.ContainsFunc(described[0].Configs, func(has kmsg.DescribeConfigsResponseResourceConfig) bool {
			return has.Name == w.Name && reflect.DeepEqual(has.Value, w.Value)
		})
	})
}

// AddPartitions raises a topic's number of partitions to total, or only checks that it could.
func AddPartitions(ctx context.Context, c *client.Client, topic string, total int32, validateOnly bool) error {
	return onlyError(GrowTopics(ctx, c, []string{topic}, total, nil, validateOnly))
}

// GrowTopics is AddPartitions for several topics. replicas is empty, or lists those of all partitions; the existing ones stay.
func GrowTopics(ctx context.Context, c *client.Client, topics []string, total int32, replicas [][]int32, validateOnly bool) (results []TopicResult, _ error) {
	before, err := readTopics(ctx, c, "createPartitions", topics...)
	if err != nil {
		return nil, err
	}
	req := &kmsg.CreatePartitionsRequest{TimeoutMillis: c.TimeoutMs(), ValidateOnly: validateOnly}
	var all []kmsg.CreatePartitionsRequestTopicAssignment
	for _, ids := range replicas {
		all = append(all, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: ids})
	}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.CreatePartitionsRequestTopic{Topic: name, Count: total, Assignment: all[min(len(all), len(before[name].Partitions)):]})
	}
	resp, delivery, err := client.Exchange[*kmsg.CreatePartitionsResponse](ctx, c, "createPartitions", client.Routed, req)
	if err != nil {
		return nil, err
	}
	var after map[string]Topic
	if delivery.Repeated && !validateOnly {
		after, _ = readTopics(ctx, c, "createPartitions", topics...) // without it, a refusal stands
	}
	for _, r := range resp.Topics {
		had, now := len(before[r.Topic].Partitions), after[r.Topic].Partitions
		ours := had < int(total) && len(now) == int(total) && (len(replicas) == 0 ||
			slices.EqualFunc(now, replicas, func(p Partition, ids []int32) bool { return int(p.ID) < had || slices.Equal(p.Replicas, ids) }))
		results = append(results, TopicResult{r.Topic, delivery.Refused(r.ErrorCode, r.ErrorMessage, ours)})
	}
	return results, nil
}

// DeleteTopic deletes by id, so that it cannot hit a later topic of the same name.
func DeleteTopic(ctx context.Context, c *client.Client, id uuid.UUID) error {
	return onlyError(DeleteTopicsByID(ctx, c, []Topic{{Name: id.String(), ID: id}}))
}

// DeleteTopicsByID is DeleteTopic for several, in one request. The results come in any order.
func DeleteTopicsByID(ctx context.Context, c *client.Client, topics []Topic) ([]TopicResult, error) {
	req, names := new(kmsg.DeleteTopicsRequest), map[uuid.UUID]string{}
	for _, t := range topics {
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: t.ID})
		names[t.ID] = t.Name
	}
	results, err := deleteTopics(ctx, c, req, names)
	if err == nil && len(results) != len(topics) {
		return nil, fmt.Errorf("the response has %d results for %d topics", len(results), len(topics))
	}
	return results, err
}

// DeleteTopics deletes the topics that have these names now, by id where it can. The results come in any order.
func DeleteTopics(ctx context.Context, c *client.Client, topics []string) ([]TopicResult, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	before, err := readTopics(ctx, c, "deleteTopics", topics...)
	if err != nil {
		return nil, err
	}
	req, names := &kmsg.DeleteTopicsRequest{TopicNames: topics}, map[uuid.UUID]string{}
	for _, name := range topics {
		one := kmsg.DeleteTopicsRequestTopic{Topic: &name}
		if id := before[name].ID; !id.IsZero() {
			one, names[id] = kmsg.DeleteTopicsRequestTopic{TopicID: id}, name
		}
		req.Topics = append(req.Topics, one)
	}
	return deleteTopics(ctx, c, req, names)
}

// DeleteAllOf is DeleteTopics with one error, that of the first name that is refused.
func DeleteAllOf(ctx context.Context, c *client.Client, topics []string) error {
	results, err := DeleteTopics(ctx, c, topics)
	slices.SortFunc(results, func(a, b TopicResult) int { return cmp.Compare(a.Topic, b.Topic) })
	for _, r := range results {
		if errors.Is(r.Err, kerr.PolicyViolation) {
			return r.Err // its message says how to lift the protection
		}
		if refusal, ok := errors.AsType[*client.Error](r.Err); ok {
			return fmt.Errorf("deletion of topic %s: %w", r.Topic, kerr.ErrorForCode(refusal.Code))
		}
	}
	return err
}

func deleteTopics(ctx context.Context, c *client.Client, req *kmsg.DeleteTopicsRequest, names map[uuid.UUID]string) (results []TopicResult, _ error) {
	req.TimeoutMillis = c.TimeoutMs()
	resp, delivery, err := client.Exchange[*kmsg.DeleteTopicsResponse](ctx, c, "deleteTopics", client.Routed, req)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Topics {
		name, existed := names[r.TopicID]
		results = append(results, TopicResult{*cmp.Or(r.Topic, &name), delivery.Refused(r.ErrorCode, r.ErrorMessage, existed)})
	}
	return results, nil
}

func onlyError(results []TopicResult, err error) error {
	result, missing := client.Single(results)
	return cmp.Or(err, missing, result.Err)
}
