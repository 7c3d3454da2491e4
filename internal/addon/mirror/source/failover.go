package source

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/network/dropout"
)

// dial is connect for a connection that fails once its broker has dropped out of the source.
func (c *Client) dial(ctx context.Context, to Endpoint) (Conn, error) {
	conn, err := dropout.Call(ctx, c.watch, to.Address, func(ctx context.Context) (Conn, error) { return c.connect(ctx, to) })
	if err != nil {
		return nil, err
	}
	return watchedConn{conn, c.watch, to.Address}, nil
}

type watchedConn struct {
	Conn
	watch   *dropout.Watch
	address string
}

func (c watchedConn) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return dropout.Call(ctx, c.watch, c.address, func(ctx context.Context) (kmsg.Response, error) { return c.Conn.Do(ctx, req) })
}

func (c *Client) openProbe(ctx context.Context, address string) (dropout.Conn, error) {
	conn, err := c.o.Dial(ctx, Endpoint{Address: address})
	if err != nil {
		return nil, err
	}
	return probeConn{conn, c}, nil
}

func (c *Client) noteLeadersLocked(m *kmsg.MetadataResponse) {
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			if t.Topic != nil && c.brokers[p.Leader] != "" {
				c.led[p.Leader] = *t.Topic
			}
		}
	}
}

// sampleTopics returns enough topics to show a failover away from any broker. It never returns nil, which would mean all.
func (c *Client) sampleTopics() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]string{}, slices.Compact(slices.Sorted(maps.Values(c.led)))...)
}

type probeConn struct {
	Conn
	client *Client
}

// Brokers implements dropout.Conn. It leaves the Client's list of brokers alone, because the response may be outdated.
func (c probeConn) Brokers(ctx context.Context) ([]string, error) {
	res, err := Call(ctx, c.client.o.Clock, c.client.o.Timeout, c.Conn, NewMetadataRequest(c.client.sampleTopics()))
	if err != nil {
		return nil, err
	}
	m := res.(*kmsg.MetadataResponse)
	if _, err := c.client.checkCluster(m); err != nil {
		return nil, err
	}
	return dropout.LiveBrokers(m), nil
}
