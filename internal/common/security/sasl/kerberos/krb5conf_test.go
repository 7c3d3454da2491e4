package kerberos

import (
	"fmt"
	"strings"
	"testing"
)

const sampleConfig = `# comment
[libdefaults]
 default_realm = A.TEST
 dns_canonicalize_hostname = fallback
 dns_lookup_kdc = false
 clockskew = 2m
 permitted_enctypes = aes -aes128-cts, rc4-hmac
 B.TEST = {
  default_realm = B.TEST
 }
[realms]
 A.TEST =
 {
  kdc = one.test
  auth_to_local_names = {
   kdc = nobody
  }
  kdc = [::1]:750
 }
[domain_realm]
 .B.test = B.TEST
`

func TestConfigWithIncludes(t *testing.T) {
	included := t.TempDir()
	writeFile(t, included, "a.conf", []byte(sampleConfig))
	writeFile(t, included, "a.conf.old", []byte("[libdefaults]\nbroken"))
	path := writeFile(t, t.TempDir(), "krb5.conf", []byte("includedir "+included+"\n[libdefaults]\ndefault_realm = LATER"))
	c := must(loadConfig(map[string]string{"java.security.krb5.conf": path}))
	d := c.LibDefaults
	got := fmt.Sprintln(d.DefaultRealm, d.DNSLookupKDC, d.Clockskew, d.PermittedEnctypeIDs, c.Realms[0].KDC, c.ResolveRealm("x.b.test"))
	if want := "A.TEST false 2m0s [18 20 19] [one.test:88 [::1]:750] B.TEST\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
}

func TestBadConfigs(t *testing.T) {
	dir := t.TempDir()
	for text, want := range map[string]string{
		"include " + dir + "/krb5.conf":                "included files",
		"include " + dir + "/missing":                  "no such file",
		"[realms]\n}":                                  "krb5.conf:2",
		"[libdefaults]\nclockskew = soon":              "clockskew",
		"[libdefaults]\npermitted_enctypes = rc4-hmac": "no AES",
	} {
		_, err := loadConfig(map[string]string{"java.security.krb5.conf": writeFile(t, dir, "krb5.conf", []byte(text))})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzConfig(f *testing.F) {
	f.Add(sampleConfig)
	f.Fuzz(func(t *testing.T, text string) {
		p := newProfile()
		if p.parse("f", text, func(string, string) error { return nil }) != nil {
			return
		}
		if c, err := p.config(); err == nil && (len(c.LibDefaults.PermittedEnctypeIDs) == 0 || c.LibDefaults.Clockskew < 0) {
			t.Fatalf("unusable: %+v", c.LibDefaults)
		}
	})
}
