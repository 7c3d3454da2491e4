package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/peer/peertest"
)

// unfencedCluster still lists broker 2, which is dead.
type unfencedCluster struct {
	proxied     bool // broker 1 serves both addresses
	coordinator int32
	// elections, if set, counts the lookups of leaders. The first one finds broker 2.
	elections *atomic.Int32
}

func (u unfencedCluster) respond(address string, h wire.Header, req kmsg.Request) []byte {
	if address == "b:2" && !u.proxied {
		return nil
	}
	resp := req.ResponseKind()
	switch req := req.(type) {
	case *kmsg.ApiVersionsRequest:
		quirks := software.QuirksOf(req.ClientSoftwareName, req.ClientSoftwareVersion)
		if req.NodeID != 2 || !quirks.Has(software.IsNode) {
			return peertest.Versions(h, req, map[kmsg.Key]wire.Range{
				kmsg.ApiVersions: {Max: 5}, kmsg.Metadata: {Max: 6}, kmsg.ListGroups: {Max: 2}, kmsg.DescribeLogDirs: {Max: 1},
			})
		}
		resp.(*kmsg.ApiVersionsResponse).ErrorCode = kerr.RebootstrapRequired.Code
	case *kmsg.DescribeConfigsRequest: // without Weir's reports
		resp.(*kmsg.DescribeConfigsResponse).Resources = make([]kmsg.DescribeConfigsResponseResource, 1)
	case *kmsg.MetadataRequest:
		m := resp.(*kmsg.MetadataResponse)
		m.ClusterID, m.Brokers = new("ours"), []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "b", Port: 1}, {NodeID: 2, Host: "b", Port: 2}}
		for _, t := range req.Topics {
			partitions := []kmsg.MetadataResponseTopicPartition{{Leader: 1}, {Partition: 1, Leader: u.coordinator, Replicas: []int32{1, 2}}}
			if u.elections != nil && u.elections.Add(1) == 1 {
				partitions[1].Leader = 2
			}
			m.Topics = append(m.Topics, kmsg.MetadataResponseTopic{Topic: t.Topic, Partitions: partitions})
		}
	}
	return wire.AppendResponse(nil, h, resp)
}

func (u unfencedCluster) connect(t *testing.T) (context.Context, *Client) {
	open := func(_ context.Context, address string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go peertest.New(t, peertest.Nobody()).Serve(theirs, func(h wire.Header, req kmsg.Request) []byte { return u.respond(address, h, req) })
		return ours, nil
	}
	c, err := Open(Options{Bootstrap: "b:1", open: open}, Properties{"default.api.timeout.ms": "100"},
		kgo.RequestTimeoutOverhead(10*time.Minute), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx, c
}

func TestSurvivorIsNotTakenForTheDeadBroker(t *testing.T) {
	t.Parallel()
	ctx, c := unfencedCluster{proxied: true}.connect(t)
	for id, want := range map[int32]error{1: nil, 2: wrongNodeError{2}} {
		if _, err := SendTo[kmsg.Response](ctx, c, "describeLogDirs", id, kmsg.NewPtrDescribeLogDirsRequest()); !errors.Is(err, want) {
			t.Errorf("broker %d: got %v, want %v", id, err, want)
		}
	}
}

func TestListingNeedsEveryCoordinatorAndNoOtherBroker(t *testing.T) {
	t.Parallel()
	for cluster, want := range map[unfencedCluster]error{
		{coordinator: 1}:                 nil,
		{proxied: true, coordinator: 1}:  nil,
		{proxied: true, coordinator: 2}:  wrongNodeError{2},
		{proxied: true, coordinator: -1}: ErrCoordinatorOffline,
	} {
		ctx, c := cluster.connect(t)
		shards := c.SendSharded(ctx, "listGroups", kmsg.NewPtrListGroupsRequest())
		if shards[0].Resp == nil || !errors.Is(shards[len(shards)-1].Err, want) {
			t.Errorf("%+v: got %+v, want %v", cluster, shards, want)
		}
	}
}

func TestListingIsRepeatedIfACoordinatorMoves(t *testing.T) {
	t.Parallel()
	ctx, c := unfencedCluster{proxied: true, coordinator: 1, elections: new(atomic.Int32)}.connect(t)
	list := func() kmsg.Request { return kmsg.NewPtrListGroupsRequest() }
	shards := c.sendToCoordinators(ctx, "__consumer_offsets", list)
	if err := shards[len(shards)-1].Err; !isCoordinatorChange(err) {
		t.Errorf("during the move: %v", err)
	}
	if shards = c.sendToCoordinators(ctx, "__consumer_offsets", list); len(shards) != 1 || shards[0].Err != nil {
		t.Errorf("after the move: %+v", shards)
	}
}
