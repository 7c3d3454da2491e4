//go:build interop

package keystore

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// workshop runs keytool and openssl in a temporary directory.
type workshop struct {
	t   *testing.T
	dir string
}

func newWorkshop(t *testing.T) workshop {
	t.Helper()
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

func TestLegacySchemesOfOpenSSL(t *testing.T) {
	w := newWorkshop(t)
	w.run("openssl req -x509 -newkey ed25519 -nodes -keyout own.key -out own.pem -subj /CN=own")
	for _, scheme := range []string{
		"-v1 PBE-MD5-DES", "-v1 PBE-SHA1-DES", "-v1 PBE-SHA1-RC2-128", "-v1 PBE-SHA1-RC2-40", "-v1 PBE-SHA1-RC4-128", "-v1 PBE-SHA1-RC4-40",
		"-v2 des3", "-v2 aes-128-cbc -v2prf hmacWithSHA384",
	} {
		w.run("openssl pkcs8 -topk8 -provider legacy -provider default -in own.key -passout pass:secret -out encrypted.key " + scheme)
		if _, err := PrivateKey(w.file("encrypted.key", "").Text, "secret"); err != nil {
			t.Errorf("%s: %v", scheme, err)
		}
		if _, err := PrivateKey(w.file("encrypted.key", "").Text, "wrong"); !errors.Is(err, errKeyPassword) {
			t.Errorf("%s with a wrong password: %v", scheme, err)
		}
	}
}

func TestJavaFormatsAndPasswords(t *testing.T) {
	w := newWorkshop(t)
	t.Setenv("LC_ALL", "C.UTF-8")
	const generate = "keytool -genkeypair -alias a -keyalg EC -dname CN=a "
	w.run(generate+"-keystore s.jceks -storetype JCEKS -keypass key-secret",
		"keytool -genkeypair -alias b -keyalg DSA -dname CN=b -keystore s.jceks -storetype JCEKS -keypass key-secret",
		generate+"-keystore s.jks -storetype JKS -keypass clé-密码-🔑",
		"keytool -storepasswd -keystore s.jks -new sécret-密码")
	jceks, jks := w.file("s.jceks", "store-secret"), w.file("s.jks", "sécret-密码")
	jceks.Type, jceks.KeyPassword, jks.KeyPassword = "JCEKS", "key-secret", "clé-密码-🔑"
	if keys, skipped, err := jceks.Identities(); err != nil || len(keys) != 1 || len(skipped) != 1 || !strings.Contains(skipped[0], `entry "b"`) {
		t.Errorf("JCEKS: %d keys, skipped %q, %v", len(keys), skipped, err)
	}
	if _, _, err := jks.Identities(); err != nil {
		t.Errorf("JKS: %v", err)
	}
}

func TestEveryMACOfOpenSSLIsVerified(t *testing.T) {
	w := newWorkshop(t)
	w.run("openssl req -x509 -newkey ed25519 -nodes -keyout own.key -out own.pem -subj /CN=genuine")
	const password, export = "sécret-🔑", "openssl pkcs12 -export -inkey own.key -in own.pem -certpbe NONE -out s.p12 -passout pass:"
	for _, digest := range []string{"md5", "sha1", "sha224", "sha256", "sha384", "sha512", "sha512-224", "sha512-256"} {
		w.run(export + password + " -macalg " + digest)
		for _, given := range []string{password, ""} { // Java reads unencrypted certificates without a password
			if _, skipped, err := w.file("s.p12", given).Trusted(); err != nil || skipped != nil {
				t.Errorf("%s with password %q: skipped %q, %v", digest, given, skipped, err)
			}
		}
		changed := w.file("s.p12", password)
		changed.Text = bytes.ReplaceAll(changed.Text, []byte("genuine"), []byte("altered"))
		for name, f := range map[string]File{"a wrong password": w.file("s.p12", "wrong"), "changed content": changed} {
			if _, _, err := f.Trusted(); !errors.Is(err, errPassword) {
				t.Errorf("%s with %s: %v", digest, name, err)
			}
		}
	}
	w.run(export + password + " -macalg sha3-256")
	if _, _, err := w.file("s.p12", password).Trusted(); err == nil || !strings.Contains(err.Error(), "MAC of type") {
		t.Errorf("an unknown MAC: %v", err)
	}
}
