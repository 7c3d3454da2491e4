package registryport

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"weir/internal/common/security/tlsconfig"
)

const dialTimeout = 5 * time.Second

// RoundTrip sends a request to another broker's registry. It carries a caller's credentials, so it uses no proxy, follows no
// redirect, and is encrypted if this port is.
func (p *Port) RoundTrip(r *http.Request) (*http.Response, error) {
	if own := p.scheme(); r.URL.Scheme != own {
		return nil, notSent(fmt.Errorf("this registry uses %s; give all brokers the same %s", own, keyListenerName))
	}
	return p.peers.RoundTrip(r)
}

func (p *Port) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	listener := *p.listener.Load()
	source, err := p.o.Listeners.PeerTLS(listener)
	if err != nil {
		return nil, err
	}
	base := source()
	conf := tlsconfig.ForHost(base, host)
	// The listener's certificates may have only the names that its clients use, and not those by which brokers reach each other.
	conf.VerifyConnection = func(state tls.ConnectionState) error {
		verify := func(name string) error { return tlsconfig.ForHost(base, name).VerifyConnection(state) }
		err := verify(host)
		if err != nil && slices.ContainsFunc(p.o.Hosts(listener), func(name string) bool { return verify(name) == nil }) {
			return nil
		}
		return err
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: conf}
	conn, err := dialer.DialContext(ctx, network, address)
	if err != nil {
		return nil, notSent(err)
	}
	return conn, nil
}

// notSent marks an error after which the request is known to have had no effect.
func notSent(err error) error { return &net.OpError{Op: "dial", Err: err} }
