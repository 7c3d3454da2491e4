package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// Consumer is a group of consumers of either protocol.
type Consumer struct {
	ID          string
	State       string
	Assignor    string
	Coordinator Node
	// Modern says that the group speaks the consumer protocol (KIP-848): it and its members have epochs.
	Modern      bool
	Epoch       int32
	TargetEpoch int32
	Members     []Member
}

// Member is a consumer in a group.
type Member struct {
	ID, Client, Host string
	Instance         *string
	Assigned         []client.Partition
	Target           []client.Partition // what it is to have, in a Modern group
	Epoch            int32
	Tasks            kmsg.StreamsAssignment // in a streams group
	Subscription     *Subscription          // nil if unknown, as while a classic group rebalances
}

// Subscription is what a member asks for. A classic member resolves its pattern itself, and lists the topics.
type Subscription struct {
	Topics  []string
	Pattern string
}

// Node is a broker.
type Node struct {
	ID   int32
	Host string
	Port int32
}

func (n Node) String() string { return fmt.Sprintf("%s:%d  (%d)", n.Host, n.Port, n.ID) }

// Active says whether the group has members at work, in the way of somebody who wants to change its offsets.
func (g *Consumer) Active() bool { return g.State != "Empty" && g.State != "Dead" }

// DescribeConsumers describes groups in the given order. The first one that cannot be described is the error.
func DescribeConsumers(ctx context.Context, c *client.Client, ids []string) ([]Consumer, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	modern := map[string]*kmsg.ConsumerGroupDescribeResponseGroup{}
	refused := map[string]error{} // why a group is none of the consumer protocol
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = ids
	// Brokers before 4.0 refuse this request, and know classic groups only. Whatever else is wrong, the next request tells.
	if resp, err := client.Send[*kmsg.ConsumerGroupDescribeResponse](ctx, c, "describeConsumerGroups", req); err == nil {
		for i, g := range resp.Groups {
			if g.ErrorCode == 0 {
				modern[g.Group] = &resp.Groups[i]
			} else {
				refused[g.Group] = client.Refused(g.ErrorCode, g.ErrorMessage)
			}
		}
	} else if errors.As(err, new(client.NoResponseError)) || errors.Is(err, kerr.CoordinatorNotAvailable) { // do not wait twice
		return nil, err
	}
	classic, err := describeClassic(ctx, c, slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return modern[id] != nil }))
	if err != nil {
		return nil, err
	}
	coordinators, err := Coordinators(ctx, c, ids)
	if err != nil {
		return nil, err
	}
	var out []Consumer
	for _, id := range ids {
		var g Consumer
		if m := modern[id]; m != nil {
			g = fromModern(m)
		} else if g, err = fromClassic(classic[id]); err != nil {
			if errors.Is(err, kerr.GroupIDNotFound) && errors.Is(refused[id], kerr.GroupIDNotFound) {
				err = refused[id] // of a share group, "not a classic group" would mislead
			}
			return nil, err
		}
		g.Coordinator = coordinators[id]
		out = append(out, g)
	}
	return out, nil
}

// Coordinators finds the brokers that coordinate groups.
func Coordinators(ctx context.Context, c *client.Client, ids []string) (map[string]Node, error) {
	out := map[string]Node{}
	found, err := c.Coordinators(ctx, client.GroupCoordinator, ids...)
	for _, at := range found {
		out[at.Key], err = Node{at.NodeID, at.Host, at.Port}, cmp.Or(err, client.Refused(at.ErrorCode, nil))
	}
	return out, err
}

func describeClassic(ctx context.Context, c *client.Client, ids []string) (map[string]kmsg.DescribeGroupsResponseGroup, error) {
	out := map[string]kmsg.DescribeGroupsResponseGroup{}
	if len(ids) == 0 {
		return out, nil
	}
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = ids
	resp, err := client.Send[*kmsg.DescribeGroupsResponse](ctx, c, "describeConsumerGroups", req)
	if err != nil {
		return nil, err
	}
	for _, g := range resp.Groups {
		out[g.Group] = g
	}
	return out, nil
}

func fromModern(g *kmsg.ConsumerGroupDescribeResponseGroup) Consumer {
	out := Consumer{ID: g.Group, State: g.State, Assignor: g.AssignorName, Modern: true, Epoch: g.Epoch, TargetEpoch: g.AssignmentEpoch}
	for _, m := range g.Members {
		wants := &Subscription{Topics: m.SubscribedTopics}
		if m.SubscribedTopicRegex != nil {
			wants.Pattern = *m.SubscribedTopicRegex
		}
		out.Members = append(out.Members, Member{
			ID: m.MemberID, Client: m.ClientID, Host: m.ClientHost, Instance: m.InstanceID,
			Assigned: partitions(m.Assignment), Target: partitions(m.TargetAssignment), Epoch: m.MemberEpoch, Subscription: wants,
		})
	}
	return out
}

func partitions(a kmsg.Assignment) []client.Partition {
	var out []client.Partition
	for _, t := range a.TopicPartitions {
		for _, p := range t.Partitions {
			out = append(out, client.Partition{Topic: t.Topic, Partition: p})
		}
	}
	return out
}

func fromClassic(g kmsg.DescribeGroupsResponseGroup) (Consumer, error) {
	if err := client.Refused(g.ErrorCode, g.ErrorMessage); err != nil {
		return Consumer{}, err
	}
	if g.ProtocolType != "" && g.ProtocolType != "consumer" {
		return Consumer{}, fmt.Errorf("GroupId %s is not a consumer group (%s).", g.Group, g.ProtocolType) //nolint:staticcheck // Apache Kafka's words
	}
	out := Consumer{ID: g.Group, State: g.State, Assignor: g.Protocol}
	for _, m := range g.Members {
		member := Member{ID: m.MemberID, Client: m.ClientID, Host: m.ClientHost, Instance: m.InstanceID}
		var wants kmsg.ConsumerMemberMetadata
		if g.ProtocolType == "consumer" && wants.ReadFrom(m.ProtocolMetadata) == nil {
			member.Subscription = &Subscription{Topics: wants.Topics}
		}
		if len(m.MemberAssignment) > 0 {
			var a kmsg.ConsumerMemberAssignment
			if err := a.ReadFrom(m.MemberAssignment); err != nil {
				return Consumer{}, fmt.Errorf("group %s, member %s: its assignment cannot be read: %w", g.Group, m.MemberID, err)
			}
			for _, t := range a.Topics {
				for _, p := range t.Partitions {
					member.Assigned = append(member.Assigned, client.Partition{Topic: t.Topic, Partition: p})
				}
			}
		}
		out.Members = append(out.Members, member)
	}
	return out, nil
}
