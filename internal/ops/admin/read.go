package admin

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin/client"
)

// Each Read function sends one request. Its caller chooses which to send, to whom and within what time, and so needs
// only the rights for those. A caller with connections of its own passes the responses to the Set functions.

// ReadBrokers adds the registered brokers. It needs no right.
func (c *Cluster) ReadBrokers(ctx context.Context, conn *client.Client) error {
	resp, err := conn.Cluster(ctx, "describeCluster", true)
	if err != nil {
		return err
	}
	c.SetBrokers(resp)
	return nil
}

// SetBrokers records the registered brokers. Those that are not fenced are Up.
func (c *Cluster) SetBrokers(resp *kmsg.DescribeClusterResponse) {
	c.ID = resp.ClusterID
	for _, described := range resp.Brokers {
		b := c.EnsureBroker(described.NodeID)
		b.Address = net.JoinHostPort(described.Host, strconv.Itoa(int(described.Port)))
		b.Rack, b.State = *cmp.Or(described.Rack, new("")), Up
		if described.IsFenced {
			b.State = Down
		}
	}
}

// EnsureBroker returns a broker, and first adds one that is not known yet as Down. The next addition outdates the
// result.
func (c *Cluster) EnsureBroker(id int32) *Broker {
	i, ok := slices.BinarySearchFunc(c.Brokers, id, func(b Broker, id int32) int { return cmp.Compare(b.ID, id) })
	if !ok {
		c.Brokers = slices.Insert(c.Brokers, i, Broker{ID: id})
	}
	return &c.Brokers[i]
}

// RefusedTopic is a topic that a response names but does not describe.
type RefusedTopic struct {
	Name string // or the id, if there is none
	Err  error
}

// ReadTopics is SetTopics for the named topics, or without names for all that the client may describe.
func (c *Cluster) ReadTopics(
	ctx context.Context, conn *client.Client, source int32, names ...string,
) ([]RefusedTopic, error) {
	resp, err := client.SendTo[*kmsg.MetadataResponse](ctx, conn, "listTopics", source,
		client.MetadataRequest(names...))
	if err != nil {
		return nil, err
	}
	return c.SetTopics(resp), nil
}

// SetTopics replaces the topics, and adds the brokers that are known only from their replicas.
func (c *Cluster) SetTopics(resp *kmsg.MetadataResponse) (refused []RefusedTopic) {
	c.Topics = nil
	for _, t := range resp.Topics {
		switch err := client.Refused(t.ErrorCode, nil); {
		case t.Topic == nil:
			refused = append(refused, RefusedTopic{uuid.UUID(t.TopicID).String(), cmp.Or(err, errNameless)})
		case err != nil:
			refused = append(refused, RefusedTopic{*t.Topic, err})
		default:
			c.Topics = append(c.Topics, NewTopic(*t.Topic, t))
		}
	}
	slices.SortFunc(c.Topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	c.EachPartition(func(_ Topic, p Partition) {
		for _, id := range p.Replicas {
			c.EnsureBroker(id)
		}
	})
	return refused
}

var errNameless = errors.New("it has no name")

// ReadReassignments returns the reassignments under way, in order. It needs DESCRIBE on the cluster, and waits for the
// active controller.
func ReadReassignments(ctx context.Context, conn *client.Client, source int32) ([]Reassignment, error) {
	const call = "listPartitionReassignments"
	req := ReassignmentsRequest(conn.TimeoutMs())
	resp, err := client.SendTo[*kmsg.ListPartitionReassignmentsResponse](ctx, conn, call, source, req)
	if err != nil {
		return nil, err
	}
	return NewReassignments(resp.Topics), nil
}

// ReassignmentsRequest returns the request of ReadReassignments.
func ReassignmentsRequest(timeoutMs int32) *kmsg.ListPartitionReassignmentsRequest {
	return &kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: timeoutMs}
}
