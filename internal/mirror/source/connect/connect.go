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
	"time"

	"weir/internal/base/clock"
	"weir/internal/mirror/source"
	"weir/internal/network/peer"
	"weir/internal/security/jaas"
	"weir/internal/security/login"
	"weir/internal/security/tlsconfig"
)

// Options is what the broker contributes to its links' connections.
type Options struct {
	// CredentialsDir is where client properties may name keystores, keytabs and tokens. Empty: nowhere.
	CredentialsDir string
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
	return func(ctx context.Context, to source.Endpoint) (source.Conn, error) {
		conn, err := peer.Open(ctx, peer.Options{
			Addresses: func() []string { return []string{to.Address} }, Security: security, ClientID: clientID, Lend: to.Bulk,
			Dial: o.Dial, DialTimeout: dialTimeout, Clock: o.Clock, Logger: o.Logger,
		})
		switch {
		case err == nil:
			return conn, nil
		case peer.IsTLS(err):
			return nil, fmt.Errorf("%w: %s", source.ErrTLS, source.Text(err.Error()))
		case peer.KindOf(err) == peer.Rejected:
			return nil, fmt.Errorf("%w: %s", source.ErrLogin, source.Text(err.Error()))
		}
		return nil, err
	}, nil
}

func (o Options) security(properties map[string]string) (s peer.Security, err error) {
	java := maps.Clone(o.JavaProperties)
	maps.DeleteFunc(java, func(name, _ string) bool {
		return name == jaas.FileProperty || strings.HasPrefix(name, "javax.net.ssl.keyStore")
	})
	protocol := strings.ToUpper(strings.TrimSpace(properties["security.protocol"]))
	switch protocol {
	case "", "PLAINTEXT", "SASL_PLAINTEXT":
	case "SSL", "SASL_SSL":
		if path := strings.TrimSpace(properties[keyKeystore]); path != "" {
			if err := o.checkFile(keyKeystore, path); err != nil {
				return s, err
			}
		}
		config, err := tlsconfig.Tool(properties, tlsconfig.Environment{JavaProperties: java, Logger: o.Logger})
		if err != nil {
			return s, err
		}
		s.TLS = func(host string) *tls.Config { return tlsconfig.ForHost(config, host) }
	default:
		return s, fmt.Errorf("security.protocol is %s, but it can be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", source.Text(protocol))
	}
	if strings.HasPrefix(protocol, "SASL") {
		s.SASL, err = login.Client(properties, login.Environment{Properties: java, CheckFile: o.checkFile, Clock: o.Clock, Logger: o.Logger})
	}
	return s, err
}

// checkFile refuses a file of credentials that is not meant for links.
func (o Options) checkFile(key, path string) error {
	const separator = string(filepath.Separator)
	dir := strings.TrimSuffix(filepath.Clean(o.CredentialsDir), separator) + separator
	if filepath.IsAbs(o.CredentialsDir) && path == filepath.Clean(path) && strings.HasPrefix(path, dir) {
		return nil
	}
	return fmt.Errorf("%s must name a file in the brokers' weir.mirror.credentials.dir, by its absolute path", key)
}
