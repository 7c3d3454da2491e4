package client

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/peer/peertest"
	"weir/internal/ops/cli"
)

// dyingCluster has two brokers. The one that gets the first request with the fatal key falls silent, and is fenced.
type dyingCluster struct {
	fatal    kmsg.Key
	dead     atomic.Int32
	received atomic.Int32 // requests with that key
	hints    strings.Builder
}

func (d *dyingCluster) respond(id int32, h wire.Header, req kmsg.Request) []byte {
	if kmsg.Key(req.Key()) == d.fatal && d.received.Add(1) == 1 {
		d.dead.Store(id)
	}
	dead, resp := d.dead.Load(), req.ResponseKind()
	if dead == id {
		return nil
	}
	switch resp := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		return peertest.Versions(h, req, map[kmsg.Key]wire.Range{
			kmsg.ApiVersions: {Max: 3}, kmsg.Metadata: {Max: 6}, kmsg.Produce: {Max: 7}, kmsg.DescribeQuorum: {},
			kmsg.CreateTopics: {Max: 4}, kmsg.CreateDelegationToken: {Max: 2},
		})
	case *kmsg.MetadataResponse:
		for _, b := range []int32{1, 2} {
			if b != dead {
				resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: b, Host: "b", Port: b})
			}
		}
		resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: resp.Brokers[0].NodeID}}}}
	case *kmsg.ProduceResponse:
		resp.Topics = []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: make([]kmsg.ProduceResponseTopicPartition, 1)}}
	}
	return wire.AppendResponse(nil, h, resp)
}

// connect returns a client whose own timeouts outlast the context.
func (d *dyingCluster) connect(t *testing.T, bootstrap string) (context.Context, *Client) {
	open := func(_ context.Context, address string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		id := map[string]int32{"b:1": 1, "b:2": 2}[address]
		go peertest.New(t, peertest.Nobody()).Serve(theirs, func(h wire.Header, req kmsg.Request) []byte { return d.respond(id, h, req) })
		return ours, nil
	}
	c, err := Open(Options{Bootstrap: bootstrap, Env: &cli.Env{Stderr: &d.hints}, open: open}, nil,
		kgo.RequestTimeoutOverhead(10*time.Minute), kgo.DisableIdempotentWrite(), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx, c
}

func TestProducerLeavesItsOnlyBootstrapServerWhenThatDies(t *testing.T) {
	t.Parallel()
	d := &dyingCluster{fatal: kmsg.Produce}
	ctx, c := d.connect(t, "b:1")
	if err := c.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr(); err != nil || d.received.Load() != 2 {
		t.Errorf("%v after %d requests", err, d.received.Load())
	}
}

func TestChangeIsRepeatedWithAHint(t *testing.T) {
	t.Parallel()
	d := &dyingCluster{fatal: kmsg.CreateTopics}
	ctx, c := d.connect(t, "b:1,b:2")
	_, delivery, err := Exchange[kmsg.Response](ctx, c, "createTopics", Routed, kmsg.NewPtrCreateTopicsRequest())
	if c.waits.close(); err != nil || !delivery.Repeated || !strings.Contains(d.hints.String(), "sending the CreateTopics request again") {
		t.Errorf("%v, %+v, %q", err, delivery, &d.hints)
	}
}

func TestTokenIsNotCreatedTwice(t *testing.T) {
	t.Parallel()
	d := &dyingCluster{fatal: kmsg.CreateDelegationToken}
	ctx, c := d.connect(t, "b:1,b:2")
	_, err := Send[kmsg.Response](ctx, c, "createDelegationToken", kmsg.NewPtrCreateDelegationTokenRequest())
	if f, ok := errors.AsType[*cli.Failure](err); !ok || !isDropout(err) || !strings.Contains(f.Hint, "may have been made") || d.received.Load() != 1 {
		t.Errorf("%#v after %d requests", err, d.received.Load())
	}
}
