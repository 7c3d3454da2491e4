package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/cryptobyte"
	der "golang.org/x/crypto/cryptobyte/asn1"

	"weir/internal/common/security/testcert"
)

func encode(tag der.Tag, parts ...[]byte) []byte {
	var b cryptobyte.Builder
	b.AddASN1(tag, func(b *cryptobyte.Builder) { b.AddBytes(slices.Concat(parts...)) })
	return b.BytesOrPanic()
}

// parseName reads "O=Team/CN=a+OU=b". A value is a UTF8String, or an IA5String after "ia5:".
func parseName(text string) pkix.RDNSequence {
	types := map[string]asn1.ObjectIdentifier{"CN": {2, 5, 4, 3}, "O": {2, 5, 4, 10}, "OU": {2, 5, 4, 11}, "E": oidEmail}
	var name pkix.RDNSequence
	for component := range strings.SplitSeq(text, "/") {
		var set pkix.RelativeDistinguishedNameSET
		for attribute := range strings.SplitSeq(component, "+") {
			key, value, _ := strings.Cut(attribute, "=")
			raw := asn1.RawValue{Tag: asn1.TagUTF8String, Bytes: []byte(value)}
			if rest, ok := strings.CutPrefix(value, "ia5:"); ok {
				raw = asn1.RawValue{Tag: asn1.TagIA5String, Bytes: []byte(rest)}
			}
			set = append(set, pkix.AttributeTypeAndValue{Type: types[key], Value: raw})
		}
		name = append(name, set)
	}
	return name
}

func encodeDirectory(text string) []byte {
	raw, _ := asn1.Marshal(parseName(text))
	return encode(tagDirectory, raw)
}

func permit(base ...[]byte) []byte  { return encode(tagPermitted, encode(der.SEQUENCE, base...)) }
func exclude(base ...[]byte) []byte { return encode(tagExcluded, encode(der.SEQUENCE, base...)) }

func specOf(name string, extensions ...pkix.Extension) testcert.Spec {
	return testcert.Spec{Subject: parseName(name), Hosts: []string{}, Extensions: extensions}
}

func constrain(critical bool, lists ...[]byte) pkix.Extension {
	return pkix.Extension{Id: oidConstraints, Critical: critical, Value: encode(der.SEQUENCE, lists...)}
}

type constraintCase struct {
	cert     *testcert.Cert
	accepted bool
}

// The verdicts are Java's, except where a comment says otherwise.
func issueConstraintCases(root *testcert.CA, critical bool) map[string]constraintCase {
	issuer := func(lists ...[]byte) *testcert.CA {
		return root.IssueCA(specOf("CN=issuer", constrain(critical, lists...)))
	}
	team := issuer(permit(encodeDirectory("O=A Team")), exclude(encodeDirectory("O=A Team/OU=Ops")))
	domain := issuer(permit(encode(tagDNS, []byte("team.test"))))
	network := issuer(permit(encode(tagIP, []byte{10, 0, 0, 0, 255, 0, 0, 0})))
	mail := issuer(permit(encode(tagEmail, []byte("team.test"))))
	alias := func(name []byte) pkix.Extension {
		return pkix.Extension{Id: oidAltName, Value: encode(der.SEQUENCE, name)}
	}
	app, wider := specOf("O=A Team/CN=app"), constrain(critical, permit(encodeDirectory("CN=admin")))
	return map[string]constraintCase{
		"below":               {team.Issue(app), true},
		"the base itself":     {team.Issue(specOf("O=A Team")), true},
		"case and spaces":     {team.Issue(specOf("O= a  TEAM /CN=app")), true},
		"full-width letter":   {team.Issue(specOf("O=\uff21 Team/CN=app")), true},
		"tab":                 {team.Issue(specOf("O=A\tTeam/CN=app")), false},
		"outside":             {team.Issue(specOf("CN=admin")), false},
		"longer value":        {team.Issue(specOf("O=A Team2/CN=app")), false},
		"other order":         {team.Issue(specOf("CN=app/O=A Team")), false},
		"two attributes":      {team.Issue(specOf("O=A Team+CN=admin")), false},
		"excluded":            {team.Issue(specOf("O=A Team/OU=ops/CN=app")), false},
		"only exclusions":     {issuer(exclude(encodeDirectory("CN=admin"))).Issue(app), true},
		"the issuer's name":   {team.Issue(specOf("CN=issuer")), false},
		"alias below":         {team.Issue(specOf("O=A Team", alias(encodeDirectory("O=A Team/CN=b")))), true},
		"alias outside":       {team.Issue(specOf("O=A Team", alias(encodeDirectory("CN=admin")))), false},
		"empty subject":       {team.Issue(testcert.Spec{Subject: pkix.RDNSequence{}}), true},
		"authority below":     {team.IssueCA(specOf("O=A Team/CN=sub")).Issue(app), true},
		"authority outside":   {team.IssueCA(specOf("CN=sub")).Issue(app), false},
		"authority's new key": {team.IssueCA(specOf("CN=issuer")).Issue(app), true},
		"authority widens":    {team.IssueCA(specOf("O=A Team/CN=sub", wider)).Issue(specOf("CN=admin")), false},
		"minimum of zero":     {issuer(permit(encodeDirectory("O=A Team"), []byte{0x80, 1, 0})).Issue(app), true},
		"maximum":             {issuer(permit(encodeDirectory("O=A Team"), []byte{0x81, 1, 5})).Issue(app), false},
		"host below":          {domain.Issue(specOf("CN=a.Team.test")), true},
		"host outside":        {domain.Issue(specOf("CN=ateam.test")), false},
		"one word":            {domain.Issue(specOf("CN=admin")), false},
		"no host":             {domain.Issue(specOf("CN=Jo Doe")), true},
		"host in the alias":   {domain.Issue(specOf("CN=admin", alias(encode(tagDNS, []byte("team.test"))))), true},
		"address inside":      {network.Issue(specOf("CN=10.0.0.1")), true},
		"address outside":     {network.Issue(specOf("CN=192.0.2.1")), false},
		"mailbox at the host": {mail.Issue(specOf("E=ia5:jo@team.test")), true},
		"mailbox elsewhere":   {mail.Issue(specOf("E=ia5:jo@a.team.test")), false},
		// Java tells string types apart, although they give the same principal.
		"permitted as IA5String": {team.Issue(specOf("O=ia5:A Team")), true},
		"excluded as IA5String":  {team.Issue(specOf("O=A Team/OU=ia5:Ops")), false},
		// Java ignores this extension unless it is critical.
		"malformed": {issuer(permit(encode(tagDirectory, []byte{1}))).Issue(app), false},
	}
}

func TestNameConstraintsApplyToTheSubject(t *testing.T) {
	root := testcert.NewCA(t, "root")
	for _, critical := range []bool{false, true} {
		for name, c := range issueConstraintCases(root, critical) {
			for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth} {
				if err := verifyChain(c.cert.Chain, root.Pool(), usage); (err == nil) != c.accepted {
					t.Errorf("%s, critical %t, usage %v: %v", name, critical, usage, err)
				}
			}
		}
	}
}

func TestConstraintsOfATrustedIssuerApplyInEveryHandshake(t *testing.T) {
	for _, critical := range []bool{false, true} {
		team := testcert.NewCA(t, "root").IssueCA(specOf("CN=team", constrain(critical, permit(encodeDirectory("O=Team")))))
		team.Chain = team.Chain[:1]
		stores := team.Settings(testcert.PEM, testcert.Spec{Subject: parseName("O=Team/CN=broker")})
		for name, want := range map[string]string{"O=Team/CN=app": "", "CN=admin": "name constraints"} {
			cert, what := team.Issue(testcert.Spec{Subject: parseName(name)}), fmt.Sprintf("%s, critical %t", name, critical)
			client := newClient(t, "localhost", team.Truststore(testcert.PEM), cert.Keystore(testcert.PEM))
			_, err := handshake(t, newListener(t, false, stores, required).Server(), client)
			expect(t, "client "+what, err, want)

			https, err := Client(stores, logTo(io.Discard))
			expect(t, "settings", err, "")
			https.ServerName = "localhost"
			for _, conf := range []*tls.Config{https, ForHost(https, "localhost")} {
				_, err = handshake(t, &tls.Config{Certificates: []tls.Certificate{cert.TLS()}}, conf)
				expect(t, "server "+what, err, want)
			}
		}
	}
}

func TestCommonNamesUnderADomainConstraint(t *testing.T) {
	root := testcert.NewCA(t, "root")
	lists := constrain(true, permit(encode(tagDNS, []byte("team.test"))), exclude(encode(tagDNS, []byte("db.ops.team.test"))))
	issuer := root.IssueCA(specOf("CN=issuer", lists))
	const refused = "name constraints"
	for name, want := range map[string]string{"*.team.test": "", "*.other.test": refused, "*.ops.team.test": refused, "a_b.test": refused} {
		expect(t, name, verifyChain(issuer.Issue(specOf("CN="+name)).Chain, root.Pool(), x509.ExtKeyUsageServerAuth), want)
	}
	expect(t, "a user of a trusted issuer", verifyChain(issuer.Issue(specOf("CN=alice")).Chain, issuer.Pool(), x509.ExtKeyUsageClientAuth), "")
}

func TestCriticalConstraintOnAnUnknownKindOfNameIsRefused(t *testing.T) {
	const tagRegisteredID = 0x88
	root := testcert.NewCA(t, "root")
	issuer := root.IssueCA(specOf("CN=issuer", constrain(true, permit(encodeDirectory("O=Team")), exclude(encode(tagRegisteredID, []byte{42})))))
	expect(t, "verdict", verifyChain(issuer.Issue(specOf("O=Team")).Chain, root.Pool(), x509.ExtKeyUsageClientAuth), "critical extension")
}

func FuzzNameConstraints(f *testing.F) {
	team := encodeDirectory("O=Team/CN=a+OU=ia5:b")
	f.Add(constrain(true, permit(team), exclude(encodeDirectory("CN=admin"))).Value, team[2:], encode(der.SEQUENCE, team))
	f.Fuzz(func(t *testing.T, constraints, name, aliases []byte) {
		leaf := []*x509.Certificate{{RawSubject: name, Extensions: []pkix.Extension{{Id: oidAltName, Value: aliases}}}}
		issuer := &x509.Certificate{Extensions: []pkix.Extension{{Id: oidConstraints, Value: constraints}}}
		_ = checkDirectoryNames(issuer, leaf)
		issuer.Extensions[0] = constrain(true, exclude(encode(tagDirectory, name)))
		if checkDirectoryNames(issuer, leaf) == nil && string(name) != "\x30\x00" {
			t.Error("a subject passes its own exclusion")
		}
	})
}
