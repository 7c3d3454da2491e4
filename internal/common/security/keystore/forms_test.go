package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"slices"
	"strings"
	"testing"

	ber "github.com/go-asn1-ber/asn1-ber"
	"software.sslmate.com/src/go-pkcs12"

	"weir/internal/common/security/testcert"
)

// exoticCA returns an authority whose key names a curve that Go lacks.
func exoticCA(t *testing.T) *testcert.Cert {
	ca := testcert.NewCA(t, "exotic").Cert
	const p256, other = "\x2a\x86\x48\xce\x3d\x03\x01\x07", "\x2a\x86\x48\xce\x3d\x03\x01\x06"
	ca.Leaf = &x509.Certificate{Raw: bytes.Replace(ca.Leaf.Raw, []byte(p256), []byte(other), 1)}
	return &ca
}

func TestUnusableAuthorityIsSkippedAndNamed(t *testing.T) {
	ca, exotic := testcert.NewCA(t, "ca"), exoticCA(t)
	for format, name := range map[testcert.Format]string{testcert.PEM: "PEM block 2", testcert.JKS: `entry "ca1"`, testcert.PKCS12: `entry "ca1"`} {
		certs, skipped, err := File{Text: ca.TruststoreBytes(format, exotic), Password: testcert.Password}.Trusted()
		want := []string{name + " (CN=exotic): x509: unsupported elliptic curve"}
		if err != nil || !slices.Equal(commonNames(certs), []string{"ca"}) || !slices.Equal(skipped, want) {
			t.Errorf("%s: %q, skipped %q, %v", format, commonNames(certs), skipped, err)
		}
		_, _, err = File{Text: exotic.TruststoreBytes(format), Password: testcert.Password}.Trusted()
		if err == nil || !strings.Contains(err.Error(), "CN=exotic") {
			t.Errorf("%s with nothing else: %v", format, err)
		}
	}
	damaged := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Leaf.Raw[:100]})
	if _, _, err := Certificates(append(ca.ChainPEM(), damaged...)); err == nil || !strings.Contains(err.Error(), "PEM block 2") {
		t.Errorf("damage must fail the store, so that a reload keeps the old one: %v", err)
	}
}

func TestUnusableIssuerStaysInTheChain(t *testing.T) {
	own := testcert.NewCA(t, "exotic").Issue(testcert.Spec{})
	own.Chain[1] = exoticCA(t).Leaf
	for _, format := range []testcert.Format{testcert.PEM, testcert.JKS, testcert.PKCS12} {
		keys, _, err := File{Text: own.KeystoreBytes(format), Password: testcert.Password}.Identities()
		if err != nil || len(keys[0].Certificate) != 2 {
			t.Errorf("%s: %v", format, err)
		}
	}
}

func TestTrustedCertificateBlocks(t *testing.T) {
	var text []byte
	for _, c := range []struct{ name, uses string }{
		{"bare", ""},
		{"trusted", "\x30\x0c\x30\x0a\x06\x08\x2b\x06\x01\x05\x05\x07\x03\x01"},
		{"rejected", "\x30\x0c\xa0\x0a\x06\x08\x2b\x06\x01\x05\x05\x07\x03\x02"},
	} {
		der := slices.Concat(testcert.NewCA(t, c.name).Leaf.Raw, []byte(c.uses))
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "TRUSTED CERTIFICATE", Bytes: der})...)
	}
	certs, skipped, err := Certificates(text)
	if err != nil || !slices.Equal(commonNames(certs), []string{"bare", "trusted"}) || len(skipped) != 1 || !strings.Contains(skipped[0], "CN=rejected") {
		t.Errorf("%q, skipped %q, %v", commonNames(certs), skipped, err)
	}
}

// loosen encodes a value with indefinite lengths, and divides long octet strings and encrypted contents. With inner it does the
// same inside the first long string.
func loosen(p *ber.Packet, inner bool) []byte {
	tag, content := p.Bytes()[0], p.Data.Bytes()
	switch {
	case p.TagType == ber.TypeConstructed:
		content = nil
		for _, child := range p.Children {
			content = append(content, loosen(child, inner)...)
		}
	case len(content) > 100:
		if inner {
			content = loosen(ber.DecodePacket(content), false)
		}
		whole := content
		content = nil
		for part := range slices.Chunk(whole, 100) {
			content = append(append(content, asn1.TagOctetString, byte(len(part))), part...)
		}
	default:
		return p.Bytes()
	}
	return slices.Concat([]byte{tag | 0x20, 0x80}, content, []byte{0, 0})
}

func TestPKCS12InBER(t *testing.T) {
	own := testcert.NewCA(t, "ca").Issue(testcert.Spec{})
	for name, encoder := range map[string]*pkcs12.Encoder{"AES": pkcs12.Modern2023, "RC2": pkcs12.LegacyRC2, "3DES": pkcs12.LegacyDES} {
		for _, password := range []string{"secret", "", "пароль"} {
			der, err := encoder.Encode(own.Key, own.Leaf, own.Chain[1:], password)
			if err != nil {
				t.Fatal(err)
			}
			f := File{Text: loosen(ber.DecodePacket(der), false), Password: password}
			if keys, _, err := f.Identities(); err != nil || len(keys[0].Certificate) != 2 {
				t.Errorf("%s with password %q: %v", name, password, err)
			}
			f.Password = "wrong"
			if _, _, err := f.Identities(); !errors.Is(err, errPassword) {
				t.Errorf("%s with a wrong password: %v", name, err)
			}
			// BER in the content changes the MAC, so the MAC is left out.
			outer := ber.DecodePacket(der)
			outer.Children = outer.Children[:2]
			if _, _, err := (File{Text: loosen(outer, true), Password: password}).Identities(); err != nil {
				t.Errorf("%s with BER in the content: %v", name, err)
			}
		}
	}
}

func TestJKSKeysAreInTheOrderOfTheirAliases(t *testing.T) {
	ca := testcert.NewCA(t, "ca")
	text := ca.Issue(testcert.Spec{Name: "z"}).KeystoreBytes(testcert.JKS, ca.Issue(testcert.Spec{Name: "a"}))
	text = bytes.Replace(text, []byte("key0"), []byte("key9"), 1)
	keys, _, err := File{Text: text, KeyPassword: testcert.Password}.Identities()
	if err != nil || keys[0].Leaf.Subject.CommonName != "a" {
		t.Errorf("the key with the first alias is not the first: %v", err)
	}
}

func FuzzJKS(f *testing.F) {
	ca := testcert.NewCA(f, "ca")
	f.Add(ca.TruststoreBytes(testcert.JKS))
	f.Add(ca.Issue(testcert.Spec{}).KeystoreBytes(testcert.JKS))
	f.Fuzz(func(t *testing.T, text []byte) {
		checkAnyStore(t, File{Text: text, KeyPassword: testcert.Password}) // without a password the digest does not stop the fuzzer
	})
}

func commonNames(certs []*x509.Certificate) []string {
	var names []string
	for _, c := range certs {
		names = append(names, c.Subject.CommonName)
	}
	return slices.Sorted(slices.Values(names))
}
