package broker

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"weir/internal/base/loggers"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/network/peer"
	"weir/internal/security/tlsconfig"
)

// The longest pauses between failing handshakes. A dedicated controller works without the brokers' listeners.
const (
	handshakeBackoff         = 5 * time.Second
	optionalHandshakeBackoff = time.Minute
)

// peerListener is how this node connects to one listener of other nodes.
type peerListener struct {
	security peer.Security
	failures *peer.Failures
}

// peerSecurity holds the settings of all connections to other nodes.
type peerSecurity struct {
	controllers peerListener
	brokers     peerListener
	// noBrokerLogin is why a dedicated controller cannot use a secured listener of brokers; nil if it can.
	noBrokerLogin error
	warnOnce      sync.Once
}

func (b *Broker) openPeerSecurity() (err error) {
	n, p, logger := b.o.Node, &b.peers.peerSecurity, b.log(loggers.Peer)
	p.controllers.failures = peer.NewFailures(logger, handshakeBackoff)
	controllers := config.Listener{Name: n.ControllerListeners[0], Protocol: n.ControllerProtocol}
	if p.controllers.security, err = b.securityFor(controllers, "sasl.mechanism.controller.protocol"); err != nil {
		return err
	}
	brokers := config.Listener{Name: n.InterBroker, Protocol: n.InterBrokerProtocol}
	p.brokers.security, err = b.securityFor(brokers, "sasl.mechanism.inter.broker.protocol")
	if n.Broker {
		p.brokers.failures = p.controllers.failures
		return err
	}
	p.brokers.failures, p.noBrokerLogin = peer.NewFailures(logger, optionalHandshakeBackoff), err
	if err == nil && p.brokers.security.Plaintext() {
		p.noBrokerLogin = errors.New("inter.broker.listener.name names no secured listener")
	}
	return nil
}

// securityFor returns the security of connections to a listener of other nodes.
func (b *Broker) securityFor(l config.Listener, mechanismKey string) (peer.Security, error) {
	var s peer.Security
	if l.TLS() {
		current, err := b.peerTLS(l.Name)
		if err != nil {
			return peer.Security{}, err
		}
		s.TLS = func(host string) *tls.Config { return tlsconfig.ForHost(current(), host) }
	}
	if l.SASL() {
		login, err := b.peerLogin(l.Name, b.o.Static.String(mechanismKey))
		if err != nil {
			return peer.Security{}, fmt.Errorf("%s: %w", mechanismKey, err)
		}
		s.SASL = login
	}
	return s, nil
}

func addressOf(e image.Endpoint) string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }

// canLogIn reports whether an endpoint is the secured inter-broker listener as this node has it configured.
// Credentials go nowhere else, whatever a broker has registered.
func (b *Broker) canLogIn(e image.Endpoint) bool {
	s := b.peers.brokers.security
	return e.Name == b.o.Node.InterBroker && !s.Plaintext() && e.Protocol == s.Protocol()
}

// requestEndpoints lists where a controller may send requests to a broker: its secured inter-broker listener, or else its plaintext
// ones, since a dedicated controller may not know which one brokers use. An address that another broker advertises too, such as
// localhost:9092, could reach the wrong node and is left out.
func (b *Broker) requestEndpoints(img *image.Image, of *image.Broker) []image.Endpoint {
	var others []string
	for other := range img.Brokers() {
		if other.ID != of.ID && !other.Fenced {
			others = append(others, everyAddress(other)...)
		}
	}
	var plaintext []image.Endpoint
	for _, e := range of.Endpoints {
		switch {
		case slices.Contains(others, addressOf(e)):
		case b.canLogIn(e):
			return []image.Endpoint{e}
		case e.Protocol != peer.ProtocolPlaintext:
		case e.Name == b.o.Node.InterBroker:
			plaintext = slices.Insert(plaintext, 0, e)
		default:
			plaintext = append(plaintext, e)
		}
	}
	return plaintext
}

// requestRoutes returns the routes to requestEndpoints, and warns once if security leaves none.
func (b *Broker) requestRoutes(img *image.Image, of *image.Broker) []peer.Route {
	var routes []peer.Route
	for _, e := range b.requestEndpoints(img, of) {
		route := peer.Route{Address: addressOf(e)}
		if b.canLogIn(e) {
			route.Security = b.peers.brokers.security
		}
		routes = append(routes, route)
	}
	usable := func(e image.Endpoint) bool { return e.Protocol == peer.ProtocolPlaintext || b.canLogIn(e) }
	if !slices.ContainsFunc(of.Endpoints, usable) {
		b.peers.warnOnce.Do(func() { b.warnOfNoLogin(of) })
	}
	return routes
}

func (b *Broker) warnOfNoLogin(at *image.Broker) {
	cause := b.peers.noBrokerLogin
	if cause == nil {
		cause = fmt.Errorf("the broker has no listener %s with the protocol %s", b.o.Node.InterBroker, b.o.Node.InterBrokerProtocol)
	}
	b.logger.Warn("this controller cannot log in at brokers: a silent broker is fenced only when its session ends, "+
		"and unclean recovery and balancing get no reports from it", "broker", at.ID, "cause", cause, "hint",
		"give controllers the brokers' inter.broker.listener.name, its listener.security.protocol.map entry, and its ssl.* and sasl.* settings")
}

// livenessRoutes prefers a login, whose connection may stay open. Probes at every listener follow, because an exit must be noticed
// without credentials too.
func (b *Broker) livenessRoutes(of *image.Broker) []peer.Route {
	var routes []peer.Route
	for _, e := range of.Endpoints {
		if b.canLogIn(e) {
			routes = slices.Insert(routes, 0, peer.Route{Address: addressOf(e), Security: b.peers.brokers.security})
		}
		routes = append(routes, peer.Route{Address: addressOf(e), Security: peer.Probing(e.Protocol)})
	}
	return routes
}
