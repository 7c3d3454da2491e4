package testcert

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

// Format is a value of ssl.keystore.type.
type Format string

// The formats of stores.
const (
	PEM    Format = "PEM"
	PKCS12 Format = "PKCS12"
	JKS    Format = "JKS"
)

// Password protects PKCS12 and JKS stores and their keys. PEM keys are not encrypted.
const Password = "store-secret"

// Settings issues a certificate, and returns the settings of a keystore with it and of a truststore with this authority.
func (ca *CA) Settings(format Format, spec Spec) map[string]string {
	ca.t.Helper()
	settings := ca.Issue(spec).Keystore(format)
	maps.Copy(settings, ca.Truststore(format))
	return settings
}

// Keystore writes KeystoreBytes to a temporary file and returns its ssl.keystore.* settings.
func (c *Cert) Keystore(format Format, others ...*Cert) map[string]string {
	c.t.Helper()
	return c.write("keystore", format, c.KeystoreBytes(format, others...))
}

// Truststore writes TruststoreBytes to a temporary file and returns its ssl.truststore.* settings.
func (c *Cert) Truststore(format Format, others ...*Cert) map[string]string {
	c.t.Helper()
	return c.write("truststore", format, c.TruststoreBytes(format, others...))
}

func (c *Cert) write(store string, format Format, content []byte) map[string]string {
	c.t.Helper()
	path := filepath.Join(c.t.TempDir(), store+"."+strings.ToLower(string(format)))
	check(c.t, os.WriteFile(path, content, 0o600))
	settings := map[string]string{"ssl." + store + ".location": path, "ssl." + store + ".type": string(format)}
	if format != PEM { // Java refuses a store password for PEM
		settings["ssl."+store+".password"] = Password
	}
	return settings
}

// ChainPEM returns the certificate and its issuers.
func (c *Cert) ChainPEM() []byte { return encodePEM(c.Chain) }

// KeyPEM returns the private key in PKCS8 form.
func (c *Cert) KeyPEM() []byte {
	c.t.Helper()
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: c.pkcs8()})
}

func (c *Cert) pkcs8() []byte {
	c.t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(c.Key)
	check(c.t, err)
	return der
}

// KeystoreBytes returns a store with this key and its chain. PEM and JKS can hold the keys of others too.
func (c *Cert) KeystoreBytes(format Format, others ...*Cert) []byte {
	c.t.Helper()
	all := append([]*Cert{c}, others...)
	switch {
	case format == PEM:
		var out []byte
		for _, one := range all {
			out = append(append(out, one.KeyPEM()...), one.ChainPEM()...)
		}
		return out
	case format == PKCS12 && len(others) == 0:
		out, err := pkcs12.Modern2023.Encode(c.Key, c.Leaf, c.Chain[1:], Password)
		check(c.t, err)
		return out
	case format == JKS:
		store := keystore.New(keystore.WithOrderedAliases())
		for i, one := range all {
			entry := keystore.PrivateKeyEntry{CreationTime: time.Now(), PrivateKey: one.pkcs8()}
			for _, cert := range one.Chain {
				entry.CertificateChain = append(entry.CertificateChain, keystore.Certificate{Type: "X.509", Content: cert.Raw})
			}
			check(c.t, store.SetPrivateKeyEntry("key"+strconv.Itoa(i), entry, []byte(Password)))
		}
		return c.encodeJKS(store)
	}
	c.t.Fatalf("cannot write %d keys as %q", len(all), format)
	return nil
}

// TruststoreBytes returns a store that trusts this certificate and the others.
func (c *Cert) TruststoreBytes(format Format, others ...*Cert) []byte {
	c.t.Helper()
	certs := []*x509.Certificate{c.Leaf}
	for _, other := range others {
		certs = append(certs, other.Leaf)
	}
	switch format {
	case PEM:
		return encodePEM(certs)
	case PKCS12:
		var entries []pkcs12.TrustStoreEntry
		for i, cert := range certs {
			entries = append(entries, pkcs12.TrustStoreEntry{Cert: cert, FriendlyName: "ca" + strconv.Itoa(i)})
		}
		out, err := pkcs12.Modern2023.EncodeTrustStoreEntries(entries, Password)
		check(c.t, err)
		return out
	case JKS:
		store := keystore.New(keystore.WithOrderedAliases())
		for i, cert := range certs {
			content := keystore.Certificate{Type: "X.509", Content: cert.Raw}
			entry := keystore.TrustedCertificateEntry{CreationTime: time.Now(), Certificate: content}
			check(c.t, store.SetTrustedCertificateEntry("ca"+strconv.Itoa(i), entry))
		}
		return c.encodeJKS(store)
	}
	c.t.Fatalf("unknown format %q", format)
	return nil
}

func (c *Cert) encodeJKS(store keystore.KeyStore) []byte {
	c.t.Helper()
	var out bytes.Buffer
	check(c.t, store.Store(&out, []byte(Password)))
	return out.Bytes()
}

func encodePEM(certs []*x509.Certificate) []byte {
	var out []byte
	for _, cert := range certs {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
	}
	return out
}
