package tlsconfig

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"golang.org/x/crypto/cryptobyte"
	der "golang.org/x/crypto/cryptobyte/asn1"

	"weir/internal/common/security/names"
)

// Go applies name constraints (RFC 5280, section 4.2.1.10) only to hosts, mailboxes and URIs in subjectAltName. The subject is the
// principal and may be the host name, so this file applies them there.

// The tags of a GeneralName and of the two lists of subtrees.
const (
	tagEmail     der.Tag = 0x81
	tagDNS       der.Tag = 0x82
	tagDirectory der.Tag = 0xa4
	tagURI       der.Tag = 0x86
	tagIP        der.Tag = 0x87

	tagPermitted der.Tag = 0xa0
	tagExcluded  der.Tag = 0xa1
)

// maxDirectoryNames bounds the names of one certificate, each of which is compared with every subtree.
const maxDirectoryNames = 64

var (
	oidEmail = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1}

	errMalformedNames = errors.New("a list of names is malformed")
)

// directoryConstraints are the directoryName subtrees of one issuer.
type directoryConstraints struct {
	permitted, excluded []names.Directory
	hasUnknown          bool // it also restricts a kind of name that nothing checks
}

func parseConstraints(issuer *x509.Certificate) (c directoryConstraints, err error) {
	i := findExtension(issuer, oidConstraints)
	if i < 0 {
		return c, nil
	}
	var lists, permitted, excluded cryptobyte.String
	if value := cryptobyte.String(issuer.Extensions[i].Value); !value.ReadASN1(&lists, der.SEQUENCE) ||
		!lists.ReadOptionalASN1(&permitted, nil, tagPermitted) || !lists.ReadOptionalASN1(&excluded, nil, tagExcluded) || !lists.Empty() {
		return c, errMalformedNames
	}
	if c.permitted, err = c.parseSubtrees(permitted); err == nil {
		c.excluded, err = c.parseSubtrees(excluded)
	}
	return c, err
}

func (c *directoryConstraints) parseSubtrees(list cryptobyte.String) (bases []names.Directory, err error) {
	const zeroMinimum = "\x80\x01\x00" // the default, which some authorities write out
	for !list.Empty() {
		var subtree, value cryptobyte.String
		var tag der.Tag
		if !list.ReadASN1(&subtree, der.SEQUENCE) || !subtree.ReadAnyASN1(&value, &tag) {
			return nil, errMalformedNames
		}
		switch tag {
		case tagEmail, tagDNS, tagURI, tagIP:
		case tagDirectory:
			if !subtree.Empty() && string(subtree) != zeroMinimum {
				return nil, errors.New("a subtree has a minimum or maximum depth")
			}
			base, err := names.ParseDirectory(value)
			if err != nil {
				return nil, err
			}
			bases = append(bases, base)
		default:
			c.hasUnknown = true
		}
	}
	return bases, nil
}

// parseDirectoryNames returns the subject, unless it is empty, and the directory names in subjectAltName.
func parseDirectoryNames(cert *x509.Certificate) (all []names.Directory, err error) {
	name, err := names.ParseDirectory(cert.RawSubject)
	if err != nil {
		return nil, err
	}
	if len(name) > 0 {
		all = append(all, name)
	}
	var list cryptobyte.String
	if i := findExtension(cert, oidAltName); i >= 0 {
		if value := cryptobyte.String(cert.Extensions[i].Value); !value.ReadASN1(&list, der.SEQUENCE) {
			return nil, errMalformedNames
		}
	}
	for !list.Empty() {
		var value cryptobyte.String
		var tag der.Tag
		if !list.ReadAnyASN1(&value, &tag) {
			return nil, errMalformedNames
		}
		if tag != tagDirectory {
			continue
		}
		if name, err = names.ParseDirectory(value); err != nil {
			return nil, err
		}
		if all = append(all, name); len(all) > maxDirectoryNames {
			return nil, fmt.Errorf("a certificate has more than %d directory names", maxDirectoryNames)
		}
	}
	return all, nil
}

// markConstraintsHandled returns an issuer that Go accepts despite a critical directoryName constraint. Every chain that is
// built with it must go through selectPermitted.
func markConstraintsHandled(issuer *x509.Certificate) *x509.Certificate {
	if !slices.ContainsFunc(issuer.UnhandledCriticalExtensions, oidConstraints.Equal) {
		return issuer
	}
	if c, err := parseConstraints(issuer); err != nil || c.hasUnknown {
		return issuer
	}
	marked := *issuer
	marked.UnhandledCriticalExtensions = slices.DeleteFunc(slices.Clone(issuer.UnhandledCriticalExtensions), oidConstraints.Equal)
	return &marked
}

// selectPermitted returns the verified chains whose subjects obey their issuers. It fails if it has to drop all of them.
func selectPermitted(chains [][]*x509.Certificate, usage x509.ExtKeyUsage) (kept [][]*x509.Certificate, err error) {
	for _, chain := range chains {
		if err = checkSubjects(chain, usage); err == nil {
			kept = append(kept, chain)
		}
	}
	if len(kept) == 0 {
		return nil, err
	}
	return kept, nil
}

func checkSubjects(chain []*x509.Certificate, usage x509.ExtKeyUsage) error {
	for i := 1; i < len(chain); i++ {
		err := checkDirectoryNames(chain[i], chain[:i])
		// Java ignores the constraints of a trusted certificate, so a root for one domain may have users such as CN=alice.
		if trusted := i == len(chain)-1; err == nil && !trusted && !(permitsCommonName(chain[i], chain[0], usage) && permitsEmail(chain[i], chain[0])) {
			err = fmt.Errorf("the common name or e-mail address of %q is not permitted", subject(chain[0]))
		}
		if err != nil {
			return x509.CertificateInvalidError{
				Cert: chain[0], Reason: x509.CANotAuthorizedForThisName, Detail: fmt.Sprintf("name constraints of %q: %v", subject(chain[i]), err),
			}
		}
	}
	return nil
}

func checkDirectoryNames(issuer *x509.Certificate, below []*x509.Certificate) error {
	c, err := parseConstraints(issuer)
	if err != nil || len(c.permitted)+len(c.excluded) == 0 {
		return err
	}
	for i, cert := range below {
		if i > 0 && bytes.Equal(cert.RawSubject, cert.RawIssuer) { // an authority's new key keeps its name
			continue
		}
		all, err := parseDirectoryNames(cert)
		if err != nil {
			return err
		}
		for _, name := range all {
			if !isPermitted(name, c.permitted, c.excluded, names.Directory.Contains) {
				return fmt.Errorf("the subject or another directory name of %q is not permitted", subject(cert))
			}
		}
	}
	return nil
}

func isPermitted[Name, Subtree any](name Name, permitted, excluded []Subtree, contains func(Subtree, Name) bool) bool {
	covers := func(s Subtree) bool { return contains(s, name) }
	return (len(permitted) == 0 || slices.ContainsFunc(permitted, covers)) && !slices.ContainsFunc(excluded, covers)
}

// permitsCommonName treats the common name as an address or a host if it looks like one, and subjectAltName has none.
func permitsCommonName(issuer, leaf *x509.Certificate, usage x509.ExtKeyUsage) bool {
	name := strings.ToLower(leaf.Subject.CommonName)
	if ip := net.ParseIP(name); ip != nil {
		return len(leaf.IPAddresses) > 0 || isPermitted(ip, issuer.PermittedIPRanges, issuer.ExcludedIPRanges, (*net.IPNet).Contains)
	}
	alphabet := "abcdefghijklmnopqrstuvwxyz0123456789-."
	if usage == x509.ExtKeyUsageServerAuth {
		alphabet += "*_" // verifyHost matches these too
	}
	if len(leaf.DNSNames) > 0 || name == "" || strings.Trim(name, alphabet) != "" {
		return true
	}
	name = strings.TrimSuffix(name, ".")
	matchesAsWildcard := func(host string) bool {
		_, parent, _ := strings.Cut(host, ".")
		return strings.EqualFold(name, "*."+parent)
	}
	return isPermitted(name, issuer.PermittedDNSDomains, issuer.ExcludedDNSDomains, containsHost) &&
		!slices.ContainsFunc(issuer.ExcludedDNSDomains, matchesAsWildcard)
}

// containsHost takes a domain with a leading dot for its subdomains alone.
func containsHost(domain, host string) bool {
	domain, host = strings.ToLower(domain), strings.ToLower(host)
	return domain == "" || host == domain || strings.HasSuffix(host, "."+strings.TrimPrefix(domain, "."))
}

// permitsEmail checks the addresses in the subject, which count if there is no subjectAltName.
func permitsEmail(issuer, leaf *x509.Certificate) bool {
	if findExtension(leaf, oidAltName) >= 0 {
		return true
	}
	for _, a := range leaf.Subject.Names {
		address, _ := a.Value.(string)
		if a.Type.Equal(oidEmail) && !isPermitted(address, issuer.PermittedEmailAddresses, issuer.ExcludedEmailAddresses, containsMailbox) {
			return false
		}
	}
	return true
}

// containsMailbox takes a mailbox, a host, or a domain with a leading dot.
func containsMailbox(subtree, address string) bool {
	host := address[strings.LastIndexByte(address, '@')+1:]
	if subtree == "" || subtree[0] == '.' {
		return containsHost(subtree, host)
	}
	return strings.EqualFold(subtree, address) || strings.EqualFold(subtree, host)
}
