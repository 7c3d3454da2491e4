package keystore

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
)

// A JKS file begins with a magic number, a version and the number of entries, 4 bytes each.
const (
	jksMagic  = 0xfeedfeed
	jksHeader = 12
)

func isJKS(text []byte) bool {
	return len(text) >= jksHeader && binary.BigEndian.Uint32(text) == jksMagic
}

// openJKS reads a file. Without a password its integrity is not checked, as in Java: only what is encrypted stays closed.
func openJKS(text []byte, password string) (keystore.KeyStore, error) {
	ks := keystore.New(keystore.WithOrderedAliases())
	err := ks.Load(bytes.NewReader(text), []byte(password))
	entries := int(binary.BigEndian.Uint32(text[8:]))
	switch {
	case err == nil, password == "" && len(ks.Aliases()) == entries:
		return ks, nil
	case len(ks.Aliases()) == entries: // all was read; only the digest, which the password goes into, is another
		return ks, errPassword
	}
	return ks, err
}

func trustedJKS(text []byte, password string) ([]*x509.Certificate, error) {
	ks, err := openJKS(text, password)
	if err != nil {
		return nil, err
	}
	var out []*x509.Certificate
	for _, alias := range ks.Aliases() {
		var der []byte
		if ks.IsTrustedCertificateEntry(alias) {
			entry, err := ks.GetTrustedCertificateEntry(alias)
			if err != nil {
				return nil, err
			}
			der = entry.Certificate.Content
		} else {
			chain, err := ks.GetPrivateKeyEntryCertificateChain(alias)
			if err != nil || len(chain) == 0 {
				return nil, err
			}
			der = chain[0].Content
		}
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		out = append(out, c)
	}
	return out, nil
}

func identitiesJKS(text []byte, password, keyPassword string) ([]tls.Certificate, error) {
	ks, err := openJKS(text, password)
	if err != nil {
		return nil, err
	}
	var out []tls.Certificate
	for _, alias := range ks.Aliases() {
		if !ks.IsPrivateKeyEntry(alias) {
			continue
		}
		entry, err := ks.GetPrivateKeyEntry(alias, []byte(keyPassword))
		if err != nil {
			return nil, errKeyPassword
		}
		key, err := x509.ParsePKCS8PrivateKey(entry.PrivateKey)
		if err != nil {
			return nil, err
		}
		var chain []*x509.Certificate
		for _, c := range entry.CertificateChain {
			cert, err := x509.ParseCertificate(c.Content)
			if err != nil {
				return nil, err
			}
			chain = append(chain, cert)
		}
		if chain == nil {
			return nil, errors.New("its key has no certificate")
		}
		one, err := identity(key, chain)
		if err != nil {
			return nil, err
		}
		out = append(out, one)
	}
	return out, nil
}
