package oauth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

const testNow = 1_800_000_000

func newClock() *clock.Manual { return clock.NewManual(time.Unix(testNow, 0)) }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newKey(t testing.TB, id string) jose.JSONWebKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	return jose.JSONWebKey{Key: key, KeyID: id}
}

func keySetJSON(t testing.TB, keys ...jose.JSONWebKey) []byte {
	document, err := json.Marshal(jose.JSONWebKeySet{Keys: keys})
	check(t, err)
	return document
}

func payload(t testing.TB, changes claims) []byte {
	c := claims{"sub": "alice", "iat": testNow, "exp": testNow + 1000, "scope": "kafka", "aud": "kafka", "iss": "idp"}
	maps.Copy(c, changes)
	document, err := json.Marshal(c)
	check(t, err)
	return document
}

func unsignedToken(t testing.TB, changes claims) string {
	return "eyJhbGciOiJub25lIn0." + base64.RawURLEncoding.EncodeToString(payload(t, changes)) + "."
}

func signedToken(t testing.TB, algorithm jose.SignatureAlgorithm, key jose.JSONWebKey, changes claims) string {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key}, nil)
	check(t, err)
	signature, err := signer.Sign(payload(t, changes))
	check(t, err)
	token, err := signature.CompactSerialize()
	check(t, err)
	return token
}

func newUnsecured() Unsecured {
	return Unsecured{SubjectClaim: "sub", ScopeClaim: "scope", RequiredScopes: []string{"kafka"}, Clock: newClock()}
}

func newSigned(t testing.TB, keys ...jose.JSONWebKey) Signed {
	path, c := filepath.Join(t.TempDir(), "jwks.json"), newClock()
	check(t, os.WriteFile(path, keySetJSON(t, keys...), 0o600))
	set, err := LoadKeySet(t.Context(), Endpoint{URL: &url.URL{Scheme: "file", Path: path}, Clock: c}, time.Hour, slog.New(slog.DiscardHandler))
	check(t, err)
	return Signed{
		Keys: set, Audiences: []string{"kafka"}, Issuer: "idp", SubjectClaim: "sub", ScopeClaim: "scope", ClockSkew: 30 * time.Second, Clock: c,
	}
}

// The verdicts are those of Apache Kafka 4.3.1.
func TestClaims(t *testing.T) {
	key := newKey(t, "k1")
	signed := newSigned(t, key.Public())
	for _, c := range []struct {
		changes   claims
		unsecured bool
		signed    bool
	}{
		{nil, true, true},
		{claims{"sub": nil}, false, false},
		{claims{"sub": " "}, false, false},
		{claims{"sub": 5}, false, false},
		{claims{"iat": nil}, true, false},
		{claims{"iat": testNow + 500}, false, true},
		{claims{"nbf": testNow + 500}, true, false},
		{claims{"exp": nil}, false, false},
		{claims{"exp": testNow - 10, "iat": testNow - 100}, false, true},
		{claims{"exp": testNow - 100, "iat": testNow - 200}, false, false},
		{claims{"exp": "1900000000"}, false, false},
		{claims{"exp": testNow + 1000.5}, true, true},
		{claims{"scope": nil}, false, true},
		{claims{"scope": "a kafka"}, false, true},
		{claims{"scope": []string{"a", "kafka"}}, true, true},
		{claims{"scope": []string{"a", "a"}}, false, false},
		{claims{"scope": 5}, false, true},
		{claims{"aud": nil}, true, false},
		{claims{"aud": []string{"x", "kafka"}}, true, true},
		{claims{"aud": "x"}, true, false},
		{claims{"iss": "x"}, true, false},
		{claims{"iss": nil}, true, false},
	} {
		if _, err := newUnsecured().Validate(t.Context(), unsignedToken(t, c.changes)); (err == nil) != c.unsecured {
			t.Errorf("unsecured %v: %v", c.changes, err)
		}
		id, err := signed.Validate(t.Context(), signedToken(t, jose.ES256, key, c.changes))
		if (err == nil) != c.signed || c.signed && (id.Subject != "alice" || id.Expires.Unix() <= testNow) {
			t.Errorf("signed %v: %+v, %v", c.changes, id, err)
		}
	}
	signed.Audiences = nil
	for audience, valid := range map[any]bool{nil: true, "kafka": false} {
		if _, err := signed.Validate(t.Context(), signedToken(t, jose.ES256, key, claims{"aud": audience})); (err == nil) != valid {
			t.Errorf("audience %v when none is expected: %v", audience, err)
		}
	}
}

func TestSignatures(t *testing.T) {
	private, err := rsa.GenerateKey(rand.Reader, minRSABits)
	check(t, err)
	weakPrivate, err := rsa.GenerateKey(rand.Reader, 1024)
	check(t, err)
	ec, encryption := newKey(t, "ec"), newKey(t, "enc")
	encryption.Use = "enc"
	rs, weak := jose.JSONWebKey{Key: private, KeyID: "rs", Algorithm: "RS256"}, jose.JSONWebKey{Key: weakPrivate, KeyID: "weak"}
	shared := jose.JSONWebKey{Key: make([]byte, 32), KeyID: "shared"}
	v := newSigned(t, rs.Public(), ec.Public(), weak.Public(), encryption.Public(), shared)
	for _, c := range []struct {
		name  string
		token string
		valid bool
	}{
		{"RSA", signedToken(t, jose.RS256, rs, nil), true},
		{"no key id", signedToken(t, jose.ES256, jose.JSONWebKey{Key: ec.Key}, nil), true},
		{"not the key's algorithm", signedToken(t, jose.PS256, rs, nil), false},
		{"foreign key", signedToken(t, jose.ES256, newKey(t, "ec"), nil), false},
		{"weak key", signedToken(t, jose.RS256, weak, nil), false},
		{"encryption key", signedToken(t, jose.ES256, encryption, nil), false},
		{"published secret", signedToken(t, jose.HS256, shared, nil), false},
		{"public key as secret", signedToken(t, jose.HS256, jose.JSONWebKey{Key: private.N.Bytes(), KeyID: "rs"}, nil), false},
		{"unsigned", unsignedToken(t, nil), false},
	} {
		if _, err := v.Validate(t.Context(), c.token); (err == nil) != c.valid {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func initial(header, token, extensions string) string {
	return header + "\x01auth=Bearer " + token + "\x01" + extensions + "\x01"
}

// The texts are those of Apache Kafka 4.3.1.
func TestExchange(t *testing.T) {
	m, token := NewServer(newUnsecured()), unsignedToken(t, nil)
	for _, message := range []string{initial("n,,", token, "a=b\x01"), initial("n,a=alice,", token, "")} {
		got, err := m.Begin().Step(t.Context(), []byte(message))
		if err != nil || !got.Done || got.Principal != principal.User("alice") || got.Expires.Unix() != testNow+1000 {
			t.Errorf("%q: %+v, %v", message, got, err)
		}
	}
	const mismatch = "Authentication failed: Client requested an authorization id (bob) that is different from the token's principal name (alice)"
	const scope = `{"status":"insufficient_scope", "scope":"[kafka]"}`
	for _, c := range []struct{ first, challenge, second, want string }{
		{first: initial("n,a=bob,", token, ""), want: mismatch},
		{first: initial("y,,", token, "")},
		{first: initial("n,,", token, "a_1=b\x01")},
		{first: initial("n,,", "a$b", "")},
		{first: initial("n,,", strings.Repeat("a", maxMessageBytes), "")},
		{initial("n,,", token+"abc", ""), invalidToken, "\x01", invalidToken},
		{initial("n,,", "abc", ""), invalidToken, initial("n,,", token, ""), ""},
		{initial("n,,", unsignedToken(t, claims{"scope": "x"}), ""), scope, "\x01", scope},
	} {
		exchange := m.Begin()
		got, err := exchange.Step(t.Context(), []byte(c.first))
		if got.Done || string(got.Reply) != c.challenge {
			t.Errorf("%.60q: %+v", c.first, got)
		}
		if err == nil {
			_, err = exchange.Step(t.Context(), []byte(c.second))
		}
		if refusal, ok := errors.AsType[*sasl.Refusal](err); !ok || refusal.Message != c.want || strings.Contains(refusal.Reason, "eyJ") {
			t.Errorf("%.60q: %#v", c.first, err)
		}
	}
}

func FuzzExchange(f *testing.F) {
	key := newKey(f, "k1")
	f.Add(initial("n,a=alice,", unsignedToken(f, nil), "a=b\x01"))
	f.Add(initial("n,,", signedToken(f, jose.ES256, newKey(f, "k1"), nil), ""))
	unsecured, signed := NewServer(newUnsecured()), NewServer(newSigned(f, key.Public()))
	f.Fuzz(func(t *testing.T, message string) {
		if got, _ := signed.Begin().Step(t.Context(), []byte(message)); got.Done {
			t.Errorf("logged in without the key: %+v", got)
		}
		got, _ := unsecured.Begin().Step(t.Context(), []byte(message))
		if got.Done && (got.Principal.Name == "" || got.Expires.Before(time.Unix(testNow, 0))) {
			t.Errorf("%+v", got)
		}
	})
}

func FuzzProviderResponses(f *testing.F) {
	key := newKey(f, "k1")
	f.Add(keySetJSON(f, key, key.Public()))
	f.Add([]byte(`{"access_token":"` + unsignedToken(f, nil) + `","expires_in":"60"}`))
	f.Fuzz(func(t *testing.T, document []byte) {
		keys, _, _ := parseKeys(document)
		for _, key := range keys {
			if !key.IsPublic() {
				t.Errorf("kept a key of type %T", key.Key)
			}
		}
		if token, ok := parseTokenResponse(document, time.Unix(testNow, 0)); ok {
			if _, got, err := parseInitial([]byte(initial("n,,", token.Value, ""))); len(document) < maxMessageBytes/2 && got != token.Value {
				t.Errorf("token %q arrives as %q: %v", token.Value, got, err)
			}
		}
	})
}
