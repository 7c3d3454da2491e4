package keystore

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"

	"software.sslmate.com/src/go-pkcs12"
)

// The PKCS12 library reads a store with one key, or one with only trusted certificates. keytool also writes several keys, and
// keys beside trusted certificates. So the library checks the password and reads the ciphers of old Java versions, and the
// entries of other stores are listed here (RFC 7292).

type pfx struct {
	Version int
	Content contentInfo
	MAC     asn1.RawValue `asn1:"optional"`
}

type contentInfo struct {
	Type    asn1.ObjectIdentifier
	Content asn1.RawValue `asn1:"tag:0,explicit"`
}

type safeBag struct {
	Type       asn1.ObjectIdentifier
	Value      asn1.RawValue  `asn1:"tag:0,explicit"`
	Attributes []bagAttribute `asn1:"set,optional"`
}

type bagAttribute struct {
	Type   asn1.ObjectIdentifier
	Values asn1.RawValue
}

type encryptedContent struct {
	Version int
	Info    struct {
		Type      asn1.ObjectIdentifier
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte `asn1:"tag:0"`
	}
}

// encryptedInfo is the shape of an encrypted PKCS8 key, whatever the scheme.
type encryptedInfo struct {
	Algorithm pkix.AlgorithmIdentifier
	Data      []byte
}

const (
	oidPlainContent = "1.2.840.113549.1.7.1"
	oidKeyBag       = "1.2.840.113549.1.12.10.1.1"
	oidEncryptedBag = "1.2.840.113549.1.12.10.1.2"
	oidCertBag      = "1.2.840.113549.1.12.10.1.3"
	oidLocalKeyID   = "1.2.840.113549.1.9.21"
	oidJavaTrusted  = "2.16.840.1.113894.746875.1.1"
)

var errOldCipher = errors.New("not encrypted by PBES2")

func (b safeBag) has(attribute string) bool {
	return slices.ContainsFunc(b.Attributes, func(a bagAttribute) bool { return a.Type.String() == attribute })
}

func (b safeBag) certificate() (*x509.Certificate, error) {
	var bag struct {
		Type asn1.ObjectIdentifier
		Data []byte `asn1:"tag:0,explicit"`
	}
	if _, err := asn1.Unmarshal(b.Value.Bytes, &bag); err != nil {
		return nil, err
	}
	return x509.ParseCertificate(bag.Data)
}

// readBags checks the password and returns all entries, or errOldCipher.
func readBags(text []byte, password string) ([]safeBag, error) {
	var store pfx
	if _, err := asn1.Unmarshal(text, &store); err != nil {
		return nil, errors.New("it is not a complete JKS, PKCS12 (DER) or PEM file")
	}
	// The library verifies the MAC first. Its other objections are to what the store holds.
	if _, err := pkcs12.DecodeTrustStore(text, password); errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return nil, errPassword
	}
	return listBags(store.Content.Content.Bytes, password)
}

func listBags(der []byte, password string) ([]safeBag, error) {
	var content []byte
	var safes []contentInfo
	if _, err := asn1.Unmarshal(der, &content); err != nil {
		return nil, err
	}
	if _, err := asn1.Unmarshal(content, &safes); err != nil {
		return nil, err
	}
	var bags []safeBag
	for _, safe := range safes {
		der, err := openSafe(safe, password)
		if err != nil {
			return nil, err
		}
		var more []safeBag
		if _, err := asn1.Unmarshal(der, &more); err != nil {
			return nil, err
		}
		bags = append(bags, more...)
	}
	if slices.ContainsFunc(bags, safeBag.hasOldCipher) {
		return nil, errOldCipher
	}
	return bags, nil
}

func (b safeBag) hasOldCipher() bool {
	var key encryptedInfo
	_, err := asn1.Unmarshal(b.Value.Bytes, &key)
	return b.Type.String() == oidEncryptedBag && err == nil && !key.Algorithm.Algorithm.Equal(pbes2)
}

func openSafe(safe contentInfo, password string) (der []byte, err error) {
	if safe.Type.String() == oidPlainContent {
		_, err = asn1.Unmarshal(safe.Content.Bytes, &der)
		return der, err
	}
	var encrypted encryptedContent
	if _, err := asn1.Unmarshal(safe.Content.Bytes, &encrypted); err != nil {
		return nil, err
	}
	if !encrypted.Info.Algorithm.Algorithm.Equal(pbes2) {
		return nil, errOldCipher
	}
	if der, err = asn1.Marshal(encryptedInfo{encrypted.Info.Algorithm, encrypted.Info.Data}); err != nil {
		return nil, err
	}
	return decrypt(der, password)
}

// trustedPKCS12 returns what keytool has marked as trusted and the certificate of each key, as Java does.
func trustedPKCS12(text []byte, password string) ([]*x509.Certificate, error) {
	bags, err := readBags(text, password)
	if errors.Is(err, errOldCipher) {
		return trustedOldPKCS12(text, password)
	}
	if err != nil {
		return nil, err
	}
	var out []*x509.Certificate
	for _, bag := range bags {
		if bag.Type.String() != oidCertBag || !bag.has(oidJavaTrusted) && !bag.has(oidLocalKeyID) {
			continue
		}
		cert, err := bag.certificate()
		if err != nil {
			return nil, err
		}
		out = append(out, cert)
	}
	if out == nil && bags != nil {
		return nil, errors.New("no certificate in it is marked as trusted: add them with 'keytool -importcert'")
	}
	return out, nil
}

func identitiesPKCS12(text []byte, password, keyPassword string) ([]tls.Certificate, error) {
	bags, err := readBags(text, password)
	if errors.Is(err, errOldCipher) {
		key, own, others, err := pkcs12.DecodeChain(text, password)
		if err != nil {
			return nil, oldCipherError(err)
		}
		return identities([]any{key}, append([]*x509.Certificate{own}, others...))
	}
	if err != nil {
		return nil, err
	}
	var keys []any
	var certs []*x509.Certificate
	for _, bag := range bags {
		var key any
		var cert *x509.Certificate
		switch bag.Type.String() {
		case oidKeyBag:
			key, err = x509.ParsePKCS8PrivateKey(bag.Value.Bytes)
			keys = append(keys, key)
		case oidEncryptedBag:
			// keytool ignores -keypass for PKCS12 and uses the store's password.
			if key, err = decryptKey(bag.Value.Bytes, keyPassword); errors.Is(err, errKeyPassword) && keyPassword != password {
				key, err = decryptKey(bag.Value.Bytes, password)
			}
			keys = append(keys, key)
		case oidCertBag:
			cert, err = bag.certificate()
			certs = append(certs, cert)
		}
		if err != nil {
			return nil, err
		}
	}
	return identities(keys, certs)
}

func trustedOldPKCS12(text []byte, password string) ([]*x509.Certificate, error) {
	certs, err := pkcs12.DecodeTrustStore(text, password)
	if err == nil {
		return certs, nil
	}
	// The library does not say which other certificates are marked as trusted, so none of them is.
	if _, own, _, also := pkcs12.DecodeChain(text, password); also == nil {
		return []*x509.Certificate{own}, nil
	}
	return nil, oldCipherError(err)
}

func oldCipherError(err error) error {
	return fmt.Errorf("%w (the store uses an old cipher: 'keytool -importkeystore' of Java 17 converts it)", err)
}
