package client

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/network/peer"
)

// wrongNodeError means that another node responds at a broker's address.
type wrongNodeError struct{ broker int32 }

func (e wrongNodeError) Error() string {
	return fmt.Sprintf("the address of broker %d leads to another node", e.broker)
}

// sendToBroker first asks the node whether it is that broker, because a proxy leads a dead broker's address to a survivor.
// The library's handshake does not show this: a survivor accepts it, and no broker compares ids before a SASL login.
func (c *Client) sendToBroker(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	broker := Library(c).Broker(int(id))
	if isLeaderRead(req) {
		return broker.Request(ctx, req)
	}
	cluster, err := Library(c).RequestCachedMetadata(ctx, BrokersRequest(), time.Hour)
	if err != nil {
		return nil, err
	}
	if cluster.ClusterID != nil {
		versions, err := peer.NewClaim(*cluster.ClusterID, id).RequestWith(ctx, broker)
		if err != nil {
			return nil, err
		}
		if peer.ReadClaim(versions) == peer.Refuted {
			return nil, wrongNodeError{id}
		}
	}
	return broker.Request(ctx, req)
}

// isLeaderRead reports whether a request reads a partition as consumers do, and not one broker's copy of it.
func isLeaderRead(req kmsg.Request) bool {
	switch req := req.(type) {
	case *kmsg.FetchRequest:
		return req.ReplicaID == -1 && req.ReplicaState.ID == -1
	case *kmsg.ListOffsetsRequest:
		return req.ReplicaID == -1
	}
	return false
}

// BrokersRequest returns a request for the brokers and no topics. It needs a login but no right.
func BrokersRequest() *kmsg.MetadataRequest {
	return &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}} // null would mean all
}

// sendToCoordinators sends a listing to all brokers. If one fails, the leaders of the coordinators' topic are enough. They are not
// looked up first, because few users may describe that topic.
func (c *Client) sendToCoordinators(ctx context.Context, topic string, newRequest func() kmsg.Request) []kgo.ResponseShard {
	hidden := c.rights.hidesTopic(ctx, topic)
	if !hidden {
		c.noteTopic(topic)
	}
	cluster, err := BrokersRequest().RequestWith(ctx, Library(c))
	if err != nil {
		return []kgo.ResponseShard{{Err: err}}
	}
	var ids []int32
	for _, b := range cluster.Brokers {
		ids = append(ids, b.NodeID)
	}
	if ids == nil {
		return []kgo.ResponseShard{{Err: kerr.CoordinatorNotAvailable}}
	}
	shards := c.sendToEach(ctx, ids, newRequest)
	failed := slices.IndexFunc(shards, func(s kgo.ResponseShard) bool { return s.Err != nil })
	if failed < 0 || hidden {
		return shards
	}
	if leaders := c.findLeaders(ctx, topic); leaders != nil && !slices.Contains(leaders, ids[failed]) {
		return c.sendToEach(ctx, leaders, newRequest) // they may have taken over since their first response
	}
	return shards
}

func (c *Client) sendToEach(ctx context.Context, ids []int32, newRequest func() kmsg.Request) []kgo.ResponseShard {
	shards := make([]kgo.ResponseShard, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		s := &shards[i]
		s.Meta.NodeID, s.Req = id, newRequest()
		wg.Go(func() { s.Resp, s.Err = c.sendToBroker(ctx, id, s.Req) })
	}
	wg.Wait()
	return shards
}

// findLeaders returns nil unless it finds the leader of every partition.
func (c *Client) findLeaders(ctx context.Context, topic string) (leaders []int32) {
	resp, err := c.sendToAny(ctx, MetadataRequest(topic))
	if err != nil {
		return nil
	}
	for _, t := range resp.(*kmsg.MetadataResponse).Topics {
		for _, p := range t.Partitions {
			if p.Leader < 0 {
				return nil
			}
			leaders = append(leaders, p.Leader)
		}
	}
	slices.Sort(leaders)
	return slices.Compact(leaders)
}
