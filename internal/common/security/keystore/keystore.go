// Package keystore reads the keys and certificates of TLS from the files that Kafka's settings name: JKS, JCEKS and PKCS12, as
// keytool writes them, and PEM. Which of them a file is shows in its first bytes, as Java's own keystores do it: a file of
// type JKS may well be PKCS12.
//
//	keystore.go  Trusted and Identities
//	store.go     the entries of any format, and which of them can be used
//	jks.go       Java's old formats
//	pkcs12.go    Java's present format; ber.go: its looser encoding; mac.go: its integrity
//	pem.go       PEM, encrypted keys included
//	decrypt.go   encryption with a password; legacy.go and rc2.go: its schemes before PBES2
package keystore

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/common/base/textfile"
)

// File is the content of a keystore.
type File struct {
	Path        string // where it is from, for messages
	Text        []byte
	Type        string // JKS, PKCS12, PEM, or "" for whichever it is
	Password    string
	KeyPassword string // of the private key; "" when it is Password
}

// Trusted returns the certificates in a truststore, at least one. Skipped names each entry that cannot be used, with the cause.
func (f File) Trusted() (certs []*x509.Certificate, skipped []string, err error) {
	s, err := f.read()
	if err == nil {
		certs, skipped, err = s.trusted()
	}
	return certs, skipped, f.place(err)
}

// Identities returns the private keys in a keystore, at least one, each with its certificates. Skipped is as for Trusted.
func (f File) Identities() (keys []tls.Certificate, skipped []string, err error) {
	s, err := f.read()
	if err == nil {
		keys, skipped, err = s.identities(cmp.Or(f.KeyPassword, f.Password))
	}
	return keys, skipped, f.place(err)
}

func (f File) read() (store, error) {
	switch kind := strings.ToUpper(f.Type); {
	case len(f.Text) == 0:
		return store{}, errors.New("the file is empty")
	case !slices.Contains([]string{"", "PEM", "JKS", "JCEKS", "PKCS12"}, kind):
		return store{}, fmt.Errorf("type %s: JCEKS, JKS, PKCS12 and PEM can be read", f.Type)
	case isPEM(f.Text):
		return readPEM(f.Text)
	case kind == "PEM":
		return store{}, errors.New("its type is to be PEM, but it is not")
	case isJKS(f.Text):
		return readJKS(f.Text, f.Password)
	}
	return readPKCS12(f.Text, f.Password)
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
	errPassword      = errors.New("the password is wrong")
	errKeyPassword   = errors.New("the password of the key is wrong")
	errNoKey         = errors.New("there is no private key in it")
	errNoCertificate = errors.New("there is no certificate in it")
	errMismatch      = errors.New("the private key does not match the certificate")
)
