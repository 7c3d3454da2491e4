package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Destinations besides a node id.
const (
	Routed  int32 = math.MinInt32 + iota // the leaders, coordinators or active controller if the request needs them, or else AnyNode
	AnyNode                              // the first that responds
)

// headStart is how long a server may be silent before the next one is tried as well.
const headStart = 250 * time.Millisecond

// probeLifetime is how long a server's response replaces the probe before a read. It covers only requests in a row.
const probeLifetime = 5 * time.Millisecond

// lastResponse says when one of the servers, by its index, has responded.
type lastResponse struct {
	server int
	at     time.Time
}

// route makes one attempt to send a request.
func (c *Client) route(ctx context.Context, node int32, req kmsg.Request) (kmsg.Response, error) {
	switch {
	case node == AnyNode:
		return c.sendToAny(ctx, req)
	case c.controllers:
		return c.sendToController(ctx, node, req)
	case node != Routed:
		return c.sendToBroker(ctx, node, req)
	}
	switch req := req.(type) {
	case *kmsg.StreamsGroupDescribeRequest: // the library does not route it; its groups must have one coordinator
		at, err := c.Coordinator(ctx, GroupCoordinator, req.Groups[0])
		if err != nil {
			return nil, err
		}
		return c.route(ctx, at.NodeID, req)
	case kmsg.GroupCoordinatorRequest, kmsg.TxnCoordinatorRequest, *kmsg.FindCoordinatorRequest, *kmsg.ConsumerGroupDescribeRequest,
		*kmsg.DescribeTransactionsRequest, *kmsg.ListGroupsRequest, *kmsg.ListTransactionsRequest,
		*kmsg.ListOffsetsRequest, *kmsg.DeleteRecordsRequest, *kmsg.DescribeProducersRequest, *kmsg.WriteTxnMarkersRequest:
		if err := c.checkBootstrap(ctx); err != nil {
			return nil, err
		}
		return Library(c).Request(ctx, req)
	}
	return c.sendToAny(ctx, req)
}

// servers returns the bootstrap servers and then the known brokers.
func (c *Client) servers() (all []kmsg.Requestor) {
	for _, b := range slices.Concat(Library(c).SeedBrokers(), Library(c).DiscoveredBrokers()) {
		all = append(all, b)
	}
	return all
}

// chooseServer probes the servers. It prefers the last choice, so that a command does not see metadata go back in time.
func (c *Client) chooseServer(ctx context.Context) (*kmsg.ApiVersionsResponse, kmsg.Requestor, error) {
	all := c.servers()
	first := int(c.preferred.Load()) % len(all)
	versions, server, err := FirstSuccess(ctx, slices.Concat(all[first:], all[:first]), headStart, readVersions)
	if err != nil {
		return nil, nil, noServerError{err}
	}
	c.preferred.Store(int32(slices.Index(all, server)))
	return versions, server, nil
}

// checkBootstrap fails if no bootstrap server responds. The library would keep trying one after another.
func (c *Client) checkBootstrap(ctx context.Context) (err error) {
	if len(c.seeds) > 1 && !c.waits.served.Load() {
		_, _, err = c.chooseServer(ctx)
	}
	return err
}

// sendToAny chooses the server with a probe, because a change that was sent to a frozen one could take effect much later.
func (c *Client) sendToAny(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	all := c.servers()
	_, forController := req.(kmsg.AdminRequest)
	if len(all) == 1 && !forController {
		return all[0].Request(ctx, req)
	}
	last, isRead := c.lastResponse.Load(), !forController && !changesCluster(kmsg.Key(req.Key()))
	if isRead && last != nil && last.server == int(c.preferred.Load()) && time.Since(last.at) < probeLifetime {
		return c.sendToChosen(ctx, all[last.server%len(all)], req)
	}
	versions, server, err := c.chooseServer(ctx)
	if err != nil {
		return nil, err
	}
	// Only the brokers of a KRaft cluster forward requests. Apache Kafka's tools also refuse a controller's port.
	accepted := supports(versions, kmsg.NewPtrMetadataRequest()) || c.waits.env != nil && c.waits.env.Native()
	if forController && (!accepted || !supports(versions, kmsg.NewPtrDescribeQuorumRequest())) {
		server = Library(c)
	}
	return c.sendToChosen(ctx, server, req)
}

func (c *Client) sendToChosen(ctx context.Context, server kmsg.Requestor, req kmsg.Request) (kmsg.Response, error) {
	chosen := int(c.preferred.Load())
	resp, err := server.Request(ctx, req)
	if err != nil {
		c.preferred.Add(1)
		return resp, err
	}
	c.lastResponse.Store(&lastResponse{chosen, time.Now()})
	return resp, nil
}

// noServerError means that every server has failed, so no failover is worth waiting for.
type noServerError struct{ error }

func (e noServerError) Unwrap() error { return e.error }

var errNoController = errors.New("there is no controller")

// ErrNoActiveController means that a controller has responded, and knows no leader of the quorum.
var ErrNoActiveController = fmt.Errorf("%w that leads the quorum", errNoController)

// sendToController needs a client of its own, because the library learns addresses only from brokers.
func (c *Client) sendToController(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	resp, err := c.sendToAny(ctx, c.clusterRequest(false))
	if err != nil {
		return nil, err
	}
	cluster := resp.(*kmsg.DescribeClusterResponse)
	o := Options{Controllers: true, Name: c.name, Env: c.waits.env, Login: c.login}
	if id == Routed {
		id = cluster.ControllerID
		for _, n := range cluster.Brokers {
			o.quorum = append(o.quorum, hostPort(n.Host, n.Port))
		}
	}
	i := slices.IndexFunc(cluster.Brokers, func(n kmsg.DescribeClusterResponseBroker) bool { return n.NodeID == id })
	if id < 0 {
		return nil, cmp.Or(Refused(cluster.ErrorCode, cluster.ErrorMessage), ErrNoActiveController)
	}
	if i < 0 {
		return nil, cmp.Or(Refused(cluster.ErrorCode, cluster.ErrorMessage), fmt.Errorf("%w %d", errNoController, id))
	}
	o.Bootstrap = hostPort(cluster.Brokers[i].Host, cluster.Brokers[i].Port)
	direct, err := Open(o, c.Props, kgo.WithHooks(c.changes))
	if err != nil {
		return nil, err
	}
	defer direct.Close()
	if resp, err = direct.servers()[0].Request(ctx, req); isConnectionError(err) && len(c.seeds) > 1 && slices.Contains(c.seeds, o.Bootstrap) {
		err = bootstrapError{err}
	}
	return resp, err
}

// VersionsRequest returns an ApiVersions request that brokers accept.
func VersionsRequest() *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = SoftwareName, SoftwareVersion
	return req
}

func readVersions(ctx context.Context, server kmsg.Requestor) (*kmsg.ApiVersionsResponse, error) {
	return VersionsRequest().RequestWith(ctx, server)
}

func supports(versions *kmsg.ApiVersionsResponse, req kmsg.Request) bool {
	return slices.ContainsFunc(versions.ApiKeys, func(api kmsg.ApiVersionsResponseApiKey) bool {
		return api.ApiKey == req.Key() && api.MinVersion <= req.MaxVersion()
	})
}

// FirstSuccess tries servers in order, the next one when the last has failed or has taken headStart. If all fail, the error is
// from one that could be reached, if any.
func FirstSuccess[S, T any](ctx context.Context, servers []S, headStart time.Duration,
	try func(context.Context, S) (T, error),
) (value T, server S, err error) {
	type result struct {
		value  T
		server S
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result, len(servers))
	for running := 0; running > 0 || len(servers) > 0; {
		var next <-chan time.Time
		if len(servers) > 0 {
			go func(server S) {
				value, err := try(ctx, server)
				results <- result{value, server, err}
			}(servers[0])
			servers, running, next = servers[1:], running+1, time.After(headStart)
		}
		select {
		case r := <-results:
			if running--; r.err == nil {
				return r.value, r.server, nil
			} else if err == nil || errors.As(err, new(net.Error)) && !errors.As(r.err, new(net.Error)) {
				err = r.err
			}
		case <-next:
		case <-ctx.Done(): // the library ignores the context while an earlier request holds the connection
			return value, server, ctx.Err()
		}
	}
	return value, server, cmp.Or(err, errors.New("no broker's address is known"))
}
