package client

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/config"
	"weir/internal/security/tlsconfig"
)

// Properties are settings of a client, under the names that Apache Kafka's clients have for them.
type Properties map[string]string

// Load reads a properties file ("" for none) and puts key=value settings over it.
func Load(file string, more []string) (Properties, error) {
	out := Properties{}
	if file != "" {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		entries, err := config.Properties(file, string(text))
		if err != nil {
			return nil, err
		}
		maps.Copy(out, entries)
	}
	for _, s := range more {
		key, value, ok := strings.Cut(s, "=")
		if !ok || key == "" {
			return nil, fmt.Errorf("Invalid command line properties: %s", s) //nolint:staticcheck // Apache Kafka's words
		}
		out[key] = value
	}
	resolved, err := Host().Resolve(out)
	if err != nil { // the key may be one that only other programs read
		stderrLogger().Warn("taking a reference to a config provider literally", "cause", err)
	}
	return resolved, nil
}

// Or is a setting, or what counts without it.
func (p Properties) Or(key, without string) string {
	if v, ok := p[key]; ok {
		return v
	}
	return without
}

// Duration is a setting in milliseconds, or what counts without it.
func (p Properties) Duration(key string, without time.Duration) time.Duration {
	if ms, err := strconv.ParseInt(p[key], 10, 64); err == nil && ms > 0 {
		return time.Duration(ms) * time.Millisecond
	}
	return without
}

// security are the options for TLS and SASL.
func (p Properties) security() ([]kgo.Opt, error) {
	protocol := strings.ToUpper(p.Or("security.protocol", "PLAINTEXT"))
	var out []kgo.Opt
	switch protocol {
	case "PLAINTEXT":
		return nil, nil
	case "SSL", "SASL_SSL":
		conf, err := p.tls()
		if err != nil {
			return nil, err
		}
		out = append(out, dialTLS(conf))
	case "SASL_PLAINTEXT":
	default:
		return nil, fmt.Errorf("security.protocol=%s: it can be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", protocol)
	}
	if strings.HasPrefix(protocol, "SASL") {
		m, err := p.sasl()
		if err != nil {
			return nil, err
		}
		out = append(out, kgo.SASL(m))
	}
	return out, nil
}

func (p Properties) tls() (*tls.Config, error) { return tlsconfig.Tool(p, stderrLogger()) }

// dialTLS replaces kgo.DialTLSConfig, which would refuse a certificate that has the host only as its common name.
func dialTLS(conf *tls.Config) kgo.Opt {
	const timeout = 10 * time.Second // kgo's default
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: timeout}, Config: tlsconfig.ForHost(conf, host)}
		return dialer.DialContext(ctx, network, address)
	})
}
