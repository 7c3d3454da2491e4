package tlsconfig

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/common/security/testcert"
)

// withNegativeSerial signs a certificate again with such a number, which Go does not write.
func withNegativeSerial(t *testing.T, cert *testcert.Cert, ca *testcert.CA) tls.Certificate {
	t.Helper()
	signed := slices.Clone(cert.Leaf.RawTBSCertificate)
	const serial = 4 + 5 + 2 // after the header, the version, and the number's own header
	signed[serial] = 0x81
	signature, err := crypto.SignMessage(ca.Key, rand.Reader, signed, crypto.SHA256)
	expect(t, "signing", err, "")
	ecdsaSHA256 := pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2, 840, 10045, 4, 3, 2}}
	der, err := asn1.Marshal([]any{asn1.RawValue{FullBytes: signed}, ecdsaSHA256, asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}})
	expect(t, "encoding", err, "")
	if parsed, err := x509.ParseCertificate(der); err != nil || parsed.SerialNumber.Sign() >= 0 {
		t.Fatalf("no certificate with a negative serial number: %v", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: cert.Key}
}

// The verdicts are those of Apache Kafka 4.3.1.
func TestClientCertificateVerdicts(t *testing.T) {
	ca, other := testcert.NewCA(t, "ca"), testcert.NewCA(t, "ca")
	with := func(id asn1.ObjectIdentifier, value string) tls.Certificate {
		return ca.Issue(testcert.Spec{Extensions: []pkix.Extension{{Id: id, Critical: true, Value: []byte(value)}}}).TLS()
	}
	const userPrincipalName = "\x30\x13\xa0\x11\x06\x0a\x2b\x06\x01\x04\x01\x82\x37\x14\x02\x03\xa0\x03\x0c\x01a"
	netscape := func(value string) tls.Certificate {
		return ca.Issue(testcert.Spec{Extensions: []pkix.Extension{{Id: oidNetscapeType, Value: []byte(value)}}}).TLS()
	}
	const onlyUserB = "\x30\x17\xa0\x15\x30\x13\xa0\x11\x06\x0a\x2b\x06\x01\x04\x01\x82\x37\x14\x02\x03\xa0\x03\x0c\x01b"
	constrained := ca.IssueCA(testcert.Spec{Name: "issuer", Extensions: []pkix.Extension{{Id: oidConstraints, Value: []byte(onlyUserB)}}})
	userA := testcert.Spec{Extensions: []pkix.Extension{{Id: oidAltName, Critical: true, Value: []byte(userPrincipalName)}}}
	expired := testcert.Spec{Name: "old", NotAfter: time.Now().Add(-time.Hour)}
	serverOnly := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	cases := map[string]struct {
		cert tls.Certificate
		want string
	}{
		"keyEncipherment only":       {with(oidKeyUsage, "\x03\x02\x05\x20"), "digitalSignature"},
		"Netscape server":            {netscape("\x03\x02\x06\x40"), "Netscape"},
		"Netscape client":            {netscape("\x03\x02\x07\x80"), ""},
		"critical Netscape type":     {with(oidNetscapeType, "\x03\x02\x07\x80"), "critical extension"},
		"constrained otherName":      {constrained.Issue(userA).TLS(), "name constraints"},
		"expired issuer":             {ca.IssueCA(expired).Issue(testcert.Spec{}).TLS(), "expired"},
		"critical otherName":         {with(oidAltName, userPrincipalName), ""},
		"unknown critical extension": {with(asn1.ObjectIdentifier{1, 2, 3}, "\x05\x00"), "critical extension"},
		"negative serial number":     {withNegativeSerial(t, ca.Issue(testcert.Spec{}), ca), ""},
		"issuer for servers":         {ca.Intermediate("issuer", serverOnly...).Issue(testcert.Spec{}).TLS(), ""},
		"for servers":                {ca.Issue(testcert.Spec{Usages: serverOnly}).TLS(), "incompatible key usage"},
		"expired":                    {ca.Issue(testcert.Spec{NotAfter: time.Now().Add(-time.Hour)}).TLS(), "expired"},
		"another authority":          {other.Issue(testcert.Spec{}).TLS(), "unknown authority"},
		"itself in the truststore":   {ca.TLS(), ""},
	}
	for _, mode := range []string{"required", "requested"} {
		l := newListener(t, false, ca.Settings(testcert.PEM, testcert.Spec{}), props{keyClientAuth: mode})
		for name, c := range cases {
			for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
				_, err := handshake(t, l.Server(), &tls.Config{
					RootCAs: ca.Pool(), ServerName: "localhost", MaxVersion: version,
					GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c.cert, nil },
				})
				expect(t, mode+", "+name, err, c.want)
			}
		}
	}
}

func TestUnusableAuthorityIsLoggedAndDoesNotBlockAReload(t *testing.T) {
	kept, removed := testcert.NewCA(t, "kept"), testcert.NewCA(t, "removed")
	const p256, unknownCurve = "\x2a\x86\x48\xce\x3d\x03\x01\x07", "\x2a\x86\x48\xce\x3d\x03\x01\x06"
	exotic := bytes.Replace(testcert.NewCA(t, "exotic").Leaf.Raw, []byte(p256), []byte(unknownCurve), 1)
	settings := merge(kept.Issue(testcert.Spec{}).Keystore(testcert.PEM), kept.Truststore(testcert.PEM, &removed.Cert))
	l := newListener(t, false, settings, required)
	write(t, settings[keyTruststore], append(kept.ChainPEM(), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: exotic})...))
	l.settle()
	var toolLog strings.Builder
	_, err := Tool(settings, logTo(&toolLog))
	expect(t, "tool", err, "")
	for _, log := range []string{l.log.String(), toolLog.String()} {
		if !strings.Contains(log, settings[keyTruststore]+": PEM block 2 (CN=exotic)") {
			t.Errorf("the entry is not named in %q", log)
		}
	}
	_, err = handshake(t, l.Server(), newClient(t, "localhost", kept.Truststore(testcert.PEM), removed.Issue(testcert.Spec{}).Keystore(testcert.PEM)))
	expect(t, "the removed authority", err, "certificate")
}

func TestJavaProperties(t *testing.T) {
	ca, other := testcert.NewCA(t, "ca"), testcert.NewCA(t, "other")
	stores := ca.Settings(testcert.PKCS12, testcert.Spec{})
	var log strings.Builder
	env := logTo(&log)
	env.JavaProperties = props{
		javaTruststore: stores[keyTruststore], javaTruststore + "Password": testcert.Password,
		javaKeystore: stores[keyKeystore], javaKeystore + "Password": testcert.Password, "jdk.tls.namedGroups": "x25519", "user.language": "en",
	}
	keys, options := ca.Issue(testcert.Spec{}).Keystore(testcert.PEM), newListener(t, false, stores).o
	options.Environment = env
	server, err := NewSource(merge(keys, required), options)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(log.String(), "properties=jdk.tls.namedGroups\n") {
		t.Errorf("log: %s", &log)
	}
	for name, build := range map[string]func(props, Environment) (*tls.Config, error){"node": Client, "tool": Tool} {
		for _, c := range []struct {
			settings props
			https    bool
			want     string
		}{{keys, false, ""}, {nil, true, ""}, {nil, false, "certificate required"}, {other.Truststore(testcert.PEM), true, "unknown authority"}} {
			env.HTTPS = c.https
			conf, err := build(c.settings, env)
			if err == nil {
				_, err = handshake(t, server.Server(), ForHost(conf, "localhost"))
			}
			expect(t, name, err, c.want)
		}
	}
	for property, value := range (props{javaTruststore: "/missing", javaRevocation: "true"}) {
		options.Environment = logTo(io.Discard)
		options.JavaProperties = props{property: value}
		expect(t, "listener", Check(keys, options), "-D"+property)
		_, err := Client(nil, options.Environment)
		expect(t, "client", err, "-D"+property)
		forClients := options
		forClients.ClientsOnly = true
		expect(t, "listener that verifies nobody", Check(keys, forClients), "")
		expect(t, "listener that verifies clients", Check(merge(keys, required), forClients), "-D"+property)
	}
}
