package oauth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/common/base/clock"
)

func serve(t *testing.T, c clock.Clock, handler http.HandlerFunc) Endpoint {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	u, err := url.Parse(server.URL + "/path?key=hunter2")
	check(t, err)
	return Endpoint{URL: u, Clock: c}
}

func TestKeySetReloads(t *testing.T) {
	var document atomic.Value
	var requests atomic.Int32
	c, first, second := newClock(), newKey(t, "first"), newKey(t, "second")
	document.Store(keySetJSON(t, first.Public()))
	e := serve(t, c, func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = fmt.Fprintf(w, "%s", document.Load())
	})
	e.Backoff, e.MaxBackoff = time.Second, time.Minute
	set, err := LoadKeySet(t.Context(), e, time.Hour, slog.New(slog.DiscardHandler))
	check(t, err)
	expect := func(step string, wait time.Duration, id string, keys int, total int32) {
		t.Helper()
		c.Advance(wait)
		got := set.find(t.Context(), id)
		awaitLoad(set)
		if len(got) != keys || requests.Load() != total {
			t.Fatalf("%s: %d keys after %d requests, want %d after %d", step, len(got), requests.Load(), keys, total)
		}
	}
	document.Store(keySetJSON(t, first.Public(), second.Public()))
	expect("unknown id, too soon", 0, "second", 0, 1)
	expect("known id", unknownKeyInterval, "first", 1, 1)
	expect("unknown id", 0, "second", 1, 2)
	expect("another unknown id", 0, "third", 0, 2)
	document.Store([]byte("<html>"))
	expect("outage", time.Hour, "first", 1, 3)
	expect("backoff", 0, "third", 0, 3)
	document.Store(keySetJSON(t, second.Public()))
	expect("recovery", time.Second, "third", 0, 4)
	expect("withdrawn key", 0, "first", 0, 4)
	document.Store([]byte(`{"keys":[]}`))
	c.Advance(time.Hour)
	set.find(t.Context(), "second") // starts the reload, and does not wait for it
	awaitLoad(set)
	expect("all withdrawn", 0, "second", 0, 5)
}

func TestUnusableKeySets(t *testing.T) {
	for document, want := range map[string]string{
		`{}`: `array "keys"`, `{"keys":[{"kty":"future"}]}`: "no public signing key",
		strings.Repeat(" ", maxDocumentBytes+1):             "larger than the limit",
		`{"keys":[` + strings.Repeat("1,", maxKeys) + `1]}`: "more than the limit",
	} {
		e := serve(t, newClock(), func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, document) })
		_, err := LoadKeySet(t.Context(), e, time.Hour, slog.New(slog.DiscardHandler))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.30s: %v, want %q", document, err, want)
		}
	}
}

func TestTokenEndpointRetries(t *testing.T) {
	for status, retried := range map[int]bool{503: true, 429: true, 401: false, 307: false} {
		var requests atomic.Int32
		e := serve(t, clock.System{}, func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1) == 1 {
				w.Header().Set("Location", "/elsewhere")
				_, secret, _ := r.BasicAuth()
				http.Error(w, "bad secret "+secret, status)
				return
			}
			_, _ = fmt.Fprint(w, `{"access_token":"opaque","expires_in":60}`)
		})
		e.MaxBackoff = time.Minute
		token, err := EndpointSource(e, Grant{ClientID: "id", ClientSecret: "hunter2"})(t.Context())
		if retried && (token.Value != "opaque" || token.Expires.IsZero()) {
			t.Errorf("%d: %+v, %v", status, token, err)
		}
		if !retried && (err == nil || !strings.Contains(err.Error(), "bad secret") || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%d: %v", status, err)
		}
	}
}

func TestCache(t *testing.T) {
	c, issued := newClock(), 0
	var failure error
	source := Cache(func(context.Context) (Token, error) {
		issued++
		return Token{Value: fmt.Sprint(issued), Expires: c.Now().Add(100 * time.Minute)}, failure
	}, Refresh{Factor: 0.8}, c, slog.New(slog.DiscardHandler))
	for i, step := range []struct {
		minutes time.Duration
		failure error
		want    string
	}{{0, nil, "1"}, {79, nil, "1"}, {1, nil, "2"}, {90, errors.ErrUnsupported, "2"}, {0, nil, "2"}, {10, errors.ErrUnsupported, ""}, {0, nil, "5"}} {
		c.Advance(step.minutes * time.Minute)
		failure = step.failure
		if token, err := source(t.Context()); token.Value != step.want || (err != nil) != (step.want == "") {
			t.Fatalf("step %d: %+v, %v", i, token, err)
		}
	}
}

func TestRefreshDelay(t *testing.T) {
	r := Refresh{Factor: 0.8, MinPeriod: 60, Buffer: 300}
	for lifetime, want := range map[time.Duration]time.Duration{3600: 2880, 1000: 700, 360: 60, 100: 80, 0: 0} {
		if got := r.delay(lifetime); got != want {
			t.Errorf("lifetime %d: %d, want %d", lifetime, got, want)
		}
	}
}
