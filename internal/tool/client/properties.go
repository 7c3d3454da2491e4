package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/config"
	"weir/internal/security/keystore"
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
	return out, nil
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
		out = append(out, kgo.DialTLSConfig(conf))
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

func (p Properties) tls() (*tls.Config, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	trusted, err := p.trusted()
	if err != nil {
		return nil, fmt.Errorf("ssl.truststore: %w", err)
	}
	if trusted != nil {
		conf.RootCAs = x509.NewCertPool()
		for _, c := range trusted {
			conf.RootCAs.AddCert(c)
		}
	}
	if p.Or("ssl.endpoint.identification.algorithm", "https") == "" {
		// Only the name is to go unchecked, but crypto/tls has one switch for name and chain.
		conf.InsecureSkipVerify = true
		conf.VerifyConnection = func(s tls.ConnectionState) error { return verifyChain(s.PeerCertificates, conf.RootCAs) }
	}
	own, err := p.identity()
	if err != nil {
		return nil, fmt.Errorf("ssl.keystore: %w", err)
	}
	if own != nil {
		conf.Certificates = []tls.Certificate{*own}
	}
	return conf, nil
}

// verifyChain checks that a server's certificate comes from one of the roots, whatever host it is for. crypto/tls has refused
// a server without one.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	opts := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		opts.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(opts); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}

// trusted are the authorities of the settings, nil without: those of the system count then.
func (p Properties) trusted() ([]*x509.Certificate, error) {
	if path := p["ssl.truststore.location"]; path != "" {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		return keystore.File{Path: path, Text: text, Type: p["ssl.truststore.type"], Password: p["ssl.truststore.password"]}.Trusted()
	}
	if text := p["ssl.truststore.certificates"]; text != "" {
		certs, err := keystore.Certificates([]byte(text))
		if err == nil && certs == nil {
			err = errors.New("there is no certificate in ssl.truststore.certificates")
		}
		return certs, err
	}
	return nil, nil
}

// identity is the certificate that the client shows, nil without one.
func (p Properties) identity() (*tls.Certificate, error) {
	var own tls.Certificate
	path := p["ssl.keystore.location"]
	text, err := []byte(nil), error(nil)
	switch {
	case path != "":
		if text, err = os.ReadFile(path); err != nil {
			return nil, err
		}
		own, err = keystore.File{
			Path: path, Text: text, Type: p["ssl.keystore.type"], Password: p["ssl.keystore.password"], KeyPassword: p["ssl.key.password"],
		}.Identity()
	case p["ssl.keystore.certificate.chain"] != "":
		own, err = keystore.Pair([]byte(p["ssl.keystore.certificate.chain"]), []byte(p["ssl.keystore.key"]), p["ssl.key.password"])
	default:
		return nil, nil
	}
	return &own, err
}
