// Package testcert makes certificate authorities and certificates for tests, and writes them as PEM, PKCS12 and JKS files
// that Java also reads. Any error fails the test.
//
//	ca := testcert.NewCA(t, "test-ca")
//	settings := ca.Settings(testcert.PEM, testcert.Spec{Name: "broker"}) // ssl.keystore.* and ssl.truststore.*
package testcert

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"net"
	"testing"
	"time"
)

// KeyType is the algorithm of a key.
type KeyType string

// The key types. ECDSA (P-256) is the default; RSA (2048 bits) is slow to generate.
const (
	ECDSA   KeyType = "ECDSA"
	RSA     KeyType = "RSA"
	Ed25519 KeyType = "Ed25519"
)

// Spec describes a certificate. The zero value is valid for localhost, 127.0.0.1 and ::1, as server and as client.
type Spec struct {
	// Name is the common name, and the whole subject: the principal is User:CN=Name.
	Name string
	// Subject replaces Name. It is in the certificate's order, which is the reverse of the printed one.
	Subject pkix.RDNSequence
	// Hosts are DNS names and IP addresses. Nil means loopback; an empty slice means none.
	Hosts []string
	// NotBefore and NotAfter default to a day ago and a year from now.
	NotBefore time.Time
	NotAfter  time.Time
	Key       KeyType
	// Usages restricts the certificate; nil allows servers and clients.
	Usages []x509.ExtKeyUsage
	// Extensions are added, and replace those that would be generated.
	Extensions []pkix.Extension
}

// Cert is a certificate with its private key.
type Cert struct {
	Leaf *x509.Certificate
	// Chain is Leaf followed by its issuers, up to and including the root.
	Chain []*x509.Certificate
	Key   crypto.Signer
	t     testing.TB
}

// CA is a certificate authority.
type CA struct{ Cert }

// NewCA returns a root authority.
func NewCA(t testing.TB, name string) *CA {
	t.Helper()
	return &CA{*create(t, Spec{Name: name, Hosts: []string{}}, nil, true)}
}

// SelfSigned returns a certificate without an authority.
func SelfSigned(t testing.TB, spec Spec) *Cert {
	t.Helper()
	return create(t, spec, nil, false)
}

// Intermediate returns an authority below this one.
func (ca *CA) Intermediate(name string, usages ...x509.ExtKeyUsage) *CA {
	ca.t.Helper()
	return ca.IssueCA(Spec{Name: name, Hosts: []string{}, Usages: usages})
}

// IssueCA is Intermediate for any Spec.
func (ca *CA) IssueCA(spec Spec) *CA {
	ca.t.Helper()
	return &CA{*create(ca.t, spec, &ca.Cert, true)}
}

// Issue returns a certificate with a new key.
func (ca *CA) Issue(spec Spec) *Cert {
	ca.t.Helper()
	return create(ca.t, spec, &ca.Cert, false)
}

// Pool returns a pool that holds only this certificate.
func (c *Cert) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(c.Leaf)
	return pool
}

// TLS returns the certificate for a tls.Config.
func (c *Cert) TLS() tls.Certificate {
	out := tls.Certificate{PrivateKey: c.Key, Leaf: c.Leaf}
	for _, cert := range c.Chain {
		out.Certificate = append(out.Certificate, cert.Raw)
	}
	return out
}

func create(t testing.TB, spec Spec, issuer *Cert, authority bool) *Cert {
	t.Helper()
	template := newTemplate(t, spec)
	if authority {
		template.IsCA = true
		template.KeyUsage = x509.KeyUsageCertSign
	}
	c := &Cert{Key: generateKey(t, spec.Key), t: t}
	if issuer == nil {
		issuer = &Cert{Leaf: template, Key: c.Key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, c.Key.Public(), issuer.Key)
	check(t, err)
	c.Leaf, err = x509.ParseCertificate(der)
	check(t, err)
	c.Chain = append([]*x509.Certificate{c.Leaf}, issuer.Chain...)
	return c
}

func generateKey(t testing.TB, kind KeyType) (key crypto.Signer) {
	t.Helper()
	var err error
	switch kind {
	case RSA:
		key, err = rsa.GenerateKey(rand.Reader, 2048)
	case Ed25519:
		_, key, err = ed25519.GenerateKey(rand.Reader)
	case ECDSA, "":
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	default:
		t.Fatalf("unknown key type %q", kind)
	}
	check(t, err)
	return key
}

func newTemplate(t testing.TB, spec Spec) *x509.Certificate {
	t.Helper()
	const day = 24 * time.Hour
	c := &x509.Certificate{
		Subject:               pkix.Name{CommonName: cmp.Or(spec.Name, "localhost")},
		NotBefore:             spec.NotBefore,
		NotAfter:              cmp.Or(spec.NotAfter, time.Now().Add(365*day)),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           spec.Usages,
		ExtraExtensions:       spec.Extensions,
		BasicConstraintsValid: true,
	}
	if c.NotBefore.IsZero() {
		c.NotBefore = time.Now().Add(-day)
		if c.NotAfter.Before(time.Now()) {
			c.NotBefore = c.NotAfter.Add(-day)
		}
	}
	if spec.Key == RSA {
		c.KeyUsage |= x509.KeyUsageKeyEncipherment
	}
	if spec.Subject != nil {
		var err error
		c.RawSubject, err = asn1.Marshal(spec.Subject)
		check(t, err)
	}
	if spec.Hosts == nil {
		spec.Hosts = []string{"localhost", "127.0.0.1", "::1"}
	}
	for _, host := range spec.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	return c
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
