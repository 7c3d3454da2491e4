package keystore

import (
	"bytes"
	"crypto/x509"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	ber "github.com/go-asn1-ber/asn1-ber"
	"software.sslmate.com/src/go-pkcs12"

	"weir/internal/security/testcert"
)

// workshop runs keytool and openssl in a temporary directory.
type workshop struct {
	t   *testing.T
	dir string
}

func newWorkshop(t *testing.T) workshop {
	t.Helper()
	if testing.Short() {
		t.Skip("needs keytool and openssl")
	}
	return workshop{t, t.TempDir()}
}

func (w workshop) run(lines ...string) {
	w.t.Helper()
	for _, line := range lines {
		words := strings.Fields(line)
		if words[0] == "keytool" {
			words = append(words, "-noprompt", "-storepass", "store-secret", "-J-XX:TieredStopAtLevel=1")
		}
		cmd := exec.CommandContext(w.t.Context(), words[0], words[1:]...)
		cmd.Dir = w.dir
		if out, err := cmd.CombinedOutput(); err != nil {
			w.t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
}

func (w workshop) file(name, password string) File {
	w.t.Helper()
	text, err := os.ReadFile(filepath.Join(w.dir, name))
	if err != nil {
		w.t.Fatal(err)
	}
	return File{Path: name, Text: text, Password: password}
}

func commonNames(certs []*x509.Certificate) []string {
	var names []string
	for _, c := range certs {
		names = append(names, c.Subject.CommonName)
	}
	return slices.Sorted(slices.Values(names))
}

func TestKeytoolStoreWithKeysAndAuthority(t *testing.T) {
	w := newWorkshop(t)
	w.run("openssl req -x509 -newkey ed25519 -nodes -keyout ca.key -out ca.pem -subj /CN=ca",
		"keytool -keystore s.p12 -importcert -alias ca -file ca.pem",
		"keytool -keystore s.p12 -genkeypair -alias a -keyalg EC -dname CN=a",
		"keytool -keystore s.p12 -genkeypair -alias b -keyalg Ed25519 -dname CN=b")
	f := w.file("s.p12", "store-secret")
	f.KeyPassword = "ignored-by-keytool"
	if keys, _, err := f.Identities(); err != nil || len(keys) != 2 || len(keys[0].Certificate) != 1 {
		t.Errorf("%d keys, %v", len(keys), err)
	}
	if certs, _, err := f.Trusted(); err != nil || !slices.Equal(commonNames(certs), []string{"a", "b", "ca"}) {
		t.Errorf("trusted: %q, %v", commonNames(certs), err)
	}
}

func TestOpenSSLKeys(t *testing.T) {
	w := newWorkshop(t)
	const encrypt = "openssl pkcs8 -topk8 -in own.key -passout pass:secret "
	const export = "openssl pkcs12 -export -inkey own.key -in own.pem -certfile ca.pem -passout pass:secret "
	w.run("openssl req -x509 -newkey ed25519 -nodes -keyout ca.key -out ca.pem -subj /CN=ca",
		"openssl req -x509 -newkey rsa:2048 -nodes -keyout own.key -out own.pem -subj /CN=own -CA ca.pem -CAkey ca.key",
		encrypt+"-out aes.key", encrypt+"-v1 PBE-SHA1-3DES -out des.key",
		export+"-out new.p12", export+"-keypbe PBE-SHA1-3DES -certpbe PBE-SHA1-3DES -macalg sha1 -out old.p12",
		"openssl rsa -in own.key -traditional -aes128 -passout pass:secret -out traditional.key")
	chain := w.file("own.pem", "").Text
	for _, name := range []string{"aes.key", "des.key"} {
		if _, _, err := Pairs(chain, w.file(name, "").Text, "secret"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if _, _, err := Pairs(chain, w.file(name, "").Text, "wrong"); !errors.Is(err, errKeyPassword) {
			t.Errorf("%s with a wrong password: %v", name, err)
		}
	}
	if _, _, err := Pairs(chain, w.file("traditional.key", "").Text, "secret"); err == nil || !strings.Contains(err.Error(), "-topk8") {
		t.Errorf("traditional.key: %v", err)
	}
	for _, name := range []string{"new.p12", "old.p12"} {
		if keys, _, err := w.file(name, "secret").Identities(); err != nil || len(keys[0].Certificate) != 2 {
			t.Errorf("%s: %v", name, err)
		}
		if certs, _, err := w.file(name, "secret").Trusted(); err != nil || !slices.Equal(commonNames(certs), []string{"own"}) {
			t.Errorf("%s trusts %q, but Java does not trust the chain of a key: %v", name, commonNames(certs), err)
		}
	}
}

func FuzzPEM(f *testing.F) {
	for _, name := range []string{"cert.pem", "identity.pem"} {
		text, err := os.ReadFile("testdata/" + name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
		f.Add(bytes.ReplaceAll(text, []byte("\n"), []byte(" ")))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if blocks, err := decodePEM(text); err == nil && len(blocks) != bytes.Count(text, []byte("-----BEGIN ")) {
			t.Error("a block was skipped")
		}
		checkAnyStore(t, File{Text: text})
	})
}

func FuzzPKCS12(f *testing.F) {
	own := testcert.NewCA(f, "ca").Issue(testcert.Spec{})
	for _, encoder := range []*pkcs12.Encoder{pkcs12.Modern2023, pkcs12.Modern2026, pkcs12.LegacyRC2, pkcs12.Passwordless} {
		for _, password := range []string{"", "secret"} { // without a password the MAC does not stop the fuzzer
			if password != "" && encoder == pkcs12.Passwordless {
				continue
			}
			text, err := encoder.WithIterations(1).Encode(own.Key, own.Leaf, own.Chain[1:], password)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(text, password)
			f.Add(loosen(ber.DecodePacket(text), false), password)
		}
	}
	f.Fuzz(func(t *testing.T, text []byte, password string) {
		checkAnyStore(t, File{Text: text, Password: password})
	})
}

func checkAnyStore(t *testing.T, file File) {
	t.Helper()
	if keys, _, err := file.Identities(); (err == nil) != (len(keys) > 0) {
		t.Errorf("%d keys with %v", len(keys), err)
	}
	if certs, _, err := file.Trusted(); (err == nil) != (len(certs) > 0) {
		t.Errorf("%d certificates with %v", len(certs), err)
	}
}
