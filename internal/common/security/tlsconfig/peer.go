package tlsconfig

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"slices"
)

var (
	oidKeyUsage     = asn1.ObjectIdentifier{2, 5, 29, 15}
	oidAltName      = asn1.ObjectIdentifier{2, 5, 29, 17}
	oidConstraints  = asn1.ObjectIdentifier{2, 5, 29, 30}
	oidNetscapeType = asn1.ObjectIdentifier{2, 16, 840, 1, 113730, 1, 1}
)

// verifyChain judges the chain of a client or a server as Java does, whatever host it is for. Nil roots are the system's.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool, usage x509.ExtKeyUsage) error {
	// Go leaves a critical subjectAltName unhandled if it has only names such as a Windows user's, on which nothing depends here.
	leaf := *chain[0]
	leaf.UnhandledCriticalExtensions = slices.DeleteFunc(slices.Clone(leaf.UnhandledCriticalExtensions), oidAltName.Equal)
	// Go applies the extended key usage of issuers too. Public authorities rely on that; private ones made for Java do not expect it.
	o := x509.VerifyOptions{Roots: roots, Intermediates: newPool(chain[1:]), KeyUsages: []x509.ExtKeyUsage{usage}}
	if roots != nil {
		o.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageAny}
	}
	verified, err := leaf.Verify(o)
	if err != nil {
		return err
	}
	if verified, err = selectPermitted(verified, usage); err != nil {
		return err
	}
	if len(chain[0].UnhandledCriticalExtensions) > 0 && !slices.ContainsFunc(verified, isUnconstrained) {
		return errors.New("an issuer has name constraints, and the critical subjectAltName has no name that can be checked against them")
	}
	restricted := len(leaf.ExtKeyUsage)+len(leaf.UnknownExtKeyUsage) > 0
	if restricted && !slices.Contains(leaf.ExtKeyUsage, usage) && !slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageAny) {
		return x509.CertificateInvalidError{Cert: chain[0], Reason: x509.IncompatibleUsage}
	}
	if trustedItself := len(verified[0]) == 1; usage == x509.ExtKeyUsageClientAuth && !trustedItself {
		return checkClientUsage(&leaf)
	}
	return nil
}

// isUnconstrained reports whether no issuer in a chain restricts names.
func isUnconstrained(chain []*x509.Certificate) bool {
	return !slices.ContainsFunc(chain[1:], func(issuer *x509.Certificate) bool { return findExtension(issuer, oidConstraints) >= 0 })
}

func findExtension(cert *x509.Certificate, id asn1.ObjectIdentifier) int {
	return slices.IndexFunc(cert.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(id) })
}

// checkClientUsage covers the extensions that Go ignores in a leaf (RFC 5280, section 4.2.1.3).
func checkClientUsage(cert *x509.Certificate) error {
	if findExtension(cert, oidKeyUsage) >= 0 && cert.KeyUsage&x509.KeyUsageDigitalSignature == 0 {
		return errors.New("the key usage of a client certificate must include digitalSignature")
	}
	if i := findExtension(cert, oidNetscapeType); i >= 0 {
		const sslClient = 0
		var types asn1.BitString
		if _, err := asn1.Unmarshal(cert.Extensions[i].Value, &types); err != nil || types.At(sslClient) == 0 {
			return errors.New("the Netscape type of a client certificate must include client")
		}
	}
	return nil
}
