package peers

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"weir/internal/common/config"
	"weir/internal/common/security/login"
	"weir/internal/common/security/sasl/scram"
	"weir/internal/common/security/tlsconfig"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
)

// The longest pauses between failing handshakes. A dedicated controller works without the brokers' listeners.
const (
	handshakeBackoff         = 5 * time.Second
	optionalHandshakeBackoff = time.Minute
)

// Listener is how this node connects to one listener of other nodes.
type Listener struct {
	Security peer.Security
	Failures *peer.Failures
}

// peerSecurity holds the settings of all connections to other nodes.
type peerSecurity struct {
	controllers Listener
	brokers     Listener
	// noBrokerLogin is why a dedicated controller cannot use a secured listener of brokers; nil if it can.
	noBrokerLogin error
	warnOnce      sync.Once
}

// Controllers returns how this node connects to the controller listener.
func (d *Dialer) Controllers() Listener { return d.controllers }

// Brokers returns how this node connects to the inter-broker listener.
func (d *Dialer) Brokers() Listener { return d.brokers }

// ListScramUsers returns the users of this node's logins, by SCRAM mechanism.
func (d *Dialer) ListScramUsers() map[int8][]string {
	numbers := map[string]int8{scram.SHA256: image.ScramSHA256, scram.SHA512: image.ScramSHA512}
	users := map[int8][]string{}
	for _, l := range []Listener{d.controllers, d.brokers} {
		if as, ok := l.Security.SASL.(login.ScramLogin); ok {
			mechanism := numbers[as.Name()]
			users[mechanism] = append(users[mechanism], as.User)
		}
	}
	return users
}

// LoadCredentials loads the keys and logins for the listeners of other nodes.
func (d *Dialer) LoadCredentials() (err error) {
	n, p, logger := d.o.Node, &d.peerSecurity, d.o.PeerLogger
	p.controllers.Failures = peer.NewFailures(d.o.Clock, logger, handshakeBackoff)
	controllers := config.Listener{Name: n.ControllerListeners[0], Protocol: n.ControllerProtocol}
	if p.controllers.Security, err = d.securityFor(controllers, "sasl.mechanism.controller.protocol"); err != nil {
		return err
	}
	p.brokers.Security, err = d.LoadBrokerLogin()
	if n.Broker {
		p.brokers.Failures = p.controllers.Failures
		return err
	}
	p.brokers.Failures, p.noBrokerLogin = peer.NewFailures(d.o.Clock, logger, optionalHandshakeBackoff), err
	if err == nil && p.brokers.Security.Plaintext() {
		p.noBrokerLogin = errors.New("inter.broker.listener.name names no secured listener")
	}
	return nil
}

// LoadBrokerLogin loads the keys and the login for the inter-broker listener.
func (d *Dialer) LoadBrokerLogin() (peer.Security, error) {
	return d.securityFor(config.Listener{Name: d.o.Node.InterBroker, Protocol: d.o.Node.InterBrokerProtocol}, "sasl.mechanism.inter.broker.protocol")
}

// securityFor returns the security of connections to a listener of other nodes.
func (d *Dialer) securityFor(l config.Listener, mechanismKey string) (peer.Security, error) {
	var s peer.Security
	if l.TLS() {
		current, err := d.o.Logins.PeerTLS(l.Name)
		if err != nil {
			return peer.Security{}, err
		}
		s.TLS = func(host string) *tls.Config { return tlsconfig.ForHost(current(), host) }
	}
	if l.SASL() {
		mechanism, err := d.o.Logins.PeerLogin(l.Name, d.o.Static.String(mechanismKey))
		if err != nil {
			return peer.Security{}, fmt.Errorf("%s: %w", mechanismKey, err)
		}
		s.SASL = mechanism
	}
	return s, nil
}

// AddressOf returns an endpoint as HOST:PORT.
func AddressOf(e image.Endpoint) string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }

// canLogIn reports whether an endpoint is the secured inter-broker listener as this node has it configured.
// Credentials go nowhere else, whatever a broker has registered.
func (d *Dialer) canLogIn(e image.Endpoint) bool {
	s := d.brokers.Security
	return e.Name == d.o.Node.InterBroker && !s.Plaintext() && e.Protocol == s.Protocol()
}

// requestEndpoints lists where a controller may send requests to a broker: its secured inter-broker listener, or else its plaintext
// ones, since a dedicated controller may not know which one brokers use. An address that another broker advertises too, such as
// localhost:9092, could reach the wrong node and is left out.
func (d *Dialer) requestEndpoints(img *image.Image, of *image.Broker) []image.Endpoint {
	var others []string
	for other := range img.Brokers() {
		if other.ID != of.ID && !other.Fenced {
			others = append(others, everyAddress(other)...)
		}
	}
	var plaintext []image.Endpoint
	for _, e := range of.Endpoints {
		switch {
		case slices.Contains(others, AddressOf(e)):
		case d.canLogIn(e):
			return []image.Endpoint{e}
		case e.Protocol != peer.ProtocolPlaintext:
		case e.Name == d.o.Node.InterBroker:
			plaintext = slices.Insert(plaintext, 0, e)
		default:
			plaintext = append(plaintext, e)
		}
	}
	return plaintext
}

// requestRoutes returns the routes to requestEndpoints, and warns once if security leaves none.
func (d *Dialer) requestRoutes(img *image.Image, of *image.Broker) []peer.Route {
	var routes []peer.Route
	for _, e := range d.requestEndpoints(img, of) {
		route := peer.Route{Address: AddressOf(e)}
		if d.canLogIn(e) {
			route.Security = d.brokers.Security
		}
		routes = append(routes, route)
	}
	if err := d.checkLogin(of); err != nil {
		d.warnOnce.Do(func() { d.warnOfNoLogin(of, err) })
	}
	return routes
}

// checkLogin returns why this node's settings fit none of a broker's listeners.
func (d *Dialer) checkLogin(at *image.Broker) error {
	switch {
	case slices.ContainsFunc(at.Endpoints, func(e image.Endpoint) bool { return e.Protocol == peer.ProtocolPlaintext || d.canLogIn(e) }):
		return nil
	case d.noBrokerLogin != nil:
		return d.noBrokerLogin
	}
	return fmt.Errorf("the broker has no listener %s with the protocol %s", d.o.Node.InterBroker, d.o.Node.InterBrokerProtocol)
}

func (d *Dialer) warnOfNoLogin(at *image.Broker, cause error) {
	d.o.Logger.Warn("this controller cannot log in at brokers: a silent broker is fenced only when its session ends, balancing gets no reports, "+
		"and partitions on brokers of Apache Kafka get no leader after a power cut", "broker", at.ID, "cause", cause,
		"hint", "give controllers the brokers' inter.broker.listener.name, its listener.security.protocol.map entry, "+
			"and its ssl.* and sasl.* settings")
}

// LivenessRoutes returns the routes on which a controller watches for a broker's exit.
func (d *Dialer) LivenessRoutes(of *image.Broker) []peer.Route { return d.probeRoutes(of.Endpoints) }

// probeRoutes prefers the inter-broker listener, with a login if it needs one: that connection may stay open, and shows whom it has
// reached. Probes at every listener follow, because life and exit must be noticed without credentials too.
func (d *Dialer) probeRoutes(endpoints []image.Endpoint) []peer.Route {
	var preferred, probes []peer.Route
	for _, e := range endpoints {
		probe := peer.Route{Address: AddressOf(e), Security: peer.Probing(e.Protocol)}
		switch {
		case d.canLogIn(e):
			preferred = append(preferred, peer.Route{Address: AddressOf(e), Security: d.brokers.Security})
		case e.Name == d.o.Node.InterBroker && e.Protocol == peer.ProtocolPlaintext:
			preferred = append(preferred, probe)
			continue
		}
		probes = append(probes, probe)
	}
	return append(preferred, probes...)
}
