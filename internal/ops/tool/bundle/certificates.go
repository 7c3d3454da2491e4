package bundle

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weir/internal/common/security/keystore"
)

const (
	day = 24 * time.Hour
	// DefaultValidity stays below the 825 days that Apple's systems accept.
	DefaultValidity = 730 * day
	// authorityValidity is long, because every client must learn of a new authority.
	authorityValidity = 30 * 365 * day
	// backdating allows for machines whose clocks are behind.
	backdating = day
)

// newAuthority returns a key with a self-signed certificate.
func newAuthority(clusterID string, now time.Time) (tls.Certificate, error) {
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "Weir cluster " + clusterID},
		NotBefore: now.Add(-backdating), NotAfter: now.Add(authorityValidity),
		KeyUsage: x509.KeyUsageCertSign,
		IsCA:     true, BasicConstraintsValid: true, MaxPathLenZero: true,
	}
	return sign(template, nil)
}

// issueCertificate returns a new key with a node's certificate.
func issueCertificate(authority tls.Certificate, names []string, from, until time.Time) (tls.Certificate, error) {
	if until.After(authority.Leaf.NotAfter) {
		end := authority.Leaf.NotAfter.Format(time.DateOnly)
		return tls.Certificate{}, fmt.Errorf("the authority is valid only until %s; give a shorter --valid-for", end)
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: nodeSubject},
		NotBefore: from.Add(-backdating), NotAfter: until,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
	}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	return sign(template, &authority)
}

// sign makes a key and its certificate. Without an issuer, the key signs for itself.
func sign(template *x509.Certificate, issuer *tls.Certificate) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

// encodeKey uses PKCS8, which is the only form that Java reads.
func encodeKey(pair tls.Certificate) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

func encodeCertificates(ders ...[]byte) []byte {
	var text []byte
	for _, der := range ders {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	return text
}

func encodeKeystore(pair tls.Certificate) ([]byte, error) {
	key, err := encodeKey(pair)
	return slices.Concat(key, encodeCertificates(pair.Certificate...)), err
}

// readPair reads a key and its certificates. The two paths may be the same.
func readPair(certificatePath, keyPath string) (tls.Certificate, error) {
	chain, err := os.ReadFile(certificatePath)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := os.ReadFile(keyPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	pairs, _, err := keystore.Pairs(chain, key, "") // a node logs the entries that it skips
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%s: %w", keyPath, err)
	}
	return pairs[0], nil
}

// readAuthorities returns the certificates in a file as PEM text, without any key that the file also holds.
func readAuthorities(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	certs, _, err := keystore.File{Path: path, Text: text}.Trusted() // verify fails if a skipped one was needed
	if err != nil {
		return nil, err
	}
	var encoded []byte
	for _, cert := range certs {
		encoded = append(encoded, encodeCertificates(cert.Raw)...)
	}
	return encoded, nil
}

// verify checks that a client which trusts the authorities accepts a certificate for each of the names.
func verify(pair tls.Certificate, authorities []byte, names []string, now time.Time) error {
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: now}
	options.Roots.AppendCertsFromPEM(authorities)
	options.Intermediates.AppendCertsFromPEM(encodeCertificates(pair.Certificate[1:]...))
	if _, err := pair.Leaf.Verify(options); err != nil {
		return err
	}
	for _, name := range names {
		if err := pair.Leaf.VerifyHostname(name); err != nil {
			return err
		}
	}
	return nil
}

// readOwnCertificate returns the operator's key and certificate for a node, and their authorities as PEM text.
func readOwnCertificate(dir, host string, names []string, now time.Time) (tls.Certificate, []byte, error) {
	authorities, err := readAuthorities(filepath.Join(dir, "ca.crt"))
	if err != nil {
		return tls.Certificate{}, nil, err
	}
	path := filepath.Join(dir, host+".crt")
	pair, err := readPair(path, filepath.Join(dir, host+".key"))
	if err != nil {
		return tls.Certificate{}, nil, err
	}
	if err := verify(pair, authorities, names, now); err != nil {
		return tls.Certificate{}, nil, fmt.Errorf("%s: %w", path, err)
	}
	return pair, authorities, nil
}
