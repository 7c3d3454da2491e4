package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"strconv"
)

// ForHost returns a copy of a client's configuration for a connection to host. Beyond what setting ServerName does, it
// accepts a certificate that has the host only as its common name, as Java does.
func ForHost(base *tls.Config, host string) *tls.Config {
	conf := base.Clone()
	conf.ServerName = host
	if !conf.InsecureSkipVerify {
		verifyWith(conf, func(state tls.ConnectionState) error {
			if err := verifyChain(state.PeerCertificates, base.RootCAs, x509.ExtKeyUsageServerAuth); err != nil {
				return err
			}
			return verifyHost(state.PeerCertificates[0], host)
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
			names := strconv.Quote(cert.Subject.CommonName)
			for _, ip := range cert.IPAddresses {
				names += ", " + ip.String()
			}
			return fmt.Errorf("certificate is valid for %s, not %s", names, host)
		}
		return nil
	}
	return cert.VerifyHostname(host)
}

func newPool(certs []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool
}
