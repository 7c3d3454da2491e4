// Package peers makes a node's connections to other nodes. It decides which address and credentials each one uses, and aborts
// those that a silent failure has left hanging.
package peers

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
	"weir/internal/node/replication"
	"weir/internal/node/replication/watchdog"
)

// Options are the settings and inputs of a Dialer.
type Options struct {
	Static *config.Static
	Node   *config.Node
	Logins Logins
	Image  func() *image.Image
	// Refused is called when a broker's address refuses a connection.
	Refused    func(node int32)
	Dial       peer.DialFunc
	Clock      clock.Clock
	Logger     *slog.Logger
	PeerLogger *slog.Logger // for the connections themselves
}

// Logins provides this node's credentials for a listener of other nodes.
type Logins interface {
	PeerTLS(listener string) (func() *tls.Config, error)
	PeerLogin(listener, mechanism string) (sasl.Mechanism, error)
}

// Dialer makes connections to other brokers, and remembers for each where it has
// answered.
type Dialer struct {
	o        Options
	cluster  string
	mu       sync.Mutex
	answered map[int32]*peer.Answered
	tracked  openPeers
	trials   trials

	peerSecurity
}

// New returns a Dialer. Call LoadCredentials and SetCluster before it connects.
func New(o Options) *Dialer { return &Dialer{o: o, tracked: openPeers{self: o.Node.NodeID}} }

// SetCluster names the cluster whose nodes the connections must reach.
func (d *Dialer) SetCluster(id string) { d.cluster = id }

// Apply implements quorum.Subscriber: it aborts overdue requests to brokers whose registration has changed.
func (d *Dialer) Apply(img *image.Image, delta *image.Delta) { d.tracked.Apply(img, delta) }

// Connect makes a connection to the listener that brokers use among themselves.
// Its address is looked up in the image at each dial. A fenced broker leads nothing and may be silent, so requests to it fail at once.
func (d *Dialer) Connect(node int32, who string) replication.Peer { return d.connect(node, who) }

func (d *Dialer) connect(node int32, who string) trackedPeer {
	o := d.peerOptions(node, who)
	o.Addresses = func() []string {
		if d.tracked.isFenced(node) {
			return nil
		}
		return d.Addresses(node)
	}
	return d.tracked.add(node, d.newClient(o))
}

// ConnectToLeader is Connect for a fetcher, which is done with an answer before it asks again.
func (d *Dialer) ConnectToLeader(node int32, who string) replication.Peer {
	o := d.peerOptions(node, who)
	o.Lend = true
	return d.tracked.add(node, d.newClient(o))
}

// ConnectForMetrics returns a connection whose failure is not reported: a scrape must not start an election.
func (d *Dialer) ConnectForMetrics(node int32) *peer.Client {
	o := d.peerOptions(node, fmt.Sprintf("broker-%d-metrics", d.o.Node.NodeID))
	o.Gone = nil
	return d.newClient(o)
}

// newClient adds what all connections of this node share.
func (d *Dialer) newClient(o peer.Options) *peer.Client {
	o.Cluster, o.Dial, o.Clock, o.Logger = d.cluster, d.o.Dial, d.o.Clock, cmp.Or(o.Logger, d.o.PeerLogger)
	return peer.New(o)
}

func (d *Dialer) peerOptions(node int32, who string) peer.Options {
	d.mu.Lock()
	if d.answered == nil {
		d.answered = map[int32]*peer.Answered{}
	}
	seen := d.answered[node]
	if seen == nil {
		seen = new(peer.Answered)
		d.answered[node] = seen
	}
	d.mu.Unlock()
	return peer.Options{
		Node: node, ClientID: who, Answered: seen,
		Addresses: func() []string { return d.Addresses(node) },
		Gone:      func() { d.o.Refused(node) }, // it may be a voter as well
		Security:  d.brokers.Security,
		Failures:  d.brokers.Failures,
	}
}

// Addresses returns where a broker has registered its inter-broker listener.
func (d *Dialer) Addresses(node int32) []string {
	r, ok := d.o.Image().Broker(node)
	if !ok {
		return nil
	}
	for _, e := range r.Endpoints {
		if e.Name == d.o.Node.InterBroker {
			return []string{AddressOf(e)}
		}
	}
	return nil
}

// everyAddress lists all addresses that a broker has registered.
func everyAddress(r *image.Broker) []string {
	var out []string
	for _, e := range r.Endpoints {
		out = append(out, AddressOf(e))
	}
	return out
}

// Answers tells whether a broker's process answers at an address with which it is
// registered. This node's own listeners do not count: they are bound already, and
// accept nobody before this broker is registered.
func (d *Dialer) Answers(ctx context.Context, r *image.Broker, own []image.Endpoint) bool {
	others := slices.DeleteFunc(slices.Clone(r.Endpoints), func(e image.Endpoint) bool {
		return slices.ContainsFunc(own, func(o image.Endpoint) bool { return o.Host == e.Host && o.Port == e.Port })
	})
	c := d.newClient(peer.Options{
		Node:        r.ID,
		ClientID:    "broker-" + strconv.Itoa(int(r.ID)) + "-probe",
		Routes:      func() []peer.Route { return d.probeRoutes(others) },
		Failures:    d.brokers.Failures,
		DialTimeout: probeTimeout,
	})
	defer c.Close()
	return c.Connect(ctx) == nil
}

// probeTimeout is how long a process that is alive may take to answer.
const probeTimeout = 500 * time.Millisecond

// ForWatchdog makes connections that call neither the metadata log nor the logger, since both may be blocked.
func (d *Dialer) ForWatchdog(addresses func(int32) []string, via Listener) func(int32) watchdog.Conn {
	return func(node int32) watchdog.Conn {
		return d.newClient(peer.Options{
			Node:      node,
			ClientID:  fmt.Sprintf("broker-%d-watchdog", d.o.Node.NodeID),
			Addresses: func() []string { return addresses(node) },
			Security:  via.Security,
			Failures:  via.Failures,
			Logger:    slog.New(slog.DiscardHandler),
		})
	}
}
