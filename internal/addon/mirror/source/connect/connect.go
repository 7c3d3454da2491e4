// Package connect opens a real node's connections to a mirror's source, with TLS and SASL from a link's client properties.
//
// The source belongs to someone else, so a link gets nothing of the broker's own identity: no JAAS file, no default keystore or
// ticket cache, no config providers, and no file of credentials outside one directory that the broker's operator has named.
package connect

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/common/security/jaas"
	"weir/internal/common/security/login"
	"weir/internal/common/security/tlsconfig"
	"weir/internal/node/network/peer"
)

// Options is what the broker contributes to its links' connections.
type Options struct {
	// CredentialsDir is where client properties may name keystores, keytabs and tokens. Empty: nowhere.
	CredentialsDir string
	// OwnIdentity lifts the limits on credentials, for a command whose user has written the properties.
	OwnIdentity bool
	// JavaProperties are the -D properties of KAFKA_OPTS, for the default truststore, krb5.conf and allow lists.
	JavaProperties map[string]string
	// Dial opens a connection to an ip:port; nil: TCP.
	Dial   func(ctx context.Context, address string) (net.Conn, error)
	Clock  clock.Clock
	Logger *slog.Logger
}

const (
	defaultClientID = "weir-mirror"
	keyKeystore     = "ssl.keystore.location"
	// dialTimeout is for one IP address, so that the others of a name get their turn.
	dialTimeout = 5 * time.Second
)

// NewDialer returns the Dialer that client properties describe. It reads the files that they name. Errors wrap source.ErrSettings.
func NewDialer(properties map[string]string, o Options) (source.Dialer, error) {
	security, err := o.security(properties)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", source.ErrSettings, err)
	}
	clientID := strings.TrimSpace(properties["client.id"])
	if clientID == "" {
		clientID = defaultClientID
	}
	var current atomic.Pointer[peer.Security]
	current.Store(&security)
	return func(ctx context.Context, to source.Endpoint) (source.Conn, error) {
		conn, err := peer.Open(ctx, peer.Options{
			Addresses: func() []string { return []string{to.Address} }, Security: *current.Load(), ClientID: clientID, Lend: to.Bulk,
			Dial: o.Dial, DialTimeout: dialTimeout, Clock: o.Clock, Logger: o.Logger,
		})
		switch {
		case err == nil:
			return conn, nil
		case peer.IsTLS(err):
			// A file may hold a renewed certificate by now. If it cannot be read, the last settings stay.
			if renewed, err := o.tls(properties); err == nil {
				current.Store(&peer.Security{TLS: renewed, SASL: security.SASL})
			}
			return nil, fmt.Errorf("%w: %s", source.ErrTLS, source.Text(err.Error()))
		case peer.KindOf(err) == peer.Rejected:
			return nil, fmt.Errorf("%w: %s", source.ErrLogin, source.Text(err.Error()))
		}
		return nil, err
	}, nil
}

func protocolOf(properties map[string]string) string {
	return strings.ToUpper(strings.TrimSpace(properties["security.protocol"]))
}

func (o Options) security(properties map[string]string) (s peer.Security, err error) {
	if s.TLS, err = o.tls(properties); err == nil && strings.HasPrefix(protocolOf(properties), "SASL") {
		s.SASL, err = login.Client(properties, login.Environment{Properties: o.shared(), CheckFile: o.checkFile, Clock: o.Clock, Logger: o.Logger})
	}
	return s, err
}

// tls returns nil for a protocol without TLS.
func (o Options) tls(properties map[string]string) (func(host string) *tls.Config, error) {
	switch protocol := protocolOf(properties); protocol {
	case "", "PLAINTEXT", "SASL_PLAINTEXT":
		return nil, nil
	case "SSL", "SASL_SSL":
	default:
		return nil, fmt.Errorf("security.protocol is %s, but it can be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", source.Text(protocol))
	}
	if path := strings.TrimSpace(properties[keyKeystore]); path != "" {
		if err := o.checkFile(keyKeystore, path); err != nil {
			return nil, err
		}
	}
	config, err := tlsconfig.Tool(properties, tlsconfig.Environment{JavaProperties: o.shared(), Logger: o.Logger})
	if err != nil {
		return nil, err
	}
	return func(host string) *tls.Config { return tlsconfig.ForHost(config, host) }, nil
}

// shared returns the Java properties without those that name the broker's credentials.
func (o Options) shared() map[string]string {
	if o.OwnIdentity {
		return o.JavaProperties
	}
	java := maps.Clone(o.JavaProperties)
	maps.DeleteFunc(java, func(name, _ string) bool {
		return name == jaas.FileProperty || strings.HasPrefix(name, "javax.net.ssl.keyStore")
	})
	return java
}

// checkFile refuses a file of credentials that is not meant for links.
func (o Options) checkFile(key, path string) error {
	if o.OwnIdentity {
		return nil
	}
	const separator = string(filepath.Separator)
	dir := strings.TrimSuffix(filepath.Clean(o.CredentialsDir), separator) + separator
	if filepath.IsAbs(o.CredentialsDir) && path == filepath.Clean(path) && strings.HasPrefix(path, dir) {
		return nil
	}
	return fmt.Errorf("%s must name a file in the brokers' weir.mirror.credentials.dir, by its absolute path", key)
}
