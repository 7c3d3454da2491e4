package network

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"time"

	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

// Security says how the connections of a listener are encrypted and authenticated. The zero value is PLAINTEXT.
type Security struct {
	// TLS is called for each new connection, so that certificates can change. Nil means no encryption.
	TLS func() *tls.Config
	// TLSVerifiesClients says that the configuration's VerifyConnection checks client certificates, instead of crypto/tls.
	TLSVerifiesClients bool
	// CertificatePrincipal maps a verified client certificate to its user. SSL listeners need it; on SASL_SSL it is not called.
	CertificatePrincipal func(*x509.Certificate) (principal.Principal, error)
	// Mechanisms are the enabled SASL mechanisms. With at least one, every client must log in.
	Mechanisms []sasl.Mechanism
	// MechanismGrants has a context for each mechanism's name, which ends the connections that have logged in with it.
	MechanismGrants map[string]context.Context
	// MaxSession is connections.max.reauth.ms; 0 means that only the credential limits a session.
	MaxSession time.Duration
	// MechanismSessions replaces MaxSession for the named mechanisms: listener.name.NAME.MECHANISM.connections.max.reauth.ms.
	MechanismSessions map[string]time.Duration
	// FailureDelay is connection.failed.authentication.delay.ms.
	FailureDelay time.Duration
	// MaxSASLBytes is sasl.server.max.receive.size; 0 means Kafka's default.
	MaxSASLBytes int32
}

const defaultMaxSASLBytes = 512 << 10

func (s *Security) validate() error {
	if s.Protocol() == SSL && s.CertificatePrincipal == nil {
		return errors.New("an SSL listener needs CertificatePrincipal")
	}
	return nil
}

// RequiresLogin reports whether every client must authenticate, with SASL or a certificate.
func (s *Security) RequiresLogin() bool {
	return len(s.Mechanisms) > 0 || s.TLS != nil && s.TLS().ClientAuth == tls.RequireAnyClientCert
}

func (s *Security) maxSASLBytes() int32 { return cmp.Or(s.MaxSASLBytes, defaultMaxSASLBytes) }

func (s *Security) maxSession(mechanism string) time.Duration {
	if limit, ok := s.MechanismSessions[mechanism]; ok {
		return limit
	}
	return s.MaxSession
}

// Protocol is a security protocol, numbered as in Kafka's broker registrations.
type Protocol int16

// The security protocols.
const (
	Plaintext Protocol = iota
	SSL
	SASLPlaintext
	SASLSSL
)

// String returns the name in listener.security.protocol.map.
func (p Protocol) String() string {
	return [...]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}[p]
}

// Protocol returns the security protocol that these settings make.
func (s *Security) Protocol() Protocol {
	switch {
	case s == nil:
		return Plaintext
	case s.TLS != nil && len(s.Mechanisms) > 0:
		return SASLSSL
	case len(s.Mechanisms) > 0:
		return SASLPlaintext
	case s.TLS != nil:
		return SSL
	}
	return Plaintext
}
