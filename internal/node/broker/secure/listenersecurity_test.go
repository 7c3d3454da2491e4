package secure

import (
	"crypto/tls"
	"log/slog"
	"net"
	"strings"
	"testing"

	"weir/internal/common/security/sasl"
	"weir/internal/node/network"
)

func TestOpenListenersAreLogged(t *testing.T) {
	withTLS := func(auth tls.ClientAuthType) network.Security {
		return network.Security{TLS: func() *tls.Config { return &tls.Config{ClientAuth: auth} }}
	}
	for name, c := range map[string]struct {
		ip       net.IP
		security network.Security
		lines    int
	}{
		"loopback":  {net.IPv6loopback, network.Security{}, 0},
		"plaintext": {net.IPv4zero, network.Security{}, 1},
		"requested": {net.IPv4zero, withTLS(tls.RequestClientCert), 1},
		"required":  {net.IPv4zero, withTLS(tls.RequireAnyClientCert), 0},
		"SASL":      {net.IPv4zero, network.Security{Mechanisms: make([]sasl.Mechanism, 1)}, 0},
	} {
		var log strings.Builder
		b := New(Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		b.WarnIfOpen(network.Listener{Security: c.security}, &net.TCPAddr{IP: c.ip})
		if got := strings.Count(log.String(), "without authentication"); got != c.lines {
			t.Errorf("%s: %d lines, want %d", name, got, c.lines)
		}
	}
}
