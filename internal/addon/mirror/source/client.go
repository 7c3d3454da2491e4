package source

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/network/dropout"
)

// AnyBroker stands for whichever broker responds.
const AnyBroker int32 = -1

// Limits of what a source may list.
const (
	maxBrokers = 10_000
	maxHost    = 255
)

// Client sends requests to the brokers of one source. It is safe for concurrent use, and retries only a request whose connection
// had been idle.
type Client struct {
	o     Options
	watch *dropout.Watch

	mu      sync.Mutex
	cluster string
	brokers map[int32]string // addresses, from the last metadata
	led     map[int32]string // a topic in which each broker has led a partition
	shared  map[int32]*shared
	next    int // where the search for any broker begins
	closed  bool
}

// shared is the Client's own connection to a broker.
type shared struct {
	Conn
	address   string
	notBefore time.Time // by the source's quota; guarded by Client.mu
}

// New returns a Client, which connects when it is first used.
func New(o Options) *Client {
	c := &Client{o: o, cluster: o.ClusterID, led: map[int32]string{}, shared: map[int32]*shared{}}
	// The connection to any broker may lead to the dead one under another name.
	c.watch = dropout.New(dropout.Options{Known: c.addresses, Open: c.openProbe, Dropped: c.Rotate, Clock: o.Clock})
	return c
}

// ClusterID returns the source's cluster id, or "" if it is not known yet.
func (c *Client) ClusterID() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cluster
}

// Brokers returns the ids of the brokers in the last metadata, in order.
func (c *Client) Brokers() []int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.brokers))
}

// Metadata describes the named topics, or all if topics is nil. It never creates one.
func (c *Client) Metadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error) {
	res, err := c.Do(ctx, AnyBroker, NewMetadataRequest(topics))
	if err != nil {
		return nil, err
	}
	m := res.(*kmsg.MetadataResponse)
	if err := c.updateCluster(m); err != nil {
		c.Rotate()
		return nil, err
	}
	return m, nil
}

// NewMetadataRequest returns the request that Metadata sends.
func NewMetadataRequest(topics []string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	if topics != nil {
		req.Topics = make([]kmsg.MetadataRequestTopic, len(topics))
	}
	for i := range topics {
		req.Topics[i].Topic = &topics[i]
	}
	return req
}

// Rotate makes AnyBroker another broker, for a caller who suspects that the present one has stale metadata.
func (c *Client) Rotate() {
	c.mu.Lock()
	s := c.shared[AnyBroker]
	c.mu.Unlock()
	if s != nil {
		c.drop(AnyBroker, s)
	}
}

// Do sends req to a broker, or to AnyBroker. Versions are chosen as by Conn.Do, and the response is the caller's.
func (c *Client) Do(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	for retried := false; ; retried = true {
		s, fresh, err := c.sharedConn(ctx, broker)
		if err != nil {
			return nil, err
		}
		c.mu.Lock()
		wait := s.notBefore.Sub(c.o.Clock.Now())
		c.mu.Unlock()
		if wait > 0 {
			clock.Sleep(ctx, c.o.Clock, wait)
		}
		began := c.o.Clock.Now()
		res, err := Call(ctx, c.o.Clock, c.o.Timeout, s, req)
		if err == nil {
			c.mu.Lock()
			s.notBefore = c.o.Clock.Now().Add(Throttle(res))
			c.mu.Unlock()
			return res, nil
		}
		c.drop(broker, s)
		// Brokers close idle connections. A mirror only reads, so a request may be repeated.
		if fresh || retried || ctx.Err() != nil || c.o.Clock.Now().Sub(began) >= c.o.Timeout {
			return nil, err
		}
	}
}

// MaxVersion is Conn.MaxVersion for a broker, or for AnyBroker. It connects if need be.
func (c *Client) MaxVersion(ctx context.Context, broker int32, key kmsg.Key) (int16, error) {
	s, _, err := c.sharedConn(ctx, broker)
	if err != nil {
		return -1, err
	}
	return s.MaxVersion(key), nil
}

// Open returns a bulk connection to a broker, which the caller closes.
func (c *Client) Open(ctx context.Context, broker int32) (Conn, error) {
	address, err := c.addressOf(ctx, broker)
	if err != nil {
		return nil, err
	}
	return c.dial(ctx, Endpoint{Address: address, Bulk: true})
}

// Close ends the Client's own connections.
func (c *Client) Close() {
	c.mu.Lock()
	all := c.shared
	c.shared, c.closed = nil, true
	c.mu.Unlock()
	for _, broker := range slices.Sorted(maps.Keys(all)) {
		all[broker].Close()
	}
	c.watch.Close()
}

func (c *Client) drop(broker int32, s *shared) {
	c.mu.Lock()
	current := c.shared[broker] == s
	if current {
		delete(c.shared, broker)
	}
	c.mu.Unlock()
	if current {
		s.Close()
	}
}

// sharedConn returns the Client's connection to a broker, and whether it was just opened.
func (c *Client) sharedConn(ctx context.Context, broker int32) (s *shared, fresh bool, err error) {
	c.mu.Lock()
	s, address, closed := c.shared[broker], c.brokers[broker], c.closed
	c.mu.Unlock()
	switch {
	case closed:
		return nil, false, errClosed
	case s != nil && (broker == AnyBroker || s.address == address):
		return s, false, nil
	case s != nil:
		c.drop(broker, s)
	}
	s = &shared{}
	if broker == AnyBroker {
		s.Conn, err = c.dialAny(ctx)
	} else if s.address, err = c.addressOf(ctx, broker); err == nil {
		s.Conn, err = c.dial(ctx, Endpoint{Address: s.address})
	}
	if err != nil {
		return nil, false, err
	}
	c.mu.Lock()
	first, closed := c.shared[broker], c.closed
	if first == nil && !closed {
		c.shared[broker] = s
	}
	c.mu.Unlock()
	switch {
	case closed:
		s.Close()
		return nil, false, errClosed
	case first != nil:
		s.Close()
		s = first
	}
	return s, true, nil
}

// addressOf returns a broker's address.
func (c *Client) addressOf(ctx context.Context, broker int32) (string, error) {
	for asked := false; ; asked = true {
		c.mu.Lock()
		address, ok := c.brokers[broker]
		c.mu.Unlock()
		if ok {
			return address, nil
		}
		if asked {
			return "", fmt.Errorf("the source does not list its broker %d", broker)
		}
		if _, err := c.Metadata(ctx, []string{}); err != nil {
			return "", err
		}
	}
}

// addresses returns those of the bootstrap servers and then of the known brokers.
func (c *Client) addresses() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	addresses := slices.Clone(c.o.Bootstrap)
	for _, id := range slices.Sorted(maps.Keys(c.brokers)) {
		if !slices.Contains(c.o.Bootstrap, c.brokers[id]) {
			addresses = append(addresses, c.brokers[id])
		}
	}
	return addresses
}

// dialAny tries the addresses in turn.
func (c *Client) dialAny(ctx context.Context) (Conn, error) {
	addresses := c.addresses()
	worst := errors.New("the source has no address")
	for i := range addresses {
		c.mu.Lock()
		address := addresses[c.next%len(addresses)]
		c.next++
		c.mu.Unlock()
		conn, err := c.dial(ctx, Endpoint{Address: address})
		if err == nil || ctx.Err() != nil {
			return conn, err
		}
		if i == 0 || !Lasting(worst) {
			worst = err
		}
	}
	return nil, worst
}

// Lasting reports whether err needs an operator.
func Lasting(err error) bool { return Classify(err) != mirror.Unreachable }

// connect returns a connection that leads to the source's cluster.
func (c *Client) connect(ctx context.Context, to Endpoint) (Conn, error) {
	ctx, cancel := clock.WithTimeout(ctx, c.o.Clock, c.o.Timeout)
	defer cancel()
	conn, err := c.o.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	var res kmsg.Response
	if conn.MaxVersion(kmsg.Metadata) < 0 {
		err = errors.New("it is not a broker's listener")
	} else if conn.MaxVersion(kmsg.Fetch) < minFetch || conn.MaxVersion(kmsg.Metadata) < minMetadata {
		err = ErrTooOld
	} else if res, err = Call(ctx, c.o.Clock, c.o.Timeout, conn, NewMetadataRequest([]string{})); err == nil {
		err = c.updateCluster(res.(*kmsg.MetadataResponse))
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("%s: %w", Text(to.Address), err)
	}
	return conn, nil
}

// updateCluster checks a response, and takes over its brokers.
func (c *Client) updateCluster(m *kmsg.MetadataResponse) error {
	brokers, err := c.checkCluster(m)
	if len(brokers) > 0 { // a broker that has just started lists none
		c.mu.Lock()
		defer c.mu.Unlock()
		c.brokers = brokers
		c.noteLeadersLocked(m)
	}
	return err
}

// checkCluster checks the cluster id in a response, and returns the addresses of its brokers.
func (c *Client) checkCluster(m *kmsg.MetadataResponse) (map[int32]string, error) {
	switch {
	case m.ErrorCode != 0:
		return nil, fmt.Errorf("the source's metadata: %w", kerr.ErrorForCode(m.ErrorCode))
	case m.ClusterID == nil || *m.ClusterID == "" || Text(*m.ClusterID) != *m.ClusterID:
		return nil, errors.New("the source reports no valid cluster id")
	case *m.ClusterID == c.o.OwnClusterID:
		return nil, ErrSelf
	case len(m.Brokers) > maxBrokers:
		return nil, fmt.Errorf("the source lists %d brokers; the limit is %d", len(m.Brokers), maxBrokers)
	}
	brokers := make(map[int32]string, len(m.Brokers))
	for _, b := range m.Brokers {
		if b.NodeID < 0 || b.Host == "" || len(b.Host) > maxHost || Text(b.Host) != b.Host || b.Port < 1 || b.Port > 65535 {
			return nil, fmt.Errorf("the source lists broker %d at the invalid address %s:%d", b.NodeID, Text(b.Host), b.Port)
		}
		brokers[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cluster != "" && c.cluster != *m.ClusterID {
		return nil, fmt.Errorf("%w: its id is %s, and the source's is %s", ErrOtherCluster, *m.ClusterID, c.cluster)
	}
	c.cluster = *m.ClusterID
	return brokers, nil
}
