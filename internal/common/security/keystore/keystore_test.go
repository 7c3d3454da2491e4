package keystore

import (
	"bytes"
	"os"
	"strings"
	"testing"
)

// The files of testdata hold one key and its certificate. They were written by keytool and openssl; the passwords are
// store-secret and, for the key in JKS and PEM, key-secret.

func content(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestFilesOfJavaAndOpenSSL(t *testing.T) {
	want, _, err := Certificates(content(t, "cert.pem"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range []File{
		{Path: "cert.pem", Type: "PEM"},
		{Path: "trust.jks", Type: "JKS", Password: "store-secret"},
		{Path: "trust.jks"}, // Java needs no password to read certificates from JKS
		{Path: "trust.p12", Type: "PKCS12", Password: "store-secret"},
		{Path: "trust.p12", Type: "JKS", Password: "store-secret"},
		{Path: "identity.p12", Password: "store-secret"},
		{Path: "identity.jks", Password: "store-secret"},
	} {
		f.Text = content(t, f.Path)
		got, _, err := f.Trusted()
		if err != nil || len(got) != 1 || !got[0].Equal(want[0]) {
			t.Errorf("%s %s: %d certificates, %v", f.Path, f.Type, len(got), err)
		}
	}
	for _, f := range []File{
		{Path: "identity.jks", Type: "JKS", Password: "store-secret", KeyPassword: "key-secret"},
		{Path: "identity.p12", Type: "PKCS12", Password: "store-secret"},
		{Path: "identity.pem", Type: "PEM", KeyPassword: "key-secret"},
	} {
		f.Text = content(t, f.Path)
		got, _, err := f.Identities()
		if err != nil || !bytes.Equal(got[0].Certificate[0], want[0].Raw) {
			t.Errorf("%s: %v", f.Path, err)
		}
	}
}

func TestRefusals(t *testing.T) {
	for _, c := range []struct {
		file File
		want string
	}{
		{File{Path: "trust.jks", Password: "wrong"}, "the password is wrong"},
		{File{Path: "trust.p12", Password: "wrong"}, "the password is wrong"},
		{File{Path: "trust.p12", Type: "PEM"}, "its type is to be PEM, but it is not"},
		{File{Path: "trust.p12", Type: "BCFKS"}, "type BCFKS: JCEKS, JKS, PKCS12 and PEM can be read"},
	} {
		c.file.Text = content(t, c.file.Path)
		if _, _, err := c.file.Trusted(); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.file.Path, err, c.want)
		}
	}
	for _, c := range []struct {
		file File
		want string
	}{
		{File{Path: "trust.jks", Password: "store-secret"}, "there is no private key in it"},
		{File{Path: "identity.jks", Password: "store-secret", KeyPassword: "wrong"}, "the password of the key is wrong"},
		{File{Path: "identity.p12", Password: "wrong"}, "the password is wrong"},
		{File{Path: "identity.p12"}, "it needs a password, and none is set"},
		{File{Path: "cert.pem"}, "there is no private key in it"},
	} {
		c.file.Text = content(t, c.file.Path)
		if _, _, err := c.file.Identities(); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.file.Path, err, c.want)
		}
	}
}
