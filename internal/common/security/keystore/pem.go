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

	"weir/internal/common/base/textfile"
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

func readPEM(text []byte) (store, error) {
	blocks, err := decodePEM(text)
	if err != nil {
		return store{}, err
	}
	s := store{ordered: true}
	for i, block := range blocks {
		name := fmt.Sprintf("PEM block %d", i+1)
		switch {
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			s.keys = append(s.keys, keyEntry{name: name, open: func(password string) (any, error) { return parseKey(block, password) }})
		case strings.HasSuffix(block.Type, "CERTIFICATE"):
			c, err := parseCertificateBlock(name, block)
			if err != nil {
				return store{}, err
			}
			s.certs = append(s.certs, c)
		}
	}
	return s, nil
}

// parseCertificateBlock also reads OpenSSL's TRUSTED CERTIFICATE, in which lists of trusted and rejected uses follow the certificate.
func parseCertificateBlock(name string, block pem.Block) (certEntry, error) {
	der := block.Bytes
	var uses struct {
		Trusted  []asn1.ObjectIdentifier `asn1:"optional"`
		Rejected []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
	}
	if rest, err := asn1.Unmarshal(der, new(asn1.RawValue)); err == nil && len(rest) > 0 && block.Type == "TRUSTED CERTIFICATE" {
		if _, err := asn1.Unmarshal(rest, &uses); err != nil {
			return certEntry{}, fmt.Errorf("%s has damaged trust settings", name)
		}
		der = der[:len(der)-len(rest)]
	}
	c, err := parseCertificate(name, der, true)
	for _, use := range uses.Rejected {
		switch use.String() {
		case "1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2", "2.5.29.37.0": // serverAuth, clientAuth, any
			c.unusable = errors.New("its trust settings reject it for TLS")
		}
	}
	return c, err
}

// Certificates is File.Trusted for a PEM text.
func Certificates(text []byte) (certs []*x509.Certificate, skipped []string, err error) {
	s, err := readPEM(text)
	if err != nil {
		return nil, nil, err
	}
	return s.trusted()
}

// Pairs is File.Identities for the keys of one PEM text and the certificates of another.
func Pairs(chain, key []byte, password string) (keys []tls.Certificate, skipped []string, err error) {
	certs, err := readPEM(chain)
	if err != nil {
		return nil, nil, err
	}
	s, err := readPEM(key)
	if err != nil {
		return nil, nil, err
	}
	s.certs = certs.certs
	return s.identities(password)
}

// PrivateKey returns the first private key in a PEM text, which needs no certificate.
func PrivateKey(text []byte, password string) (any, error) {
	s, err := readPEM(text)
	if err != nil {
		return nil, err
	}
	if len(s.keys) == 0 {
		return nil, errNoKey
	}
	return s.keys[0].open(password)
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
