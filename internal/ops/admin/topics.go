package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/tier"
	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
)

// ErrNoTopic means that no topic has a name.
var ErrNoTopic = errors.New("there is no topic")

// ErrRecreated means that a topic's name now belongs to another topic.
var ErrRecreated = errors.New("the topic was deleted and created again in the meantime")

// DescribeTopic returns a topic without its settings. It never creates one.
func DescribeTopic(ctx context.Context, c *client.Client, name string) (Topic, error) {
	resp, err := c.Metadata(ctx, "listTopics", name)
	if err != nil {
		return Topic{}, err
	}
	return TopicFrom(resp, name)
}

// Described is a topic, or why it could not be described.
type Described struct {
	Topic
	Err error
}

// DescribeTopics is DescribeTopic for several names, in one request. The results are in their order.
func DescribeTopics(ctx context.Context, c *client.Client, names ...string) ([]Described, error) {
	if len(names) == 0 { // the request would ask for all
		return nil, nil
	}
	resp, err := c.Metadata(ctx, "listTopics", slices.Compact(slices.Sorted(slices.Values(names)))...)
	if err != nil {
		return nil, err
	}
	byName := map[string]kmsg.MetadataResponseTopic{}
	for _, t := range resp.Topics {
		byName[*cmp.Or(t.Topic, new(""))] = t
	}
	all := make([]Described, len(names))
	for i, name := range names {
		t, isListed := byName[name]
		if !isListed {
			return nil, fmt.Errorf("the response says nothing about topic %s", name)
		}
		all[i].Topic, all[i].Err = decodeTopic(name, t)
	}
	return all, nil
}

// TopicFrom returns the topic of a Metadata response to a request for that one name.
func TopicFrom(resp *kmsg.MetadataResponse, name string) (Topic, error) {
	t, err := client.Single(resp.Topics)
	if err != nil {
		return Topic{}, err
	}
	return decodeTopic(name, t)
}

func decodeTopic(name string, t kmsg.MetadataResponseTopic) (Topic, error) {
	switch err := client.Refused(t.ErrorCode, nil); {
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.InvalidTopicException):
		return Topic{}, fmt.Errorf("%w %q", ErrNoTopic, name)
	case err != nil:
		return Topic{}, fmt.Errorf("topic %s: %w", name, err)
	}
	return NewTopic(name, t), nil
}

// TopicNames returns the names of topics.
func TopicNames(topics []Topic) (names []string) {
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return names
}

// ReloadTopic describes a topic again. It returns ErrRecreated if the name now belongs to another topic.
func ReloadTopic(ctx context.Context, c *client.Client, old Topic) (Topic, error) {
	t, err := DescribeTopic(ctx, c, old.Name)
	if err == nil && t.ID != old.ID {
		return Topic{}, ErrRecreated
	}
	return t, err
}

// NewTopic returns the topic that a Metadata response describes, without its settings.
func NewTopic(name string, described kmsg.MetadataResponseTopic) Topic {
	t := Topic{Name: name, ID: described.TopicID, Internal: described.IsInternal || name == tier.MetadataTopic}
	for _, p := range described.Partitions {
		t.Partitions = append(t.Partitions, Partition{
			Topic: name, ID: p.Partition, Leader: p.Leader, Epoch: p.LeaderEpoch, Replicas: p.Replicas, InSync: p.ISR, Offline: p.OfflineReplicas,
			HidesLeader: p.ErrorCode == kerr.ListenerNotFound.Code,
		})
	}
	slices.SortFunc(t.Partitions, Partition.Compare)
	return t
}

// SelectPartitions returns the partitions with these numbers, or all for none.
func (t Topic) SelectPartitions(ids []int32) ([]Partition, error) {
	if len(ids) == 0 {
		return t.Partitions, nil
	}
	var chosen []Partition
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		if id < 0 || int(id) >= len(t.Partitions) {
			return nil, Refusef("topic %s has no partition %d: it has 0 to %d", t.Name, id, len(t.Partitions)-1)
		}
		chosen = append(chosen, t.Partitions[id])
	}
	return chosen, nil
}

// IsSystem reports whether a topic holds the state of the brokers or of the schema registry. Lists leave it out.
func (t Topic) IsSystem() bool { return t.Internal || t.Name == config.RegistryTopic }

// ReplicationFactor returns the fewest replicas that any partition has once the given reassignments, which are in order, have ended.
func (t Topic) ReplicationFactor(moves ...Reassignment) (factor int) {
	c := Cluster{Reassignments: moves}
	for i, p := range t.Partitions {
		if n := len(c.Placement(p).Target()); i == 0 || n < factor {
			factor = n
		}
	}
	return factor
}

// ShrinkGuide names the steps for a cluster that is to have fewer brokers than its topics have replicas.
const ShrinkGuide = `docs/operate/routine.md, "Shrink below three brokers"`

// InternalContent says what is lost with an internal topic, and returns "" for other topics.
func InternalContent(topic string) string {
	switch topic {
	case "__consumer_offsets":
		return "all groups have lost their committed offsets, and will start where auto.offset.reset says"
	case "__transaction_state":
		return "all transactional ids are lost, and transactions that were open must be aborted with weir transactions"
	case "__share_group_state":
		return "all share groups have lost their delivery state"
	case tier.MetadataTopic:
		return "the records that are only in remote storage cannot be read until weir restore rebuilds their topics"
	}
	return ""
}
