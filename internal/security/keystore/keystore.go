// Package keystore reads the keys and certificates of TLS from the files that Kafka's settings name: JKS and PKCS12, as
// keytool writes them, and PEM. Which of them a file is shows in its first bytes, as Java's own keystores do it: a file of
// type JKS may well be PKCS12.
//
//	keystore.go  Trusted and Identity
//	jks.go       Java's old format
//	pem.go       PEM, encrypted keys included
package keystore

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"software.sslmate.com/src/go-pkcs12"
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

// Identity is the private key in a keystore, with its certificates.
func (f File) Identity() (tls.Certificate, error) {
	if err := f.readable(); err != nil {
		return tls.Certificate{}, err
	}
	password := f.KeyPassword
	if password == "" {
		password = f.Password
	}
	var out tls.Certificate
	var err error
	text := f.Text
	switch {
	case isPEM(text):
		out, err = Pair(text, text, password)
	case isJKS(text):
		out, err = identityJKS(text, f.Password, password)
	default:
		out, err = identityPKCS12(text, f.Password)
	}
	return out, f.place(err)
}

func (f File) readable() error {
	switch kind := strings.ToUpper(f.Type); {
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
	return fmt.Errorf("%s: %w", f.Path, err)
}

func isPEM(text []byte) bool { return bytes.Contains(text, []byte("-----BEGIN ")) }

// trustedPKCS12 takes what keytool has marked as trusted, and of a store with a key the certificate of that key, as Java does.
func trustedPKCS12(text []byte, password string) ([]*x509.Certificate, error) {
	certs, err := pkcs12.DecodeTrustStore(text, password)
	if err == nil {
		return certs, nil
	}
	if _, own, _, also := pkcs12.DecodeChain(text, password); also == nil {
		return []*x509.Certificate{own}, nil
	}
	return nil, plain(err)
}

func identityPKCS12(text []byte, password string) (tls.Certificate, error) {
	key, own, others, err := pkcs12.DecodeChain(text, password)
	if err != nil {
		return tls.Certificate{}, plain(err)
	}
	return identity(key, append([]*x509.Certificate{own}, others...))
}

// plain says what a person can do about it.
func plain(err error) error {
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return errors.New("the password is wrong")
	}
	return err
}

func identity(key any, chain []*x509.Certificate) (tls.Certificate, error) {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return tls.Certificate{}, fmt.Errorf("a key of type %T cannot be used for TLS", key)
	}
	out := tls.Certificate{PrivateKey: signer, Leaf: chain[0]}
	for _, c := range chain {
		out.Certificate = append(out.Certificate, c.Raw)
	}
	return out, nil
}
