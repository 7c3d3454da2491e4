// Package keystore reads the keys and certificates of TLS from the files that Kafka's settings name: JKS and PKCS12, as
// keytool writes them, and PEM. Which of them a file is shows in its first bytes, as Java's own keystores do it: a file of
// type JKS may well be PKCS12.
//
//	keystore.go  Trusted and Identities
//	jks.go       Java's old format
//	pkcs12.go    Java's present format
//	pem.go       PEM, encrypted keys included
//	pbes2.go     keys encrypted with AES; tripledes.go: with 3DES
package keystore

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/base/textfile"
)

// File is the content of a keystore.
type File struct {
	Path        string // where it is from, for messages
	Text        []byte
	Type        string // JKS, PKCS12, PEM, or "" for whichever it is
	Password    string
	KeyPassword string // of the private key; "" when it is Password
}

// Trusted are the certificates in a truststore.
func (f File) Trusted() ([]*x509.Certificate, error) {
	if err := f.readable(); err != nil {
		return nil, err
	}
	var certs []*x509.Certificate
	var err error
	text := f.Text
	switch {
	case isPEM(text):
		certs, err = Certificates(text)
	case isJKS(text):
		certs, err = trustedJKS(text, f.Password)
	default:
		certs, err = trustedPKCS12(text, f.Password)
	}
	if err == nil && len(certs) == 0 {
		err = errors.New("there is no certificate in it")
	}
	return certs, f.place(err)
}

// Identities returns the private keys in a keystore, at least one, each with its certificates.
func (f File) Identities() ([]tls.Certificate, error) {
	if err := f.readable(); err != nil {
		return nil, err
	}
	password := cmp.Or(f.KeyPassword, f.Password)
	var out []tls.Certificate
	var err error
	text := f.Text
	switch {
	case isPEM(text):
		out, err = Pairs(text, text, password)
	case isJKS(text):
		out, err = identitiesJKS(text, f.Password, password)
	default:
		out, err = identitiesPKCS12(text, f.Password, password)
	}
	if err == nil && len(out) == 0 {
		err = errNoKey
	}
	return out, f.place(err)
}

func (f File) readable() error {
	switch kind := strings.ToUpper(f.Type); {
	case len(f.Text) == 0:
		return f.place(errors.New("the file is empty"))
	case kind == "PEM" && !isPEM(f.Text):
		return f.place(errors.New("its type is to be PEM, but it is not"))
	case kind != "" && kind != "PEM" && kind != "JKS" && kind != "PKCS12":
		return f.place(fmt.Errorf("type %s: JKS, PKCS12 and PEM can be read", f.Type))
	}
	return nil
}

func (f File) place(err error) error {
	if err == nil {
		return nil
	}
	if f.Password == "" && (errors.Is(err, errPassword) || errors.Is(err, errKeyPassword) && f.KeyPassword == "") {
		err = errors.New("it needs a password, and none is set")
	}
	return fmt.Errorf("%s: %w", f.Path, err)
}

func isPEM(data []byte) bool {
	text, err := textfile.Decode(data)
	return err == nil && strings.Contains(text, "-----BEGIN ")
}

var (
	errPassword    = errors.New("the password is wrong")
	errKeyPassword = errors.New("the password of the key is wrong")
	errNoKey       = errors.New("there is no private key in it")
	errMismatch    = errors.New("the private key does not match the certificate")
)

func identity(key any, chain []*x509.Certificate) (tls.Certificate, error) {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return tls.Certificate{}, fmt.Errorf("a key of type %T cannot be used for TLS", key)
	}
	if len(chain) == 0 || !certifies(chain[0], signer) {
		return tls.Certificate{}, errMismatch
	}
	out := tls.Certificate{PrivateKey: signer, Leaf: chain[0]}
	for _, c := range chain {
		out.Certificate = append(out.Certificate, c.Raw)
	}
	return out, nil
}

func certifies(cert *x509.Certificate, key any) bool {
	signer, ok := key.(crypto.Signer)
	public, known := cert.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return ok && known && public.Equal(signer.Public())
}

// identities gives each key its certificate and that one's issuers, for stores that keep them in no order.
func identities(keys []any, certs []*x509.Certificate) ([]tls.Certificate, error) {
	var out []tls.Certificate
	for _, key := range keys {
		var chain []*x509.Certificate
		i := slices.IndexFunc(certs, func(c *x509.Certificate) bool { return certifies(c, key) })
		for i >= 0 {
			last := certs[i]
			chain = append(chain, last)
			i = slices.IndexFunc(certs, func(c *x509.Certificate) bool { return issued(c, last) && !slices.ContainsFunc(chain, c.Equal) })
		}
		one, err := identity(key, chain)
		if err != nil {
			return nil, err
		}
		out = append(out, one)
	}
	return out, nil
}

func issued(issuer, cert *x509.Certificate) bool {
	sameKey := issuer.SubjectKeyId == nil || cert.AuthorityKeyId == nil || bytes.Equal(issuer.SubjectKeyId, cert.AuthorityKeyId)
	return sameKey && bytes.Equal(issuer.RawSubject, cert.RawIssuer)
}
