package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/testcert"
)

type props = map[string]string

func merge(all ...props) props {
	out := props{}
	for _, p := range all {
		maps.Copy(out, p)
	}
	return out
}

var required = props{keyClientAuth: "required"}

// listener is a Source with its clock and log.
type listener struct {
	*Source
	clock *clock.Manual
	log   *strings.Builder
}

func logTo(w io.Writer) Environment {
	return Environment{Logger: slog.New(slog.NewTextHandler(w, nil))}
}

func newListener(t *testing.T, interBroker bool, settings ...props) listener {
	t.Helper()
	l := listener{clock: clock.NewManual(time.Now()), log: new(strings.Builder)}
	var err error
	o := Options{Serves: true, InterBroker: interBroker, Clock: l.clock, Environment: logTo(l.log)}
	if l.Source, err = NewSource(merge(settings...), o); err != nil {
		t.Fatal(err)
	}
	return l
}

func newClient(t *testing.T, host string, settings ...props) *tls.Config {
	t.Helper()
	conf, err := Client(merge(settings...), logTo(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	return ForHost(conf, host)
}

// handshake returns the client's view of a connection over which the server has sent a byte.
func handshake(t *testing.T, server, client *tls.Config) (tls.ConnectionState, error) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	served := make(chan error, 1)
	go func() {
		raw, err := ln.Accept()
		if err == nil {
			defer raw.Close()
			_, err = tls.Server(raw, server).Write([]byte{1})
		}
		served <- err
	}()
	conn, err := tls.Dial("tcp", ln.Addr().String(), client)
	if err != nil {
		return tls.ConnectionState{}, errors.Join(err, <-served)
	}
	defer conn.Close()
	_, err = io.ReadFull(conn, make([]byte, 1))
	return conn.ConnectionState(), errors.Join(err, <-served)
}

// expect checks that err contains want, or is nil if want is empty.
func expect(t *testing.T, what string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got error %v, want %q", what, err, want)
	}
}

func inline(cert *testcert.Cert, ca *testcert.CA, newline string) props {
	text := func(pem []byte) string { return strings.ReplaceAll(string(pem), "\n", newline) }
	return props{keyInlineKey: text(cert.KeyPEM()), keyInlineChain: text(cert.ChainPEM()), keyInlineTrust: text(ca.ChainPEM())}
}

func TestStoresAndKeyTypes(t *testing.T) {
	root := testcert.NewCA(t, "root")
	for _, kind := range []testcert.KeyType{testcert.RSA, testcert.ECDSA, testcert.Ed25519} {
		cert := root.Intermediate("issuer").Issue(testcert.Spec{Key: kind})
		all := map[string]props{"inline": inline(cert, root, "\n"), "spaces": inline(cert, root, " "), "joined": inline(cert, root, "")}
		for _, format := range []testcert.Format{testcert.PEM, testcert.PKCS12, testcert.JKS} {
			all[string(format)] = merge(cert.Keystore(format), root.Truststore(format))
		}
		for name, settings := range all {
			l := newListener(t, true, settings, required)
			_, err := handshake(t, l.Server(), ForHost(l.Client(), "localhost"))
			expect(t, string(kind)+" "+name, err, "")
		}
	}
}

func TestClientAuth(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	server := ca.Settings(testcert.PEM, testcert.Spec{})
	for name, c := range map[string]struct {
		cert      *testcert.Cert
		requested string
		required  string
	}{
		"valid":       {ca.Issue(testcert.Spec{}), "", ""},
		"none":        {nil, "", "didn't provide a certificate"},
		"expired":     {ca.Issue(testcert.Spec{NotAfter: time.Now().Add(-time.Hour)}), "expired", "expired"},
		"foreign":     {testcert.NewCA(t, "ca").Issue(testcert.Spec{}), "unknown authority", "unknown authority"},
		"server only": {ca.Issue(testcert.Spec{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}), "key usage", "key usage"},
	} {
		settings := ca.Truststore(testcert.PEM)
		if c.cert != nil {
			settings = merge(settings, c.cert.Keystore(testcert.PEM))
		}
		for mode, want := range (props{"none": "", "REQUESTED": c.requested, "required": c.required}) {
			_, err := handshake(t, newListener(t, false, server, props{keyClientAuth: mode}).Server(), newClient(t, "localhost", settings))
			expect(t, name+", "+mode, err, want)
		}
	}
}

func TestServerIsVerified(t *testing.T) {
	ca, other := testcert.NewCA(t, "ca"), testcert.NewCA(t, "other")
	expired := testcert.Spec{NotAfter: time.Now().Add(-time.Hour)}
	for name, c := range map[string]struct {
		cert      *testcert.Cert
		host      string
		algorithm string
		want      string
	}{
		"IP address":             {ca.Issue(testcert.Spec{}), "127.0.0.1", "HTTPS", ""},
		"other IP address":       {ca.Issue(testcert.Spec{}), "127.0.0.2", "https", "not 127.0.0.2"},
		"other name":             {ca.Issue(testcert.Spec{}), "b.test", "https", "not b.test"},
		"name unchecked":         {ca.Issue(testcert.Spec{}), "b.test", "", ""},
		"common name":            {ca.Issue(testcert.Spec{Name: "b.test", Hosts: []string{}}), "b.test", "https", ""},
		"other common name":      {ca.Issue(testcert.Spec{Name: "a.test", Hosts: []string{}}), "b.test", "https", "not b.test"},
		"common name beside DNS": {ca.Issue(testcert.Spec{Name: "b.test"}), "b.test", "https", "not b.test"},
		"IP as common name":      {ca.Issue(testcert.Spec{Name: "127.0.0.1", Hosts: []string{}}), "127.0.0.1", "https", "use SANs instead"},
		"foreign":                {other.Issue(testcert.Spec{}), "localhost", "https", "unknown authority"},
		"foreign, unchecked":     {other.Issue(testcert.Spec{}), "localhost", "", "unknown authority"},
		"expired, unchecked":     {ca.Issue(expired), "b.test", "", "expired"},
		"expired common name":    {ca.Issue(testcert.Spec{Name: "b.test", Hosts: []string{}, NotAfter: expired.NotAfter}), "b.test", "https", "expired"},
		"foreign, other name":    {other.Issue(testcert.Spec{}), "b.test", "https", "not b.test"},
	} {
		client := newClient(t, c.host, ca.Truststore(testcert.PEM), props{keyHostCheck: c.algorithm})
		_, err := handshake(t, newListener(t, false, c.cert.Keystore(testcert.PEM)).Server(), client)
		expect(t, name, err, c.want)
		misnamed := strings.HasPrefix(c.want, "not ") || c.want == "use SANs instead"
		if errors.As(err, new(x509.HostnameError)) != misnamed {
			t.Errorf("%s: %v; want a HostnameError: %t", name, err, misnamed)
		}
	}
}

func TestKeyIsChosenByTypeAndName(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	old := ca.Issue(testcert.Spec{Name: "expired", Hosts: []string{"a.test"}, NotAfter: time.Now().Add(-time.Hour)})
	others := []*testcert.Cert{
		ca.Issue(testcert.Spec{Name: "a", Hosts: []string{"a.test"}}),
		ca.Issue(testcert.Spec{Name: "b", Hosts: []string{"*.b.test"}}),
		ca.Issue(testcert.Spec{Name: "rsa", Key: testcert.RSA}),
	}
	for _, format := range []testcert.Format{testcert.PEM, testcert.JKS} {
		l := newListener(t, false, old.Keystore(format, others...))
		for _, c := range [][3]string{
			{"a.test", "", "a"}, {"x.b.test", "", "b"}, {"127.0.0.1", "", "a"}, {"a.test", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "rsa"},
		} {
			state, err := handshake(t, l.Server(), newClient(t, c[0], ca.Truststore(format), props{keyHostCheck: "", keySuites: c[1]}))
			if err != nil || state.PeerCertificates[0].Subject.CommonName != c[2] {
				t.Errorf("%s %q: wrong certificate, or %v", format, c, err)
			}
		}
	}
}

func TestVersionsAndSuites(t *testing.T) {
	const suite12 = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"
	stores := testcert.NewCA(t, "ca").Settings(testcert.PEM, testcert.Spec{})
	for _, c := range []struct {
		server props
		client props
		want   string // the start of version and suite, or "refused"
		logged string
	}{
		{nil, nil, "TLS 1.3", ""},
		{props{"ssl.protocol": "TLSv1.2"}, nil, "TLS 1.3", ""},
		{nil, props{"ssl.protocol": "TLSv1.2"}, "TLS 1.2", ""},
		{props{keyProtocols: "TLSv1.2, TLSv1.1"}, nil, "TLS 1.2", "TLSv1.1 is obsolete"},
		{props{keyProtocols: "TLSv1.3"}, props{keyProtocols: "TLSv1.2"}, "refused", ""},
		{props{keySuites: suite12 + ",TLS_DHE_RSA_WITH_AES_128_GCM_SHA256"}, nil, "TLS 1.2 " + suite12, "TLS_DHE_RSA"},
		{props{keySuites: suite12 + ",TLS_AES_256_GCM_SHA384"}, nil, "TLS 1.2 " + suite12, "TLSv1.3 is not offered"},
		{props{keySuites: suite12}, props{keySuites: "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"}, "refused", ""},
		{props{keySuites: "TLS_AES_128_GCM_SHA256"}, props{keyProtocols: "TLSv1.2"}, "refused", ""},
	} {
		l := newListener(t, false, stores, c.server)
		got := "refused"
		if state, err := handshake(t, l.Server(), newClient(t, "localhost", stores, c.client)); err == nil {
			got = tls.VersionName(state.Version) + " " + tls.CipherSuiteName(state.CipherSuite)
		}
		if !strings.HasPrefix(got, c.want) || !strings.Contains(l.log.String(), c.logged) {
			t.Errorf("server %v, client %v: %s, want %s\n%s", c.server, c.client, got, c.want, l.log)
		}
	}
	verify := newListener(t, false, stores, props{keySuites: "TLS_AES_128_GCM_SHA256"}).Server().VerifyConnection
	expect(t, "listed", verify(tls.ConnectionState{Version: tls.VersionTLS13, CipherSuite: tls.TLS_AES_128_GCM_SHA256}), "")
	expect(t, "not listed", verify(tls.ConnectionState{Version: tls.VersionTLS13, CipherSuite: tls.TLS_AES_256_GCM_SHA384}), "is not in")
}

func TestStartErrors(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	cert := ca.Issue(testcert.Spec{})
	jks, p12, trust := cert.Keystore(testcert.JKS), cert.Keystore(testcert.PKCS12), ca.Truststore(testcert.JKS)
	good, missing := merge(jks, trust), filepath.Join(t.TempDir(), "missing")
	pem := inline(cert, ca, "\n")
	const secret = "not-the-password"
	for want, settings := range map[string]props{
		"no certificate to serve":                                             trust,
		keyKeystore + ": open " + missing + ": no such file":                  merge(good, props{keyKeystore: missing}),
		keyKeystore + ": " + jks[keyKeystore] + ": the password is wrong":     merge(good, props{"ssl.keystore.password": secret}),
		keyKeystore + ": " + p12[keyKeystore] + ": the password is wrong":     merge(trust, p12, props{"ssl.keystore.password": secret}),
		keyTruststore + ": " + trust[keyTruststore] + ": the password is wro": merge(good, props{"ssl.truststore.password": secret}),
		"the password of the key is wrong":                                    merge(good, props{keyKeyPassword: secret}),
		"does not match the certificate":                                      merge(pem, props{keyInlineKey: string(ca.KeyPEM())}),
		"has no END line":                                                     merge(pem, props{keyInlineKey: pem[keyInlineKey][:99]}),
		"must be set together":                                                {keyInlineKey: pem[keyInlineKey]},
		"but not both":                                                        merge(good, pem),
		"needs the authorities of clients":                                    merge(jks, props{keyClientAuth: "requested"}),
		"could not connect to each other":                                     merge(jks, testcert.NewCA(t, "other").Truststore(testcert.PEM)),
		"it can be required":                                                  merge(good, props{keyClientAuth: "true"}),
		"it can be https":                                                     merge(good, props{keyHostCheck: "none"}),
		"unknown protocol":                                                    merge(good, props{keyProtocols: "TLS1.3"}),
		"must include TLSv1.2":                                                merge(good, props{keyProtocols: "TLSv1"}),
		"it can be TLSv1.3":                                                   merge(good, props{"ssl.protocol": "DTLS"}),
		"not the standard name":                                               merge(good, props{keySuites: "AES128-SHA"}),
		"needs TLS_AES_128_GCM_SHA256":                                        merge(good, props{keySuites: "TLS_AES_256_GCM_SHA384"}),
	} {
		err := Check(settings, Options{Serves: true, InterBroker: true})
		expect(t, want, err, want)
		if err != nil && (strings.Contains(err.Error(), secret) || strings.Contains(err.Error(), pem[keyInlineKey][40:60])) {
			t.Errorf("a secret is in %v", err)
		}
	}
}

func BenchmarkPoll(b *testing.B) {
	settings := testcert.NewCA(b, "ca").Settings(testcert.PKCS12, testcert.Spec{})
	s, err := NewSource(settings, Options{Serves: true, Clock: clock.System{}, Environment: logTo(io.Discard)})
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		s.Poll()
	}
}
