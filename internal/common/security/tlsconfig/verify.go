package tlsconfig

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"strconv"
)

// ForHost returns a copy of a client's configuration for a connection to host. Beyond what setting ServerName does, it
// accepts a certificate that has the host only as its common name, as Java does. A wrong name is always an x509.HostnameError.
func ForHost(base *tls.Config, host string) *tls.Config {
	conf := base.Clone()
	conf.ServerName = host
	if !conf.InsecureSkipVerify {
		verifyWith(conf, func(state tls.ConnectionState) error {
			untrusted := verifyChain(state.PeerCertificates, base.RootCAs, x509.ExtKeyUsageServerAuth)
			misnamed := verifyHost(state.PeerCertificates[0], host)
			if untrusted != nil && misnamed != nil {
				return fmt.Errorf("%w; %w", untrusted, misnamed)
			}
			return cmp.Or(untrusted, misnamed)
		})
	}
	return conf
}

// verifyWith replaces the checks of crypto/tls, which has one switch for both chain and name.
func verifyWith(conf *tls.Config, verify func(tls.ConnectionState) error) {
	also := conf.VerifyConnection
	conf.InsecureSkipVerify = true
	conf.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verify(state); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		if also == nil {
			return nil
		}
		return also(state)
	}
}

// verifyHost uses the common name only for a host that is no IP address, and only if the certificate has no DNS names.
func verifyHost(cert *x509.Certificate, host string) error {
	if len(cert.DNSNames) == 0 && net.ParseIP(host) == nil && cert.Subject.CommonName != "" {
		if (&x509.Certificate{DNSNames: []string{cert.Subject.CommonName}}).VerifyHostname(host) != nil {
			return commonNameError{x509.HostnameError{Certificate: cert, Host: host}}
		}
		return nil
	}
	return cert.VerifyHostname(host)
}

// commonNameError names the common name, which the text of its cause leaves out.
type commonNameError struct{ cause x509.HostnameError }

func (e commonNameError) Unwrap() error { return e.cause }

func (e commonNameError) Error() string {
	names := strconv.Quote(e.cause.Certificate.Subject.CommonName)
	for _, ip := range e.cause.Certificate.IPAddresses {
		names += ", " + ip.String()
	}
	return fmt.Sprintf("certificate is valid for %s, not %s", names, e.cause.Host)
}

func newPool(certs []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certs {
		pool.AddCert(markConstraintsHandled(c))
	}
	return pool
}
