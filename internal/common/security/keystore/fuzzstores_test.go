package keystore

import (
	"bytes"
	"os"
	"testing"

	ber "github.com/go-asn1-ber/asn1-ber"
	"software.sslmate.com/src/go-pkcs12"

	"weir/internal/common/security/testcert"
)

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
