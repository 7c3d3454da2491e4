package clientsettings

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"

	"github.com/xdg-go/stringprep"

	"weir/internal/ops/cli"
)

// checkLogin refuses a name or a password that the library would change, although Weir's own login has worked.
func (s settings) checkLogin(library Library) error {
	switch library {
	case Librdkafka, ConfluentKafka:
		if strings.TrimLeft(s.Password, cSpace) != s.Password || strings.Contains(s.Password, "\x00") {
			return cli.Failf("librdkafka cannot use a password that begins with a space, or has a zero byte")
		}
	case SpringBoot:
		if strings.Contains(s.User+":"+s.Password, "${") {
			return cli.Failf("Spring Boot would take ${ in a name or a password for a placeholder")
		}
	case KafkaPython:
		if strings.ContainsAny(s.User, ",=") {
			return cli.Failf("kafka-python cannot log in with a name that has a comma or an equals sign")
		}
	case KafkaGo:
		if !survivesSASLprep(s.User) || !survivesSASLprep(s.Password) {
			return cli.Failf("kafka-go would change or refuse a character of this name or password (SASLprep)")
		}
	}
	return nil
}

func survivesSASLprep(text string) bool {
	prepared, err := stringprep.SASLprep.Prepare(text)
	return err == nil && prepared == text
}

// listWarnings says what the settings lack. Go accepts authorities that the libraries on OpenSSL refuse.
func (s settings) listWarnings(library Library) (warnings []string) {
	if s.usesSASL() && s.User == "" {
		warnings = append(warnings, "this listener needs a login, so add yours to the settings, or name a SCRAM user")
	}
	authorities := parseCertificates(s.Authority)
	needsRoot := library == Librdkafka || library == ConfluentKafka || library == KafkaJS
	if needsRoot && len(authorities) > 0 && !slices.ContainsFunc(authorities, isRoot) {
		warnings = append(warnings, "this library trusts no intermediate certificate authority without its root, "+
			"so add the root to your profile's truststore, and write the settings again")
	}
	isPython := library == ConfluentKafka || library == KafkaPython
	if isPython && s.Registry != nil && slices.ContainsFunc(authorities, lacksKeyUsage) {
		warnings = append(warnings, "from Python 3.13 on, the schema registry's client refuses "+
			"this certificate authority, because it has no key usage")
	}
	return warnings
}

func isRoot(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, c.RawIssuer) }

func lacksKeyUsage(c *x509.Certificate) bool { return c.IsCA && c.KeyUsage == 0 }

// parseCertificates skips what is no certificate, as a client does.
func parseCertificates(text string) (certificates []*x509.Certificate) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			certificates = append(certificates, c)
		}
	}
	return certificates
}
