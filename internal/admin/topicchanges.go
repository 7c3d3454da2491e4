package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/protocol/uuid"
)

// TopicResult is the outcome of a change for one topic.
type TopicResult struct {
	Topic string
	Err   error
}

// countPartitions has 0 for a topic that does not exist, and leaves out those that cannot be described. Changes call it first, to
// recognize their own work after a lost response.
func countPartitions(ctx context.Context, c *client.Client, call string, topics ...string) (map[string]int32, error) {
	resp, err := c.Metadata(ctx, call, topics...)
	if err != nil {
		return nil, err
	}
	counts := map[string]int32{}
	for _, t := range resp.Topics {
		if t.Topic != nil && (t.ErrorCode == 0 || t.ErrorCode == kerr.UnknownTopicOrPartition.Code) {
			counts[*t.Topic] = int32(len(t.Partitions))
		}
	}
	return counts, nil
}

// CreateTopic creates a topic, or only checks that it could.
func CreateTopic(ctx context.Context, c *client.Client, topic kmsg.CreateTopicsRequestTopic, validateOnly bool) (result kmsg.CreateTopicsResponseTopic, _ error) {
	before, err := countPartitions(ctx, c, "createTopics", topic.Topic)
	if err != nil {
		return result, err
	}
	req := &kmsg.CreateTopicsRequest{TimeoutMillis: c.TimeoutMs(), ValidateOnly: validateOnly, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	resp, delivery, err := client.Exchange[*kmsg.CreateTopicsResponse](ctx, c, "createTopics", client.Routed, req)
	if err == nil {
		result, err = client.Single(resp.Topics)
	}
	ours := false
	if count, known := before[topic.Topic]; known && count == 0 && !validateOnly && delivery.Repeated && result.ErrorCode != 0 {
		t, unread := DescribeTopic(ctx, c, topic.Topic) // a producer may have created it meanwhile, with the defaults
		result.TopicID, result.NumPartitions, result.ReplicationFactor = t.ID, int32(len(t.Partitions)), int16(t.ReplicationFactor())
		ours = unread == nil && (topic.NumPartitions < 0 || topic.NumPartitions == result.NumPartitions) &&
			(topic.ReplicationFactor < 0 || topic.ReplicationFactor == result.ReplicationFactor)
	}
	return result, cmp.Or(err, delivery.Refused(result.ErrorCode, result.ErrorMessage, ours))
}

// AddPartitions raises a topic's number of partitions to total, or only checks that it could.
func AddPartitions(ctx context.Context, c *client.Client, topic string, total int32, validateOnly bool) error {
	return onlyError(GrowTopics(ctx, c, []string{topic}, total, nil, validateOnly))
}

// GrowTopics is AddPartitions for several topics. replicas is empty, or lists those of all partitions; the existing ones stay.
func GrowTopics(ctx context.Context, c *client.Client, topics []string, total int32, replicas [][]int32, validateOnly bool) (results []TopicResult, _ error) {
	before, err := countPartitions(ctx, c, "createPartitions", topics...)
	if err != nil {
		return nil, err
	}
	req := &kmsg.CreatePartitionsRequest{TimeoutMillis: c.TimeoutMs(), ValidateOnly: validateOnly}
	var all []kmsg.CreatePartitionsRequestTopicAssignment
	for _, ids := range replicas {
		all = append(all, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: ids})
	}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.CreatePartitionsRequestTopic{Topic: name, Count: total, Assignment: all[min(len(all), int(before[name])):]})
	}
	resp, delivery, err := client.Exchange[*kmsg.CreatePartitionsResponse](ctx, c, "createPartitions", client.Routed, req)
	if err != nil {
		return nil, err
	}
	var after map[string]int32
	if delivery.Repeated && !validateOnly {
		after, _ = countPartitions(ctx, c, "createPartitions", topics...) // without it, a refusal stands
	}
	for _, r := range resp.Topics {
		results = append(results, TopicResult{r.Topic, delivery.Refused(r.ErrorCode, r.ErrorMessage, before[r.Topic] < total && after[r.Topic] == total)})
	}
	return results, nil
}

// DeleteTopic deletes by id, so that it cannot hit a later topic of the same name.
func DeleteTopic(ctx context.Context, c *client.Client, id uuid.UUID) error {
	req := &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}}
	return onlyError(deleteTopics(ctx, c, req, func(string) bool { return true }))
}

// DeleteTopics deletes topics by name. The results come in any order.
func DeleteTopics(ctx context.Context, c *client.Client, topics []string) ([]TopicResult, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	before, err := countPartitions(ctx, c, "deleteTopics", topics...)
	if err != nil {
		return nil, err
	}
	req := &kmsg.DeleteTopicsRequest{TopicNames: topics}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
	}
	return deleteTopics(ctx, c, req, func(name string) bool { return before[name] > 0 })
}

// DeleteAllOf is DeleteTopics with one error, that of the first name that is refused.
func DeleteAllOf(ctx context.Context, c *client.Client, topics []string) error {
	results, err := DeleteTopics(ctx, c, topics)
	slices.SortFunc(results, func(a, b TopicResult) int { return cmp.Compare(a.Topic, b.Topic) })
	for _, r := range results {
		if refusal, ok := errors.AsType[*client.Error](r.Err); ok {
			return fmt.Errorf("deletion of topic %s: %w", r.Topic, kerr.ErrorForCode(refusal.Code))
		}
	}
	return err
}

func deleteTopics(ctx context.Context, c *client.Client, req *kmsg.DeleteTopicsRequest, existed func(string) bool) (results []TopicResult, _ error) {
	req.TimeoutMillis = c.TimeoutMs()
	resp, delivery, err := client.Exchange[*kmsg.DeleteTopicsResponse](ctx, c, "deleteTopics", client.Routed, req)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Topics {
		name := *cmp.Or(r.Topic, new(uuid.UUID(r.TopicID).String()))
		results = append(results, TopicResult{name, delivery.Refused(r.ErrorCode, r.ErrorMessage, existed(name))})
	}
	return results, nil
}

func onlyError(results []TopicResult, err error) error {
	result, missing := client.Single(results)
	return cmp.Or(err, missing, result.Err)
}
