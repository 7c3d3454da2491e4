package keystore

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"strings"
)

// Certificates are those in a PEM text.
func Certificates(text []byte) ([]*x509.Certificate, error) {
	var out []*x509.Certificate
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			return out, nil
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		out = append(out, c)
	}
}

// Pair is the certificate chain of one PEM text with the private key of another; both may be the same.
func Pair(chain, key []byte, password string) (tls.Certificate, error) {
	certs, err := Certificates(chain)
	if err != nil {
		return tls.Certificate{}, err
	}
	if certs == nil {
		return tls.Certificate{}, errors.New("there is no certificate in it")
	}
	for {
		var block *pem.Block
		if block, key = pem.Decode(key); block == nil {
			return tls.Certificate{}, errors.New("there is no private key in it")
		}
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		private, err := parseKey(block, password)
		if err != nil {
			return tls.Certificate{}, err
		}
		return identity(private, certs)
	}
}

func parseKey(block *pem.Block, password string) (any, error) {
	switch block.Type {
	case "ENCRYPTED PRIVATE KEY":
		der, err := decrypt(block.Bytes, password)
		if err != nil {
			return nil, err
		}
		return x509.ParsePKCS8PrivateKey(der)
	case "RSA PRIVATE KEY":
		return x509.ParsePKCS1PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		return x509.ParseECPrivateKey(block.Bytes)
	}
	return x509.ParsePKCS8PrivateKey(block.Bytes)
}
