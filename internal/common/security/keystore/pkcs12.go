package keystore

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
)

// The PKCS12 library reads a store with one key, or one with only trusted certificates, and fails at the first entry that Go
// cannot parse. keytool also writes several keys, and keys beside trusted certificates. It has no call that only verifies
// the MAC, lacks some of Java's digests, and does not limit iterations. So the format is read here (RFC 7292).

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
		Data      asn1.RawValue `asn1:"tag:0"`
	}
}

const (
	oidPlainContent = "1.2.840.113549.1.7.1"
	oidKeyBag       = "1.2.840.113549.1.12.10.1.1"
	oidEncryptedBag = "1.2.840.113549.1.12.10.1.2"
	oidCertBag      = "1.2.840.113549.1.12.10.1.3"
	oidFriendlyName = "1.2.840.113549.1.9.20"
	oidLocalKeyID   = "1.2.840.113549.1.9.21"
	oidJavaTrusted  = "2.16.840.1.113894.746875.1.1"
)

func (b safeBag) attribute(id string) (values []byte, found bool) {
	i := slices.IndexFunc(b.Attributes, func(a bagAttribute) bool { return a.Type.String() == id })
	if i < 0 {
		return nil, false
	}
	return b.Attributes[i].Values.Bytes, true
}

// name returns the alias of an entry, or else its position.
func (b safeBag) name(index int) string {
	var alias string
	values, _ := b.attribute(oidFriendlyName)
	if _, err := asn1.Unmarshal(values, &alias); err != nil {
		return fmt.Sprintf("entry %d", index+1)
	}
	return fmt.Sprintf("entry %q", alias)
}

// certificate counts what keytool has marked, and the certificate of each key, as trusted. So does Java.
func (b safeBag) certificate(name string) (certEntry, error) {
	var bag struct {
		Type asn1.ObjectIdentifier
		Data []byte `asn1:"tag:0,explicit"`
	}
	if _, err := asn1.Unmarshal(b.Value.Bytes, &bag); err != nil {
		return certEntry{}, fmt.Errorf("%s: %w", name, err)
	}
	_, marked := b.attribute(oidJavaTrusted)
	_, hasKey := b.attribute(oidLocalKeyID)
	return parseCertificate(name, bag.Data, marked || hasKey)
}

func readPKCS12(text []byte, password string) (store, error) {
	var file pfx
	var content []byte
	err := unmarshalBER(text, &file)
	if err == nil {
		_, err = asn1.Unmarshal(file.Content.Content.Bytes, &content)
	}
	if err != nil {
		return store{}, errors.New("it is not a complete JKS, PKCS12 or PEM file")
	}
	if err := verifyMAC(file.MAC.FullBytes, content, password); err != nil {
		return store{}, err
	}
	bags, err := listBags(content, password)
	if errors.Is(err, errKeyPassword) {
		err = errPassword
	}
	if err != nil {
		return store{}, err
	}
	var s store
	for i, bag := range bags {
		switch bag.Type.String() {
		case oidKeyBag:
			s.keys = append(s.keys, keyEntry{name: bag.name(i), open: func(string) (any, error) { return x509.ParsePKCS8PrivateKey(bag.Value.Bytes) }})
		case oidEncryptedBag:
			s.keys = append(s.keys, keyEntry{name: bag.name(i), open: func(keyPassword string) (any, error) {
				key, err := decryptKey(bag.Value.Bytes, keyPassword)
				if errors.Is(err, errKeyPassword) && keyPassword != password { // keytool ignores -keypass for PKCS12
					return decryptKey(bag.Value.Bytes, password)
				}
				return key, err
			}})
		case oidCertBag:
			c, err := bag.certificate(bag.name(i))
			if err != nil {
				return store{}, err
			}
			s.certs = append(s.certs, c)
		}
	}
	return s, nil
}

func listBags(content []byte, password string) ([]safeBag, error) {
	var safes []contentInfo
	if err := unmarshalBER(content, &safes); err != nil {
		return nil, err
	}
	var bags []safeBag
	for _, safe := range safes {
		plain, err := openSafe(safe, password)
		if err != nil {
			return nil, err
		}
		var more []safeBag
		if err := unmarshalBER(plain, &more); err != nil {
			return nil, err
		}
		bags = append(bags, more...)
	}
	return bags, nil
}

func openSafe(safe contentInfo, password string) (plain []byte, err error) {
	if safe.Type.String() == oidPlainContent {
		_, err = asn1.Unmarshal(safe.Content.Bytes, &plain)
		return plain, err
	}
	var encrypted encryptedContent
	if _, err := asn1.Unmarshal(safe.Content.Bytes, &encrypted); err != nil {
		return nil, err
	}
	info := encryptedInfo{Algorithm: encrypted.Info.Algorithm, Data: encrypted.Info.Data.Bytes}
	if encrypted.Info.Data.IsCompound { // divided, which its implicit tag hides from toDER
		var parts [][]byte
		if _, err := asn1.UnmarshalWithParams(encrypted.Info.Data.FullBytes, &parts, "tag:0"); err != nil {
			return nil, err
		}
		info.Data = slices.Concat(parts...)
	}
	return info.decrypt(password)
}
