package oauth

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"weir/internal/common/security/sasl"
)

// pollAndWait returns when the reload that a poll has started, if any, has ended.
func pollAndWait(t *testing.T, set *KeySet) {
	NewServer(Signed{Keys: set}).(sasl.Poller).Poll(t.Context())
	awaitLoad(set)
}

// awaitLoad returns when no reload runs.
func awaitLoad(set *KeySet) {
	set.mu.Lock()
	done := set.loading
	set.mu.Unlock()
	if done != nil {
		<-done
	}
}

func TestWithdrawnKeyIsDroppedWithoutALogin(t *testing.T) {
	var document atomic.Value
	var log strings.Builder
	c := newClock()
	document.Store(keySetJSON(t, jose.JSONWebKey{Key: newKey(t, "").Key, KeyID: "old"}))
	e := serve(t, c, func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintf(w, "%s", document.Load()) })
	e.Backoff, e.MaxBackoff = time.Second, time.Second
	set, err := LoadKeySet(t.Context(), e, time.Hour, slog.New(slog.NewTextHandler(&log, nil)))
	check(t, err)
	document.Store([]byte("outage"))
	for _, wait := range []time.Duration{time.Hour, time.Second, time.Second} {
		c.Advance(wait)
		pollAndWait(t, set)
	}
	if len(set.find(t.Context(), "old")) != 1 || strings.Count(log.String(), "cannot reload") != 1 {
		t.Fatalf("an outage must keep the key, and be logged once:\n%s", &log)
	}
	document.Store(keySetJSON(t, newKey(t, "new")))
	c.Advance(time.Second)
	pollAndWait(t, set)
	if len(set.find(t.Context(), "old")) != 0 {
		t.Error("the withdrawn key is still accepted")
	}
}

func TestOnlyUnknownKeysWaitForAReloadThatHangs(t *testing.T) {
	c, known, next := newClock(), newKey(t, "known"), newKey(t, "next")
	var hangs atomic.Bool
	released := make(chan struct{})
	e := serve(t, c, func(w http.ResponseWriter, _ *http.Request) {
		keys := []jose.JSONWebKey{known}
		if hangs.Load() {
			<-released
			keys = append(keys, next)
		}
		_, _ = w.Write(keySetJSON(t, keys...))
	})
	defer close(released)
	set, err := LoadKeySet(t.Context(), e, time.Hour, slog.New(slog.DiscardHandler))
	check(t, err)
	hangs.Store(true)
	c.Advance(time.Hour)
	for id, waits := range map[string]bool{"known": false, "": false, "next": true} {
		if done := set.reloadIfDue(t.Context(), id); (done != nil) != waits {
			t.Errorf("key id %q: waits is %t", id, !waits)
		}
	}
	released <- struct{}{}
	if len(set.find(t.Context(), "next")) != 1 {
		t.Error("the new key is not found")
	}
}

func TestTheFirstLoginSeesThatAFileHasWithdrawnItsKey(t *testing.T) {
	c, path := newClock(), t.TempDir()+"/keys.json"
	check(t, os.WriteFile(path, keySetJSON(t, newKey(t, "old")), 0o600))
	e := Endpoint{URL: &url.URL{Scheme: "file", Path: path}, Clock: c}
	set, err := LoadKeySet(t.Context(), e, time.Hour, slog.New(slog.DiscardHandler))
	check(t, err)
	check(t, os.WriteFile(path, keySetJSON(t, newKey(t, "new")), 0o600))
	c.Advance(fileInterval)
	if len(set.find(t.Context(), "old")) != 0 {
		t.Error("the withdrawn key is accepted")
	}
}

func TestKeyForms(t *testing.T) {
	private, err := rsa.GenerateKey(rand.Reader, minRSABits)
	check(t, err)
	ec := newKey(t, "").Key.(*ecdsa.PrivateKey)
	point, err := ec.PublicKey.Bytes()
	check(t, err)
	url, standard := base64.RawURLEncoding.EncodeToString, base64.StdEncoding.EncodeToString
	cases := map[string]struct {
		members claims
		cause   string
	}{
		"x5t":       {claims{"x5t": "00ff=", "x5t#S256": 5}, ""},
		"x5c":       {claims{"x5c": []string{"AAAA"}, "x5u": ":"}, ""},
		"standard":  {claims{"n": standard(private.N.Bytes())}, ""},
		"sign-byte": {claims{"n": url(append([]byte{0}, private.N.Bytes()...))}, ""},
		"family":    {claims{"alg": "RSA", "key_ops": []string{"verify"}}, ""},
		"ec":        {claims{"kty": "EC", "crv": "P-256", "x": standard(append([]byte{0}, point[1:33]...)), "y": url(point[33:])}, ""},
		"encrypt":   {claims{"key_ops": []string{"encrypt"}}, notForSignatures},
		"oaep":      {claims{"alg": "RSA-OAEP"}, notForSignatures},
		"short":     {claims{"n": url(private.N.Bytes()[:128])}, "1024 bits"},
		"damaged":   {claims{"n": "*"}, "not base64"},
		"no-n":      {claims{"n": nil}, "missing n/e"},
		"secret":    {claims{"kty": "oct", "k": "AAAA"}, "its type"},
	}
	var keys []claims
	for id, c := range cases {
		key := claims{"kty": "RSA", "kid": id, "n": url(private.N.Bytes()), "e": "AQAB"}
		maps.Copy(key, c.members)
		keys = append(keys, key)
	}
	var log strings.Builder
	v := newSigned(t, newKey(t, ""))
	e := serve(t, v.Clock, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(claims{"keys": keys}) })
	v.Keys, err = LoadKeySet(t.Context(), e, time.Hour, slog.New(slog.NewTextHandler(&log, nil)))
	check(t, err)
	_, err = v.Keys.load(t.Context()) // does not repeat the log lines
	check(t, err)
	for id, c := range cases {
		token := signedToken(t, jose.RS256, jose.JSONWebKey{Key: private, KeyID: id}, nil)
		if id == "ec" {
			token = signedToken(t, jose.ES256, jose.JSONWebKey{Key: ec, KeyID: id}, nil)
		}
		if _, err := v.Validate(t.Context(), token); (err == nil) != (c.cause == "") {
			t.Errorf("%s: %v", id, err)
		}
		lines := strings.Split(log.String(), "kid="+id+" ")[1:]
		if len(lines) != min(len(c.cause), 1) || c.cause != "" && !strings.Contains(strings.Split(lines[0], "\n")[0], c.cause) {
			t.Errorf("%s: want the cause %q in:\n%s", id, c.cause, &log)
		}
	}
}

func TestKeysArriveAfterTheStart(t *testing.T) {
	key, c := newKey(t, "k"), newClock()
	var document atomic.Value
	document.Store([]byte("outage"))
	e := serve(t, c, func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintf(w, "%s", document.Load()) })
	e.Backoff, e.MaxBackoff = time.Second, time.Second
	v := newSigned(t, key)
	v.Keys = OpenKeySet(t.Context(), e, time.Hour, slog.New(slog.DiscardHandler))
	token := signedToken(t, jose.ES256, key, nil)
	for _, next := range [][]byte{[]byte(`{"keys":[]}`), keySetJSON(t, key)} {
		if _, err := v.Validate(t.Context(), token); !errors.Is(err, sasl.ErrUnavailable) {
			t.Fatalf("without keys: %v", err)
		}
		document.Store(next)
		c.Advance(time.Second)
		pollAndWait(t, v.Keys)
	}
	check(t, v.Keys.checkPresent())
	_, err := v.Validate(t.Context(), token)
	check(t, err)
	_, err = v.Validate(t.Context(), signedToken(t, jose.ES256, newKey(t, "other"), nil))
	if err == nil || errors.Is(err, sasl.ErrUnavailable) {
		t.Errorf("an unknown key must be a refusal: %v", err)
	}
}
