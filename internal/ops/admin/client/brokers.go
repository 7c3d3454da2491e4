package client

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/network/peer"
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
