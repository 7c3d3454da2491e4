package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// IsRejection reports a failed TLS handshake or login that a retry with the same settings would repeat.
func IsRejection(err error) bool {
	return errors.Is(err, kerr.SaslAuthenticationFailed) || errors.Is(err, kerr.UnsupportedSaslMechanism) ||
		errors.As(err, new(*tls.CertificateVerificationError))
}

// handshakeHint names the client settings to check after a failed TLS handshake or login. It returns "" for other errors.
func (p Properties) handshakeHint(err error) string {
	switch {
	case errors.As(err, new(*kgo.ErrFirstReadEOF)), errors.Is(err, kerr.IllegalSaslState):
		return p.protocolHint()
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return fmt.Sprintf("sasl.mechanism is %s here, and the listener's sasl.enabled.mechanisms lacks it", p.Or("sasl.mechanism", "GSSAPI"))
	case errors.Is(err, kerr.SaslAuthenticationFailed) && strings.ContainsAny(p["sasl.jaas.config"], "“”„‘’"):
		return `sasl.jaas.config has typographic quotes, which count as part of the name or password; use "`
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return "check the credentials in sasl.jaas.config, and that the user has some for this sasl.mechanism; the node's log has the cause"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "ssl.truststore.location must hold the authority that signed the node's certificate"
	}
	return ""
}

func (p Properties) protocolHint() string {
	return fmt.Sprintf("this client uses security.protocol=%s; set the listener's protocol in a file given with --command-config, or add --profile",
		p.Or("security.protocol", "PLAINTEXT"))
}

func (p Properties) usesTokens() bool {
	return p["sasl.mechanism"] == "OAUTHBEARER" && strings.HasPrefix(strings.ToUpper(p["security.protocol"]), "SASL_")
}

// explainClosedTokenLogin can only guess, because a broker without keys sends no refusal, so that clients retry.
func (p Properties) explainClosedTokenLogin(wasServed bool) string {
	const hint = "the node has closed the connection; its log shows whether it lacks the identity provider's keys"
	if wasServed {
		return hint
	}
	return hint + ". If not, check the port and the protocol: " + p.protocolHint()
}
