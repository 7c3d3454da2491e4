package keystore

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"

	"software.sslmate.com/src/go-pkcs12"
)

// Kafka users encrypt PEM keys with 'openssl pkcs8 -v1 PBE-SHA1-3DES', which every Java version reads. The PKCS12 library
// implements that scheme but exports it only for whole stores, so the key is handed to it inside a store made in memory.

func usesTripleDES(encrypted []byte) bool {
	var info encryptedInfo
	_, err := asn1.Unmarshal(encrypted, &info)
	return err == nil && info.Algorithm.Algorithm.String() == "1.2.840.113549.1.12.1.3"
}

// decryptTripleDES needs a certificate only because the library refuses a store without one.
func decryptTripleDES(encrypted []byte, password string, cert *x509.Certificate) (any, error) {
	store, err := wrapInStore(encrypted, password, cert)
	if err != nil {
		return nil, err
	}
	key, _, err := pkcs12.Decode(store, password)
	if err != nil {
		return nil, fmt.Errorf("%w, or the key is damaged", errKeyPassword)
	}
	return key, nil
}

// wrapInStore returns a PKCS12 store with the MAC of RFC 9579. The MAC protects nothing here; the library requires one.
func wrapInStore(encrypted []byte, password string, cert *x509.Certificate) ([]byte, error) {
	var failure error
	der := func(value any) []byte {
		out, err := asn1.Marshal(value)
		failure = errors.Join(failure, err)
		return out
	}
	pkcs := func(ids ...int) asn1.ObjectIdentifier {
		return append(asn1.ObjectIdentifier{1, 2, 840, 113549}, ids...)
	}
	typed := func(kind asn1.ObjectIdentifier, content []byte) []any {
		return []any{kind, asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: content}}
	}
	plain := func(content []byte) []any { return typed(pkcs(1, 7, 1), der(content)) }

	certBag := typed(pkcs(1, 12, 10, 1, 3), der(typed(pkcs(1, 9, 22, 1), der(cert.Raw))))
	keyBag := typed(pkcs(1, 12, 10, 1, 2), encrypted)
	safes := der([]any{plain(der([]any{certBag, keyBag}))})

	salt := make([]byte, 16)
	macKey, err := pbkdf2.Key(sha256.New, password, salt, 1, sha256.Size)
	if err != nil {
		return nil, err
	}
	mac := hmac.New(sha256.New, macKey)
	mac.Write(safes)
	hmacSHA256 := pkix.AlgorithmIdentifier{Algorithm: pkcs(2, 9)}
	derivation := []any{pkcs(1, 5, 12), []any{salt, 1, sha256.Size, hmacSHA256}}
	pbmac1 := []any{pkcs(1, 5, 14), []any{derivation, hmacSHA256}}
	store := der([]any{3, plain(safes), []any{[]any{pbmac1, mac.Sum(nil)}, salt}})
	return store, failure
}
