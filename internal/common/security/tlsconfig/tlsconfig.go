// Package tlsconfig builds TLS configurations from Kafka's ssl.* settings, for nodes and tools alike. Settings are a
// client's properties, or what config.Effective.ForListener returns. Errors name keys and files, never passwords.
//
//	tlsconfig.go  Client, and the configurations of both sides
//	tool.go       Tool: Client for files that were written for Java
//	stores.go     keystore and truststore
//	policy.go     versions, cipher suites, client authentication
//	java.go       Java's system properties
//	peer.go       the chain of a client or server; constraints.go: the subjects that its issuers permit
//	verify.go     a server's host name
//	source.go     Source: a listener's configurations, reloaded when files or settings change
//	checks.go     whether new stores may replace the present ones
package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/escape"
)

// Environment is what a configuration depends on besides its settings.
type Environment struct {
	// JavaProperties are the -D properties of KAFKA_OPTS. As in Java, javax.net.ssl.trustStore applies if no truststore is set.
	JavaProperties map[string]string
	// HTTPS makes javax.net.ssl.keyStore apply likewise. Kafka's own connections never use it.
	HTTPS  bool
	Logger *slog.Logger
}

// Client returns the configuration of a client. Without a truststore the system's authorities are trusted.
func Client(settings map[string]string, env Environment) (*tls.Config, error) {
	if _, err := checkJavaProperties(env.JavaProperties); err != nil {
		return nil, err
	}
	return env.client(env.selectSettings(settings))
}

func (env Environment) client(s settings) (*tls.Config, error) {
	p, err := parsePolicy(s)
	if err != nil {
		return nil, err
	}
	st, err := s.loadStores(s.readFiles())
	if err != nil {
		return nil, err
	}
	env.warnOfJavaProperties()
	env.warnOfSkipped(st)
	return clientConfig(p, st), nil
}

func (env Environment) warnOfJavaProperties() {
	if ignored, _ := checkJavaProperties(env.JavaProperties); ignored != nil {
		env.Logger.Warn("Java properties of TLS have no effect; use the ssl.* settings, or HTTPS_PROXY",
			"properties", escape.Text(strings.Join(ignored, ",")))
	}
}

func (env Environment) warnOfSkipped(st stores) {
	for _, entry := range slices.Concat(st.skippedKeys, st.skippedTrusted) {
		env.Logger.Warn("skipping an unusable entry of a TLS store", "entry", escape.Text(entry))
	}
}

// settings holds ssl.* keys, with values trimmed as Kafka trims them.
type settings map[string]string

func (env Environment) selectSettings(all map[string]string) settings {
	s := settings{}
	for key, value := range all {
		if strings.HasPrefix(key, "ssl.") {
			s[key] = strings.TrimSpace(value)
		}
	}
	s.useJavaStore(env.JavaProperties, javaTruststore, keyTruststore, keyInlineTrust)
	if env.HTTPS {
		s.useJavaStore(env.JavaProperties, javaKeystore, keyKeystore, keyInlineKey)
	}
	return s
}

func (s settings) list(key string) []string {
	var items []string
	for item := range strings.SplitSeq(s[key], ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

func clientConfig(p policy, st stores) *tls.Config {
	conf := &tls.Config{
		MinVersion:   p.minVersion,
		MaxVersion:   p.maxClientVersion,
		CipherSuites: p.suites12,
		Certificates: st.keys,
		RootCAs:      st.pool,
		VerifyConnection: func(state tls.ConnectionState) error {
			// There are verified chains only where crypto/tls has checked the server itself, as for HTTPS.
			if _, err := selectPermitted(state.VerifiedChains, x509.ExtKeyUsageServerAuth); err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
			}
			return p.checkSuite(state)
		},
	}
	if !p.checkHost {
		verifyWith(conf, func(state tls.ConnectionState) error {
			return verifyChain(state.PeerCertificates, st.pool, x509.ExtKeyUsageServerAuth)
		})
	}
	return conf
}

// serverConfig returns a configuration with session ticket keys of its own: no session outlives the stores that admitted it.
// VerifyConnection checks a client's certificate instead of crypto/tls, so a connection has no VerifiedChains.
func serverConfig(p policy, st stores, now func() time.Time) *tls.Config {
	return &tls.Config{
		MinVersion:   p.minVersion,
		MaxVersion:   p.maxVersion,
		CipherSuites: p.suites12,
		ClientAuth:   p.clientAuth,
		ClientCAs:    st.pool,
		VerifyConnection: func(state tls.ConnectionState) error {
			if chain := state.PeerCertificates; len(chain) > 0 {
				if err := verifyChain(chain, st.pool, x509.ExtKeyUsageClientAuth); err != nil {
					return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
				}
			}
			return p.checkSuite(state)
		},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			return chooseKey(st.keys, hello, now()), nil
		},
		DynamicRecordSizingDisabled: true, // clients need a whole response, so small first records gain nothing
	}
}

// chooseKey prefers, in this order, a key type that the client supports, the name that it asks for, and a valid certificate.
func chooseKey(keys []tls.Certificate, hello *tls.ClientHelloInfo, now time.Time) *tls.Certificate {
	if len(keys) == 1 {
		return &keys[0]
	}
	anyName := *hello
	anyName.ServerName = ""
	score := func(key tls.Certificate) (n int) {
		if anyName.SupportsCertificate(&key) == nil {
			n += 4
		}
		if hello.ServerName != "" && verifyHost(key.Leaf, hello.ServerName) == nil {
			n += 2
		}
		if checkValidity(key.Leaf, now) == nil {
			n++
		}
		return n
	}
	best := slices.MaxFunc(keys, func(a, b tls.Certificate) int { return score(a) - score(b) })
	return &best
}
