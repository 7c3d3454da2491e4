package tlsconfig

import (
	"crypto/tls"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/common/security/testcert"
)

func write(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func (l listener) settle() {
	l.Poll()
	l.Poll()
}

// uses checks the certificate of both sides, and the number of refused changes in metrics and log.
func (l listener) uses(t *testing.T, when string, want *testcert.Cert, failures int) {
	t.Helper()
	served, err := l.Server().GetCertificate(&tls.ClientHelloInfo{})
	if err != nil || !served.Leaf.Equal(want.Leaf) || !l.Client().Certificates[0].Leaf.Equal(want.Leaf) {
		t.Errorf("%s: another certificate is in use (%v)\n%s", when, err, l.log)
	}
	status := l.Status()
	if status.Failures != int64(failures) || strings.Count(l.log.String(), "cannot reload") != failures {
		t.Errorf("%s: %d failures, want %d\n%s", when, status.Failures, failures, l.log)
	}
	if !status.KeystoreExpires.Equal(want.Leaf.NotAfter) {
		t.Errorf("%s: expiry %v", when, status.KeystoreExpires)
	}
}

func TestBadFilesKeepTheOldCertificate(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	for _, format := range []testcert.Format{testcert.PEM, testcert.PKCS12, testcert.JKS} {
		old, next := ca.Issue(testcert.Spec{}), ca.Issue(testcert.Spec{NotAfter: time.Now().AddDate(2, 0, 0)})
		settings := old.Keystore(format)
		l, whole := newListener(t, false, settings), next.KeystoreBytes(format)
		board := notice.NewBoard(l.clock.Now)
		l.o.Logger = board.Attach(l.o.Logger)
		isReported := func() bool {
			isFailure := func(n notice.Notice) bool { return n.Kind == notice.TLSReloadFailed }
			return slices.ContainsFunc(board.Notices(), isFailure)
		}
		bad := [][]byte{
			{}, whole[:len(whole)/2], whole[:len(whole)-10],
			slices.Concat(old.KeyPEM(), next.ChainPEM()),
			ca.Issue(testcert.Spec{NotAfter: time.Now().Add(-time.Hour)}).KeystoreBytes(format),
			ca.Issue(testcert.Spec{Name: "other"}).KeystoreBytes(format),
			ca.Issue(testcert.Spec{Hosts: []string{"localhost"}}).KeystoreBytes(format),
		}
		for i, content := range bad {
			write(t, settings[keyKeystore], content)
			l.settle()
			l.clock.Advance(retryInterval)
			l.settle()
			l.uses(t, "bad file", old, i+1)
		}
		if err := os.Remove(settings[keyKeystore]); err != nil {
			t.Fatal(err)
		}
		l.settle()
		expect(t, "removed", l.Status().Err, "no such file")
		if !isReported() {
			t.Error("the failure has no notice")
		}
		write(t, settings[keyKeystore], whole)
		l.Poll()
		l.uses(t, "the file may still be growing", old, len(bad)+1)
		l.Poll()
		l.uses(t, "good file", next, len(bad)+1)
		expect(t, "good file", l.Status().Err, "")
		if isReported() {
			t.Error("the notice outlasts the failure")
		}
	}
}

func TestCertificateIsTakenOnceValid(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	old, next := ca.Issue(testcert.Spec{}), ca.Issue(testcert.Spec{NotBefore: time.Now().Add(time.Hour)})
	settings := old.Keystore(testcert.PEM)
	l := newListener(t, false, settings)
	write(t, settings[keyKeystore], next.KeystoreBytes(testcert.PEM))
	l.settle()
	l.uses(t, "too early", old, 1)
	l.clock.Advance(2 * time.Hour)
	l.Poll()
	l.uses(t, "later", next, 1)
}

// Kubernetes replaces all files of a secret at once, by renaming the link ..data.
func TestSymlinkSwapWithNewAuthority(t *testing.T) {
	dir := t.TempDir()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	publish := func() *testcert.Cert {
		ca, version := testcert.NewCA(t, "ca"), t.TempDir()
		cert := ca.Issue(testcert.Spec{})
		write(t, filepath.Join(version, "key"), cert.KeystoreBytes(testcert.PEM))
		write(t, filepath.Join(version, "ca"), ca.ChainPEM())
		check(os.Symlink(version, filepath.Join(dir, "..new")))
		check(os.Rename(filepath.Join(dir, "..new"), filepath.Join(dir, "..data")))
		return cert
	}
	publish()
	check(os.Symlink("..data/key", filepath.Join(dir, "key")))
	check(os.Symlink("..data/ca", filepath.Join(dir, "ca")))
	l := newListener(t, true, required, props{keyKeystore: filepath.Join(dir, "key"), keyTruststore: filepath.Join(dir, "ca")})
	next := publish()
	l.settle()
	l.uses(t, "swapped", next, 0)
	_, err := handshake(t, l.Server(), ForHost(l.Client(), "localhost"))
	expect(t, "between nodes", err, "")
}

func TestRemovedAuthorityCannotResume(t *testing.T) {
	ca, removed := testcert.NewCA(t, "ca"), testcert.NewCA(t, "removed")
	for _, version := range []string{"TLSv1.2", "TLSv1.3"} {
		settings := merge(ca.Issue(testcert.Spec{}).Keystore(testcert.PEM), ca.Truststore(testcert.PEM, &removed.Cert))
		l := newListener(t, true, settings, required, props{keyProtocols: version})
		client := newClient(t, "localhost", ca.Truststore(testcert.PEM), removed.Issue(testcert.Spec{}).Keystore(testcert.PEM))
		client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		for _, resumes := range []bool{false, true} {
			if state, err := handshake(t, l.Server(), client); err != nil || state.DidResume != resumes {
				t.Fatalf("%s: resumed %v, %v", version, state.DidResume, err)
			}
		}
		write(t, settings[keyTruststore], ca.ChainPEM())
		write(t, settings[keyKeystore], []byte("a bad keystore must not delay the truststore"))
		l.settle()
		_, err := handshake(t, l.Server(), client)
		expect(t, version, err, "didn't provide a certificate")
	}
}

func TestBadTruststoreDoesNotDelayTheKeystore(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	settings, next := ca.Settings(testcert.PEM, testcert.Spec{}), ca.Issue(testcert.Spec{})
	l := newListener(t, true, settings, required)
	write(t, settings[keyTruststore], nil)
	write(t, settings[keyKeystore], next.KeystoreBytes(testcert.PEM))
	l.settle()
	l.uses(t, "renewed", next, 1)
	_, err := handshake(t, l.Server(), ForHost(l.Client(), "localhost"))
	expect(t, "with the old truststore", err, "")
}

func TestValidate(t *testing.T) {
	ca, other := testcert.NewCA(t, "ca"), testcert.NewCA(t, "other")
	settings := merge(ca.Settings(testcert.PEM, testcert.Spec{Hosts: []string{"a"}}), required)
	keys := func(issuer *testcert.CA, name string, hosts ...string) props {
		return issuer.Issue(testcert.Spec{Name: name, Hosts: hosts}).Keystore(testcert.JKS)
	}
	for name, c := range map[string]struct {
		change      props
		interBroker bool
		want        string
	}{
		"more names":           {keys(ca, "", "a", "b"), true, ""},
		"fewer names":          {keys(ca, "", "b"), false, "SubjectAltNames do not match"},
		"fewer names, allowed": {merge(keys(ca, "", "b"), props{"ssl.allow.san.changes": "true"}), false, ""},
		"subject":              {keys(ca, "x", "a"), false, "DistinguishedName does not match"},
		"subject, allowed":     {merge(keys(ca, "x", "a"), props{"ssl.allow.dn.changes": "true"}), false, ""},
		"no keystore":          {props{keyKeystore: ""}, false, "no certificate to serve"},
		"no truststore":        {props{keyTruststore: ""}, false, "needs the authorities"},
		"authority":            {keys(other, "", "a"), false, ""},
		"authority of brokers": {merge(keys(other, "", "a"), other.Truststore(testcert.PEM, &ca.Cert)), true, "could not connect"},
		"added authority":      {other.Truststore(testcert.PEM, &ca.Cert), true, ""},
	} {
		expect(t, name, newListener(t, c.interBroker, settings).Validate(merge(settings, c.change)), c.want)
	}
}

func TestUpdateIsRetried(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	old, next := ca.Issue(testcert.Spec{}), ca.Issue(testcert.Spec{Name: "validated before a restart"})
	l, path := newListener(t, false, old.Keystore(testcert.PEM)), filepath.Join(t.TempDir(), "late")
	l.Update(props{keyKeystore: path})
	l.settle()
	l.uses(t, "missing file", old, 1)
	if !l.Status().Outdated {
		t.Error("not outdated")
	}
	write(t, path, next.KeystoreBytes(testcert.PEM))
	l.settle()
	l.uses(t, "the file has arrived", next, 1)
}

func TestExpiryIsLoggedDaily(t *testing.T) {
	const day = 24 * time.Hour
	l := newListener(t, true, testcert.NewCA(t, "ca").Settings(testcert.PEM, testcert.Spec{}))
	for _, step := range []struct {
		after   time.Duration
		soon    int
		expired int
	}{{0, 0, 0}, {340 * day, 1, 0}, {time.Hour, 1, 0}, {day, 2, 0}, {30 * day, 2, 1}} {
		l.clock.Advance(step.after)
		l.settle()
		if strings.Count(l.log.String(), "expires soon") != step.soon || strings.Count(l.log.String(), "has expired") != step.expired {
			t.Errorf("%+v:\n%s", step, l.log)
		}
	}
}

func TestAShortLivedCertificateIsReportedOnItsLastDay(t *testing.T) {
	spec := testcert.Spec{NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(23 * time.Hour)}
	l := newListener(t, true, testcert.NewCA(t, "ca").Settings(testcert.PEM, spec))
	if !strings.Contains(l.log.String(), "expires soon") {
		t.Errorf("log: %s", l.log)
	}
}

func TestEveryDynamicKeyTakesEffect(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	cert := ca.Issue(testcert.Spec{})
	stores, pem := merge(cert.Keystore(testcert.JKS), ca.Truststore(testcert.JKS)), inline(cert, ca, " ")
	other := inline(ca.Issue(testcert.Spec{}), testcert.NewCA(t, "other"), " ")
	refused := func(l listener) bool { return l.Status().Outdated }
	for _, c := range []struct {
		base   props
		change props
		effect func(listener) bool
	}{
		{stores, props{"ssl.cipher.suites": "TLS_AES_128_GCM_SHA256"}, func(l listener) bool { return l.Server().MinVersion == tls.VersionTLS13 }},
		{stores, props{"ssl.enabled.protocols": "TLSv1.2"}, func(l listener) bool { return l.Server().MaxVersion == tls.VersionTLS12 }},
		{stores, props{"ssl.protocol": "TLSv1.2"}, func(l listener) bool { return l.Client().MaxVersion == tls.VersionTLS12 }},
		{stores, props{"ssl.client.auth": "required"}, func(l listener) bool { return l.Server().ClientAuth != tls.NoClientCert }},
		{stores, props{"ssl.endpoint.identification.algorithm": ""}, func(l listener) bool { return l.Client().InsecureSkipVerify }},
		{stores, props{"ssl.keystore.location": "/missing"}, refused},
		{stores, props{"ssl.keystore.type": "PEM"}, refused},
		{stores, props{"ssl.keystore.password": "wrong"}, refused},
		{stores, props{"ssl.key.password": "wrong"}, refused},
		{stores, props{"ssl.truststore.location": "/missing"}, refused},
		{stores, props{"ssl.truststore.type": "PEM"}, refused},
		{stores, props{"ssl.truststore.password": "wrong"}, refused},
		{
			pem, props{"ssl.keystore.key": other[keyInlineKey], "ssl.keystore.certificate.chain": other[keyInlineChain]},
			func(l listener) bool { return !l.Client().Certificates[0].Leaf.Equal(cert.Leaf) },
		},
		{pem, props{"ssl.truststore.certificates": other[keyInlineTrust]}, func(l listener) bool { return !l.Server().ClientCAs.Equal(ca.Pool()) }},
	} {
		l := newListener(t, false, c.base)
		l.Update(merge(c.base, c.change))
		changed := c.effect(l)
		l.Update(c.base)
		if !changed || c.effect(l) {
			t.Errorf("%v: effect %v, and %v after its removal", slices.Collect(maps.Keys(c.change)), changed, c.effect(l))
		}
	}
}

func TestProvidedValuesAreReloaded(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	old, next := ca.Issue(testcert.Spec{}), ca.Issue(testcert.Spec{})
	provided := props{keyInlineKey: string(old.KeyPEM()), keyInlineChain: string(old.ChainPEM()), keyInlineTrust: string(old.ChainPEM())}
	l := newListener(t, false, provided)
	var readErr error
	l.o.Reread = func(_, key, _ string) (string, error) { return provided[key], readErr }
	provided[keyInlineKey] = string(next.KeyPEM())
	l.settle()
	l.uses(t, "only the key is new", old, 1)
	provided[keyInlineChain] = string(next.ChainPEM())
	l.settle()
	l.uses(t, "both are new", next, 1)
	provided[keyInlineTrust] = ""
	l.settle()
	l.uses(t, "an empty truststore must not select the system's", next, 2)
	readErr = os.ErrNotExist
	l.settle()
	l.uses(t, "the files are gone", next, 3)
}
