package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/node/network/peer"
)

// Identify describes the node behind conn if it is not the given broker. A node that does not tell passes for the right one.
// conn must be a seed of its client: the library drops a connection to a discovered broker that is another node.
func Identify(ctx context.Context, conn kmsg.Requestor, cluster string, id int32) (string, error) {
	const otherBroker = "another broker of this cluster"
	versions, err := peer.NewClaim(cluster, id).RequestWith(ctx, conn)
	if err != nil {
		return "", err
	}
	verdict := peer.ReadClaim(versions)
	if verdict == peer.Confirmed {
		return "", nil
	}
	described, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, conn)
	switch {
	case err != nil:
		return "", err
	case described.ErrorCode == 0 && described.ClusterID != cluster:
		return "a node of cluster " + escape.Text(described.ClusterID), nil
	case verdict == peer.Refuted:
		return otherBroker, nil
	}
	configs, err := peer.NewIdentityRequest(id).RequestWith(ctx, conn)
	if err != nil {
		return "", err
	}
	if len(configs.Resources) == 1 && configs.Resources[0].ErrorCode == kerr.InvalidRequest.Code {
		return otherBroker, nil
	}
	return "", nil
}
