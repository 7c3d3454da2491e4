package scram

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	kgoscram "github.com/twmb/franz-go/pkg/sasl/scram"
	xdg "github.com/xdg-go/scram"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

const (
	// SASLprep would change this password. Apache Kafka 4.3.1 accepts it only unchanged.
	password = "p\u00aass\u00adé"
	user     = "a=b,é"
	// A token that Apache Kafka 4.3.1 issued under this secret.
	tokenSecret = "tokensecret"
	tokenID     = "6hFY-8KWRg6Ao7Jzn4p4CA"
	tokenHMAC   = "Vn4yIfBGxkysB2xOEiobfNVgLU9jGExePfis2u+oPqZn684tLmmY1HoPEbWjtfx43hG108QM/SdnjX+joSOTTQ=="
)

type testStore struct {
	credentials map[int8]Credential
	expires     time.Time
}

func (s testStore) Credential(name string, mechanism int8) (Credential, bool) {
	return s.credentials[mechanism], name == user || name == "alice"
}

func (s testStore) Token(id string) (Token, bool) {
	return Token{Owner: principal.User("owner"), Expires: s.expires}, id == tokenID
}

func newServer(t testing.TB, name, secret string, tokenLife time.Duration) sasl.Mechanism {
	store := testStore{credentials: map[int8]Credential{}, expires: time.Now().Add(tokenLife)}
	for number, hash := range map[int8]xdg.HashGeneratorFcn{1: sha256.New, 2: sha512.New} {
		client, err := hash.NewClientUnprepped(user, password, "")
		if err != nil {
			t.Fatal(err)
		}
		c, err := client.GetStoredCredentialsWithError(xdg.KeyFactors{Salt: "salt", Iters: 4096})
		if err != nil {
			t.Fatal(err)
		}
		store.credentials[number] = Credential{Salt: []byte("salt"), StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: 4096}
	}
	m, err := New(name, Options{Store: store, TokenSecret: secret, Clock: clock.System{}, Rand: rand.Reader})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// logIn fails the test if the server refuses the first message: that would tell a client which names exist.
func logIn(t *testing.T, m sasl.Mechanism, auth kgoscram.Auth) (sasl.Result, error) {
	t.Helper()
	client := auth.AsSha256Mechanism()
	if m.Name() == SHA512 {
		client = auth.AsSha512Mechanism()
	}
	session, message, err := client.Authenticate(t.Context(), "node")
	if err != nil {
		t.Fatal(err)
	}
	exchange := m.Begin()
	result, err := exchange.Step(t.Context(), message)
	if err != nil || result.Done {
		t.Fatalf("first step: %+v, %v", result, err)
	}
	if _, message, err = session.Challenge(result.Reply); err != nil {
		t.Fatal(err)
	}
	if result, err = exchange.Step(t.Context(), message); err != nil {
		return result, err
	}
	if done, _, err := session.Challenge(result.Reply); !done || !result.Done {
		t.Fatalf("the client does not accept %+v: %v", result, err)
	}
	return result, nil
}

func TestUsersAndTokens(t *testing.T) {
	for _, name := range []string{SHA256, SHA512} {
		m := newServer(t, name, tokenSecret, time.Hour)
		got, err := logIn(t, m, kgoscram.Auth{User: user, Zid: user, Pass: password})
		if err != nil || got.Principal != principal.User(user) || !got.Expires.IsZero() {
			t.Errorf("%s, user: %+v, %v", name, got, err)
		}
		got, err = logIn(t, m, kgoscram.Auth{User: tokenID, Pass: tokenHMAC, IsToken: true})
		if err != nil || got.Principal != (principal.Principal{Type: "User", Name: "owner", Token: true}) || got.Expires.IsZero() {
			t.Errorf("%s, token: %+v, %v", name, got, err)
		}
	}
}

func TestRefusalsLookTheSame(t *testing.T) {
	m := newServer(t, SHA256, tokenSecret, time.Hour)
	token := kgoscram.Auth{User: tokenID, Pass: tokenHMAC, IsToken: true}
	for _, c := range []struct {
		server sasl.Mechanism
		auth   kgoscram.Auth
		reason string
	}{
		{m, kgoscram.Auth{User: user, Pass: "passé"}, "wrong password"},
		{m, kgoscram.Auth{User: "eve", Pass: password}, "unknown user"},
		{m, kgoscram.Auth{User: tokenID, Pass: tokenHMAC}, "unknown user"},
		{m, kgoscram.Auth{User: user, Pass: password, IsToken: true}, "unknown delegation token"},
		{newServer(t, SHA256, "other", time.Hour), token, "wrong password"},
		{newServer(t, SHA256, "", time.Hour), token, "disabled"},
		{newServer(t, SHA256, tokenSecret, -time.Hour), token, "expired"},
	} {
		result, err := logIn(t, c.server, c.auth)
		refusal, ok := errors.AsType[*sasl.Refusal](err)
		if !ok || result.Done || result.Reply != nil || refusal.Message != "" || !strings.Contains(refusal.Reason, c.reason) {
			t.Errorf("%s: %+v, %#v", c.reason, result, err)
		}
	}
}

func TestUnknownUserKeepsItsSalt(t *testing.T) {
	m := newServer(t, SHA256, "", 0)
	factors := func(name string) string {
		result, err := m.Begin().Step(t.Context(), []byte("n,,n="+name+",r=abc"))
		if err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(result.Reply), ",")
		return rest
	}
	if first, again, other := factors("eve"), factors("eve"), factors("mallory"); first != again || first == other {
		t.Errorf("%s, again %s, another name %s", first, again, other)
	}
}

func TestMadeUpSaltsRevealNoName(t *testing.T) {
	salt := func(mechanism, secret, extension string) string {
		key, err := NewSaltKey(secret, "cluster", rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		m, err := New(mechanism, Options{Store: testStore{}, SaltKey: key, Clock: clock.System{}, Rand: rand.Reader})
		if err != nil {
			t.Fatal(err)
		}
		result, err := m.Begin().Step(t.Context(), []byte("n,,n=eve,r=abc"+extension))
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := base64.StdEncoding.DecodeString(strings.Split(string(result.Reply), ",")[1][len("s="):])
		if err != nil {
			t.Fatal(err)
		}
		return string(decoded)
	}
	madeUp := salt(SHA256, tokenSecret, "")
	if other := salt(SHA256, tokenSecret, ""); other != madeUp {
		t.Errorf("%q on one node, %q on another", madeUp, other)
	}
	if salt(SHA256, tokenSecret, ",tokenauth=true") == madeUp || salt(SHA512, tokenSecret, "") == madeUp {
		t.Error("an unknown name has the same salt as a token, or with another mechanism")
	}
	if first := salt(SHA256, "", ""); first == salt(SHA256, "", "") {
		t.Error("anyone can compute the salt without a token secret")
	}
	stored, err := NewSalt(rand.Reader)
	if form := regexp.MustCompile(`^[0-9a-z]{16,26}$`); err != nil || !form.Match(stored) || !form.MatchString(madeUp) {
		t.Errorf("stored %q, made up %q, %v", stored, madeUp, err)
	}
}

func TestBadFirstMessages(t *testing.T) {
	m := newServer(t, SHA256, "", 0)
	for message, want := range map[string]string{
		"": "", "y,,n=alice,r=abc": "", "n,,n=alice,r=": "", "n,,n=a=b,r=abc": "", "n,,m=x,n=alice,r=abc": "",
		"n,,n=alice,r=" + strings.Repeat("a", maxMessageBytes): "",
		"n,a=bob,n=alice,r=abc":                                "Authentication failed: Client requested an authorization id that is different from username",
	} {
		_, err := m.Begin().Step(t.Context(), []byte(message))
		if refusal, ok := errors.AsType[*sasl.Refusal](err); !ok || refusal.Message != want {
			t.Errorf("%.40q: %#v", message, err)
		}
	}
}

func TestFinalNonce(t *testing.T) {
	m := newServer(t, SHA256, "", 0)
	mac := func(key []byte, text string) []byte {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	for _, c := range []struct {
		name     string
		prefix   string
		password string
		valid    bool
	}{
		{"alice", "", password, true}, {"alice", "abc", password, true}, {"alice", "abc", "wrong", false},
		{"alice", "xyz", password, false}, {"eve", "abc", password, false},
	} {
		exchange, bare := m.Begin(), "n="+c.name+",r=abc"
		first, err := exchange.Step(t.Context(), []byte("n,,"+bare))
		if err != nil {
			t.Fatal(err)
		}
		nonce, _, _ := strings.Cut(string(first.Reply[len("r="):]), ",")
		salted, err := pbkdf2.Key(sha256.New, c.password, []byte("salt"), 4096, sha256.Size)
		if err != nil {
			t.Fatal(err)
		}
		unproven, proof := "c=biws,r="+c.prefix+nonce, mac(salted, "Client Key")
		transcript, stored := bare+","+string(first.Reply)+","+unproven, sha256.Sum256(proof)
		subtle.XORBytes(proof, proof, mac(stored[:], transcript))
		final := []byte(unproven + ",p=" + base64.StdEncoding.EncodeToString(proof))
		result, err := exchange.Step(t.Context(), final)
		signature := "v=" + base64.StdEncoding.EncodeToString(mac(mac(salted, "Server Key"), transcript))
		if result.Done != c.valid || (err == nil) != c.valid || c.valid && string(result.Reply) != signature {
			t.Errorf("%+v: %+v, %v", c, result, err)
		}
		replay := m.Begin()
		if _, err := replay.Step(t.Context(), []byte("n,,"+bare)); err != nil {
			t.Fatal(err)
		}
		if _, err := replay.Step(t.Context(), final); err == nil {
			t.Errorf("%+v: a replay was accepted", c)
		}
	}
}

func FuzzExchange(f *testing.F) {
	proof := base64.StdEncoding.EncodeToString(make([]byte, sha256.Size))
	f.Add("n,,n=alice,r=abc", "c=biws,r=NONCE,p="+proof)
	f.Add("n,,n=eve,r=abc,tokenauth=true", "c=biws,r=abcNONCE,p="+proof)
	m := newServer(f, SHA256, tokenSecret, time.Hour)
	f.Fuzz(func(t *testing.T, first, final string) {
		exchange := m.Begin()
		result, err := exchange.Step(t.Context(), []byte(first))
		if err == nil && !result.Done {
			nonce, _, _ := strings.Cut(string(result.Reply[len("r="):]), ",")
			result, err = exchange.Step(t.Context(), []byte(strings.Replace(final, "NONCE", nonce, 1)))
		}
		if _, refused := errors.AsType[*sasl.Refusal](err); !refused || result.Done {
			t.Errorf("%+v, %v", result, err)
		}
	})
}
