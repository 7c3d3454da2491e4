package client

import (
	"crypto/tls"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/config"
	"weir/internal/common/security/tlsconfig"
)

// Properties are settings of a client, under the names that Apache Kafka's clients have for them.
type Properties map[string]string

// ReadProperties reads a properties file as it is, without config providers.
func ReadProperties(file string) (Properties, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return config.Properties(file, string(data))
}

// Load reads a properties file ("" for none), puts key=value settings over it, and resolves references to config providers.
func Load(file string, more []string) (Properties, error) {
	out := Properties{}
	if file != "" {
		var err error
		if out, err = ReadProperties(file); err != nil {
			return nil, err
		}
	}
	for _, s := range more {
		key, value, ok := strings.Cut(s, "=")
		if !ok || key == "" {
			return nil, fmt.Errorf("Invalid command line properties: %s", s) // Apache Kafka's words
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
	if ms, err := strconv.ParseInt(config.Trim(p[key]), 10, 64); err == nil && ms > 0 {
		return time.Duration(ms) * time.Millisecond
	}
	return without
}

// readSecurity returns the TLS configuration, nil for none, and the options for SASL.
func readSecurity(p Properties, login sasl.Mechanism) (conf *tls.Config, opts []kgo.Opt, err error) {
	protocol := p.Protocol()
	if err := p.CheckProtocol(); err != nil {
		return nil, nil, err
	}
	if strings.HasSuffix(protocol, "SSL") {
		if conf, err = p.tls(); err != nil {
			return nil, nil, err
		}
	}
	if strings.HasPrefix(protocol, "SASL") {
		if login == nil {
			if login, err = p.sasl(); err != nil {
				return nil, nil, err
			}
		}
		opts = append(opts, kgo.SASL(login))
	}
	return conf, opts, nil
}

// CheckProtocol returns an error if security.protocol is invalid.
func (p Properties) CheckProtocol() error {
	switch p.Protocol() {
	case "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL":
		return nil
	}
	return fmt.Errorf("security.protocol=%s: it can be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", p.Protocol())
}

// Protocol returns security.protocol in upper case.
func (p Properties) Protocol() string {
	return strings.ToUpper(config.Trim(p.Or("security.protocol", "PLAINTEXT")))
}

// Inline returns the settings with the contents of their key stores, for use on another machine.
func (p Properties) Inline() (Properties, error) { return tlsconfig.Inline(p) }

// Authorities returns the trusted certificates as PEM, or "" if the settings name none.
func (p Properties) Authorities() (string, error) { return tlsconfig.Authorities(p) }

func (p Properties) tls() (*tls.Config, error) {
	return tlsconfig.Tool(p, tlsconfig.Environment{JavaProperties: Host().Properties, Logger: stderrLogger()})
}
