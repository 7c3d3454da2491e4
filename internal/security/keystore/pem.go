package keystore

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"weir/internal/base/textfile"
)

// decodePEM accepts any white space between the markers, because a properties file joins continued lines. Unlike
// encoding/pem it refuses a damaged or unfinished block instead of skipping it.
func decodePEM(data []byte) ([]pem.Block, error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	var blocks []pem.Block
	for i, part := range strings.Split(text, "-----BEGIN ")[1:] {
		kind, rest, _ := strings.Cut(part, "-----")
		body, _, complete := strings.Cut(rest, "-----END "+kind+"-----")
		if !complete {
			return nil, fmt.Errorf("PEM block %d has no END line", i+1)
		}
		if strings.Contains(body, "DEK-Info:") {
			return nil, errors.New("its key is encrypted in OpenSSL's traditional format: convert it with 'openssl pkcs8 -topk8'")
		}
		if strings.Contains(body, ":") { // header lines
			_, body, _ = strings.Cut(body[strings.LastIndex(body, ":"):], "\n")
		}
		der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(body), ""))
		if err != nil {
			return nil, fmt.Errorf("PEM block %d: %w", i+1, err)
		}
		blocks = append(blocks, pem.Block{Type: kind, Bytes: der})
	}
	return blocks, nil
}

// Certificates are those in a PEM text.
func Certificates(text []byte) ([]*x509.Certificate, error) {
	blocks, err := decodePEM(text)
	if err != nil {
		return nil, err
	}
	var out []*x509.Certificate
	for _, block := range blocks {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		out = append(out, c)
	}
	return out, nil
}

// Pairs returns the private keys of one PEM text, at least one, with their certificates from another; both may be the same.
func Pairs(chain, key []byte, password string) ([]tls.Certificate, error) {
	certs, err := Certificates(chain)
	if err != nil {
		return nil, err
	}
	if certs == nil {
		return nil, errors.New("there is no certificate in it")
	}
	blocks, err := decodePEM(key)
	if err != nil {
		return nil, err
	}
	var keys []any
	for _, block := range blocks {
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		var private any
		if usesTripleDES(block.Bytes) {
			private, err = decryptTripleDES(block.Bytes, password, certs[0])
		} else {
			private, err = parseKey(block, password)
		}
		if err != nil {
			return nil, err
		}
		keys = append(keys, private)
	}
	if keys == nil {
		return nil, errNoKey
	}
	if len(keys) > 1 {
		return identities(keys, certs)
	}
	one, err := identity(keys[0], certs) // the chain as written, cross-signed certificates included
	if err != nil {
		return nil, err
	}
	return []tls.Certificate{one}, nil
}

func parseKey(block pem.Block, password string) (any, error) {
	switch block.Type {
	case "ENCRYPTED PRIVATE KEY":
		return decryptKey(block.Bytes, password)
	case "RSA PRIVATE KEY":
		return x509.ParsePKCS1PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		return x509.ParseECPrivateKey(block.Bytes)
	}
	return x509.ParsePKCS8PrivateKey(block.Bytes)
}

func decryptKey(encrypted []byte, password string) (any, error) {
	der, err := decrypt(encrypted, password)
	if err != nil {
		return nil, err
	}
	if rest, err := asn1.Unmarshal(der, new(asn1.RawValue)); err != nil || len(rest) > 0 { // the padding can be right by chance
		return nil, errKeyPassword
	}
	return x509.ParsePKCS8PrivateKey(der)
}
