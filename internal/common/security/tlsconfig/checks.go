package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/common/security/names"
)

// checkUsable refuses stores that cannot work for the listener.
func (o Options) checkUsable(p policy, st stores) error {
	switch {
	case !o.Serves:
		return nil
	case st.keys == nil:
		return errors.New("there is no certificate to serve: set " + keysOfKeystores)
	case p.clientAuth != tls.NoClientCert && st.pool == nil:
		// Otherwise anybody with a certificate from a public authority could log in.
		return errors.New(keyClientAuth + " needs the authorities of clients: set " + keyTruststore + " or " + keyInlineTrust)
	case o.InterBroker:
		return checkTrusted(p, st, st)
	}
	return nil
}

// checkTrusted checks that a broker with the stores of verifier accepts one with those of holder. Validity periods are
// checked elsewhere: an expired certificate must not stop the start, or block its own replacement.
func checkTrusted(p policy, holder, verifier stores) error {
	usages := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	if p.clientAuth == tls.RequireAnyClientCert {
		usages = append(usages, x509.ExtKeyUsageClientAuth)
	}
	for _, usage := range usages {
		var err error
		for _, key := range holder.keys {
			if err = verifyKey(key, verifier.pool, usage); err == nil {
				break
			}
		}
		if err != nil {
			return fmt.Errorf("brokers could not connect to each other, because the truststore does not accept the keystore: %w", err)
		}
	}
	return nil
}

func verifyKey(key tls.Certificate, roots *x509.CertPool, usage x509.ExtKeyUsage) error {
	issuers, err := x509.ParseCertificates(slices.Concat(key.Certificate[1:]...))
	if err != nil {
		return err
	}
	err = verifyChain(append([]*x509.Certificate{key.Leaf}, issuers...), roots, usage)
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return nil
	}
	return err
}

func checkValidity(cert *x509.Certificate, now time.Time) error {
	switch {
	case now.After(cert.NotAfter):
		return fmt.Errorf("the certificate %q expired at %s", subject(cert), cert.NotAfter.Format(time.RFC3339))
	case now.Before(cert.NotBefore):
		return fmt.Errorf("the certificate %q is not valid before %s", subject(cert), cert.NotBefore.Format(time.RFC3339))
	}
	return nil
}

// checkReplacement keeps a running node's identity: ACLs name its subject, and clients check its host names.
func checkReplacement(s settings, old, next []tls.Certificate, now time.Time) error {
	valid := false
	var invalid error
	for _, key := range next {
		if err := checkValidity(key.Leaf, now); err == nil {
			valid = true
		} else if !slices.ContainsFunc(old, func(o tls.Certificate) bool { return o.Leaf.Equal(key.Leaf) }) {
			invalid = err
		}
	}
	if !valid && invalid != nil {
		return invalid
	}
	for _, was := range old {
		candidates := slices.Clone(next)
		if !strings.EqualFold(s["ssl.allow.dn.changes"], "true") {
			candidates = slices.DeleteFunc(candidates, func(c tls.Certificate) bool { return subject(c.Leaf) != subject(was.Leaf) })
			if len(candidates) == 0 {
				return fmt.Errorf("Keystore DistinguishedName does not match: no new certificate has the subject %q (see ssl.allow.dn.changes)",
					subject(was.Leaf))
			}
		}
		covers := func(c tls.Certificate) bool { return containsAll(altNames(c.Leaf), altNames(was.Leaf)) }
		if !strings.EqualFold(s["ssl.allow.san.changes"], "true") && !slices.ContainsFunc(candidates, covers) {
			return fmt.Errorf("Keystore SubjectAltNames do not match: no new certificate has all of %q (see ssl.allow.san.changes)",
				altNames(was.Leaf))
		}
	}
	return nil
}

func containsAll(have, want []string) bool {
	return !slices.ContainsFunc(want, func(name string) bool { return !slices.Contains(have, name) })
}

func altNames(cert *x509.Certificate) []string {
	all := slices.Concat(cert.DNSNames, cert.EmailAddresses)
	for _, ip := range cert.IPAddresses {
		all = append(all, ip.String())
	}
	for _, uri := range cert.URIs {
		all = append(all, uri.String())
	}
	return all
}

func subject(cert *x509.Certificate) string {
	if name, err := names.Subject(cert.RawSubject); err == nil {
		return name
	}
	return cert.Subject.String()
}
