package client

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/cli"
)

// Cluster describes the nodes of the kind that was given as bootstrap: brokers, or controllers with the active one's id.
func (c *Client) Cluster(ctx context.Context, call string, fenced bool) (*kmsg.DescribeClusterResponse, error) {
	return SendTo[*kmsg.DescribeClusterResponse](ctx, c, call, AnyNode, c.clusterRequest(fenced))
}

// NodeIDs returns the sorted ids of the nodes that Cluster describes, without the fenced ones.
func (c *Client) NodeIDs(ctx context.Context, call string) (ids []int32, _ error) {
	cluster, err := c.Cluster(ctx, call, false)
	if err != nil {
		return nil, err
	}
	for _, b := range cluster.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return ids, nil
}

func (c *Client) clusterRequest(fenced bool) *kmsg.DescribeClusterRequest {
	req := &kmsg.DescribeClusterRequest{IncludeFencedBrokers: fenced, EndpointType: 1}
	if c.controllers {
		req.EndpointType = 2
	}
	return req
}

// CoordinatorType is the kind of id that a coordinator is looked up by.
type CoordinatorType int8

// The types, as FindCoordinator numbers them.
const (
	GroupCoordinator CoordinatorType = iota
	TransactionCoordinator
)

// Coordinator returns the broker that coordinates a group or a transactional id.
func (c *Client) Coordinator(ctx context.Context, kind CoordinatorType, id string) (at kmsg.FindCoordinatorResponseCoordinator, err error) {
	all, err := c.Coordinators(ctx, kind, id)
	if err == nil {
		at, err = Single(all)
	}
	return at, cmp.Or(err, Refused(at.ErrorCode, nil))
}

// Coordinators is Coordinator for many ids, each with its own error code.
func (c *Client) Coordinators(ctx context.Context, kind CoordinatorType, ids ...string) ([]kmsg.FindCoordinatorResponseCoordinator, error) {
	req := &kmsg.FindCoordinatorRequest{CoordinatorType: int8(kind), CoordinatorKeys: ids}
	resp, _, err := Exchange[*kmsg.FindCoordinatorResponse](ctx, c, "findCoordinator", Routed, req)
	if err != nil {
		return nil, err
	}
	return resp.Coordinators, nil
}

// UnregisterBroker removes the registration of a broker.
func (c *Client) UnregisterBroker(ctx context.Context, id int32) error {
	return c.Change(ctx, "unregisterBroker", &kmsg.UnregisterBrokerRequest{BrokerID: id}, !c.controllers && c.isRegistered(ctx, id))
}

// UnregisterController removes the registration of a controller.
func (c *Client) UnregisterController(ctx context.Context, id int32) error {
	err := c.Change(ctx, "unregisterController", &kmsg.UnregisterControllerRequest{ControllerID: id}, c.controllers && c.isRegistered(ctx, id))
	if errors.Is(err, kerr.UnsupportedVersion) {
		return &cli.Failure{Text: err.Error(), Cause: err, Code: 1,
			Hint: "this needs metadata.version 4.4-IV2, which cannot be lowered again: see docs/operate/upgrading.md"}
	}
	return err
}

// isRegistered reports whether Cluster is seen to list a node.
func (c *Client) isRegistered(ctx context.Context, id int32) bool {
	cluster, err := c.Cluster(ctx, "describeCluster", !c.controllers)
	return err == nil && slices.ContainsFunc(cluster.Brokers, func(n kmsg.DescribeClusterResponseBroker) bool { return n.NodeID == id })
}
