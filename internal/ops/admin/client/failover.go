package client

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/network/dropout"
)

// clusterView tells a dropout.Watch what the library knows about the cluster, and opens its connections.
type clusterView struct {
	seeds       []string
	controllers bool
	probeOpts   []kgo.Opt
	library     *kgo.Client
	topics      sync.Map // the names of those whose leaders the client has used
}

// OnNewClient implements kgo.HookNewClient.
func (v *clusterView) OnNewClient(kc *kgo.Client) { v.library = kc }

// OnProduceBatchWritten implements kgo.HookProduceBatchWritten.
func (v *clusterView) OnProduceBatchWritten(_ kgo.BrokerMetadata, topic string, _ int32, _ kgo.ProduceBatchMetrics) {
	v.noteTopic(topic)
}

func (v *clusterView) noteTopic(name string) { v.topics.LoadOrStore(name, nil) }

// noteTopics records the topics of a lookup of offsets, with which every read begins.
func (c *Client) noteTopics(req kmsg.Request) {
	if req, ok := req.(*kmsg.ListOffsetsRequest); ok {
		for _, t := range req.Topics {
			c.noteTopic(t.Topic)
		}
	}
}

func (v *clusterView) addresses() []string {
	all := slices.Clone(v.seeds)
	if len(v.library.DiscoveredBrokers()) == 0 { // the library would send a request
		return all
	}
	cached, err := v.library.RequestCachedMetadata(v.library.Context(), BrokersRequest(), time.Hour)
	if err == nil {
		all = append(all, dropout.LiveBrokers(cached)...)
	}
	return all
}

// refreshMetadata keeps the library from retrying at a dead leader or coordinator.
func refreshMetadata(kc *kgo.Client) {
	if len(kc.DiscoveredBrokers()) > 0 {
		kc.ForceMetadataRefresh()
	}
}

func (v *clusterView) openProbe(_ context.Context, address string) (dropout.Conn, error) {
	kc, err := kgo.NewClient(slices.Concat(v.probeOpts, []kgo.Opt{kgo.SeedBrokers(address), kgo.DisableClientMetrics()})...)
	if err != nil {
		return nil, err
	}
	return probeConn{kc, v}, nil
}

type probeConn struct {
	*kgo.Client
	view *clusterView
}

// Brokers implements dropout.Conn. Dead controllers stay registered, so only the active one counts as live.
func (c probeConn) Brokers(ctx context.Context) (live []string, _ error) {
	server := c.SeedBrokers()[0]
	if c.view.controllers {
		cluster, err := (&kmsg.DescribeClusterRequest{EndpointType: 2}).RequestWith(ctx, server)
		if err != nil {
			return nil, err
		}
		for _, n := range cluster.Brokers {
			if n.NodeID == cluster.ControllerID {
				live = append(live, hostPort(n.Host, n.Port))
			}
		}
		return live, nil
	}
	topics := c.view.library.GetConsumeTopics()
	for topic := range c.view.topics.Range {
		topics = append(topics, topic.(string))
	}
	const maxTopics = 32 // a probe must stay small
	req := &kmsg.MetadataRequest{Topics: make([]kmsg.MetadataRequestTopic, min(len(topics), maxTopics))}
	for i := range req.Topics {
		req.Topics[i].Topic = &topics[i]
	}
	resp, err := req.RequestWith(ctx, server)
	if err != nil {
		return nil, err
	}
	return dropout.LiveBrokers(resp), nil
}

// watchedConn waits from a write or the start of a read until bytes arrive. So a slow transfer is never overdue, and a producer
// with acks=0, which reads nothing, is watched too.
type watchedConn struct {
	net.Conn
	address string
	watch   *dropout.Watch

	mu    sync.Mutex
	end   func() // of the current wait, or nil
	ended error  // why the connection was closed
}

func (c *watchedConn) Write(p []byte) (int, error) {
	c.beginWait()
	n, err := c.Conn.Write(p)
	return n, c.explain(err)
}

func (c *watchedConn) Read(p []byte) (int, error) {
	c.beginWait()
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.endWait(nil)
	}
	return n, c.explain(err)
}

func (c *watchedConn) Close() error {
	c.endWait(net.ErrClosed)
	return c.Conn.Close()
}

func (c *watchedConn) beginWait() {
	var err error
	c.mu.Lock()
	if c.end == nil && c.ended == nil {
		c.end, err = c.watch.Begin(c.address, c.abort)
	}
	c.mu.Unlock()
	if err != nil {
		c.abort(err)
	}
}

// endWait allows no further wait if it is given a cause.
func (c *watchedConn) endWait(cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.end != nil {
		c.end()
	}
	if c.end = nil; c.ended == nil {
		c.ended = cause
	}
}

// abort resets the connection. After a plain close, the kernel would still deliver the request if the machine came back.
func (c *watchedConn) abort(cause error) {
	c.endWait(cause)
	socket := c.Conn
	if secure, ok := socket.(interface{ NetConn() net.Conn }); ok {
		socket = secure.NetConn()
	}
	if tcp, ok := socket.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only if it is closed already
	}
	socket.Close()
}

func (c *watchedConn) explain(err error) error {
	if err == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if isDropout(c.ended) {
		return c.ended
	}
	return err
}
