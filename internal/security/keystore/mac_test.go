package keystore

import (
	"bytes"
	"encoding/asn1"
	"errors"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"weir/internal/security/testcert"
)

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
	if _, skipped, err := w.file("s.p12", password).Trusted(); err != nil || len(skipped) != 1 || !strings.Contains(skipped[0], "MAC") {
		t.Errorf("an unknown MAC: skipped %q, %v", skipped, err)
	}
}

func TestChangedMACs(t *testing.T) {
	own := testcert.NewCA(t, "ca").Issue(testcert.Spec{})
	for name, c := range map[string]struct {
		encoder *pkcs12.Encoder
		change  func(*macData)
		want    string
	}{
		"PBMAC1":         {pkcs12.Modern2026, func(*macData) {}, ""},
		"changed PBMAC1": {pkcs12.Modern2026, func(m *macData) { m.MAC.Value[0]++ }, "the password is wrong"},
		"changed HMAC":   {pkcs12.Modern2023, func(m *macData) { m.MAC.Value[0]++ }, "the password is wrong"},
		"iterations":     {pkcs12.Modern2023, func(m *macData) { m.Iterations = maxIterations + 1 }, "iterations"},
	} {
		text, err := c.encoder.Encode(own.Key, own.Leaf, nil, "secret")
		var file struct {
			Version int
			Content asn1.RawValue
			MAC     macData
		}
		if err == nil {
			_, err = asn1.Unmarshal(text, &file)
		}
		if err == nil {
			c.change(&file.MAC)
			text, err = asn1.Marshal(file)
		}
		if err != nil {
			t.Fatal(err)
		}
		_, skipped, err := File{Text: text, Password: "secret"}.Identities()
		if skipped != nil || (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: skipped %q, %v", name, skipped, err)
		}
	}
}
