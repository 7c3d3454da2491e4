package keystore

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
)

// store is what a file holds, whatever its format.
type store struct {
	certs []certEntry
	keys  []keyEntry
	// ordered says that the certificates of a single key are its chain as written, cross-signed ones included.
	ordered bool
	// skipped describes the parts other than entries that cannot be used.
	skipped []string
}

type certEntry struct {
	*x509.Certificate // only Raw and the names if Go cannot parse it

	name     string
	trusted  bool
	unusable error
}

type keyEntry struct {
	name  string
	alias string // only in JKS
	open  func(password string) (any, error)
	chain []certEntry // nil if the format does not link certificates to keys
}

// parseCertificate returns an error only for damage. A well-formed certificate that Go refuses is marked as unusable, so that
// one exotic authority does not block a bundle.
func parseCertificate(name string, der []byte, trusted bool) (certEntry, error) {
	cert, err := x509.ParseCertificate(der)
	if err == nil {
		return certEntry{Certificate: cert, name: name, trusted: trusted}, nil
	}
	var outline struct {
		Signed struct {
			Version                                      int `asn1:"optional,explicit,tag:0"`
			Serial, Algorithm, Issuer, Validity, Subject asn1.RawValue
		}
		Algorithm pkix.AlgorithmIdentifier
		Signature asn1.BitString
	}
	if rest, outlineErr := asn1.Unmarshal(der, &outline); outlineErr != nil || len(rest) > 0 {
		return certEntry{}, fmt.Errorf("%s: %w", name, err)
	}
	cert = &x509.Certificate{Raw: der, RawIssuer: outline.Signed.Issuer.FullBytes, RawSubject: outline.Signed.Subject.FullBytes}
	return certEntry{Certificate: cert, name: name, trusted: trusted, unusable: err}, nil
}

// problem describes an unusable entry.
func (c certEntry) problem() string {
	var subject pkix.RDNSequence
	if _, err := asn1.Unmarshal(c.RawSubject, &subject); err != nil {
		return fmt.Sprintf("%s: %v", c.name, c.unusable)
	}
	return fmt.Sprintf("%s (%s): %v", c.name, subject, c.unusable)
}

func (s store) trusted() (certs []*x509.Certificate, skipped []string, err error) {
	for _, c := range s.certs {
		switch {
		case !c.trusted:
		case c.unusable != nil:
			skipped = append(skipped, c.problem())
		default:
			certs = append(certs, c.Certificate)
		}
	}
	switch {
	case certs != nil:
		return certs, append(skipped, s.skipped...), nil
	case skipped != nil:
		return nil, nil, errors.New("no certificate in it can be used: " + skipped[0])
	case s.certs != nil:
		return nil, nil, errors.New("no certificate in it is marked as trusted: add them with 'keytool -importcert'")
	}
	return nil, nil, errNoCertificate
}

// identities skips keys of a kind that Go lacks. A wrong password or a key without its certificate fails the whole store.
func (s store) identities(password string) (keys []tls.Certificate, skipped []string, err error) {
	for _, entry := range s.keys {
		key, err := entry.open(password)
		if errors.Is(err, errKeyPassword) {
			return nil, nil, err
		}
		signer, ok := key.(crypto.Signer)
		if err == nil && !ok {
			err = fmt.Errorf("a key of type %T cannot be used for TLS", key)
		}
		if err != nil {
			skipped = append(skipped, fmt.Sprintf("%s: %v", entry.name, err))
			continue
		}
		chain, err := s.chainOf(entry, signer)
		if err != nil {
			return nil, nil, err
		}
		one := tls.Certificate{PrivateKey: signer, Leaf: chain[0].Certificate}
		for _, c := range chain {
			one.Certificate = append(one.Certificate, c.Raw) // a peer may be able to use an issuer that Go cannot
		}
		keys = append(keys, one)
	}
	switch {
	case keys != nil:
		return keys, append(skipped, s.skipped...), nil
	case skipped != nil:
		return nil, nil, errors.New("no private key in it can be used: " + skipped[0])
	}
	return nil, nil, errNoKey
}

// chainOf returns the certificate of a key, followed by its issuers.
func (s store) chainOf(entry keyEntry, key crypto.Signer) ([]certEntry, error) {
	certifies := func(c certEntry) bool {
		public, ok := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
		return ok && public.Equal(key.Public())
	}
	chain := entry.chain
	if s.ordered && len(s.keys) == 1 {
		chain = s.certs
	}
	if chain == nil {
		for i := slices.IndexFunc(s.certs, certifies); i >= 0; {
			last := s.certs[i]
			chain = append(chain, last)
			i = slices.IndexFunc(s.certs, func(c certEntry) bool {
				return issued(c, last) && !slices.ContainsFunc(chain, func(have certEntry) bool { return have.Equal(c.Certificate) })
			})
		}
	}
	if len(chain) > 0 && certifies(chain[0]) {
		return chain, nil
	}
	if s.certs == nil {
		return nil, errNoCertificate
	}
	if i := slices.IndexFunc(s.certs, func(c certEntry) bool { return c.unusable != nil }); i >= 0 {
		return nil, fmt.Errorf("%w, or that is %s", errMismatch, s.certs[i].problem())
	}
	return nil, errMismatch
}

func issued(issuer, cert certEntry) bool {
	sameKey := issuer.SubjectKeyId == nil || cert.AuthorityKeyId == nil || bytes.Equal(issuer.SubjectKeyId, cert.AuthorityKeyId)
	return sameKey && bytes.Equal(issuer.RawSubject, cert.RawIssuer)
}
