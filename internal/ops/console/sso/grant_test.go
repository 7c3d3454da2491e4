package sso

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/oauth2"
)

func hourToken(name string) *oauth2.Token {
	return &oauth2.Token{AccessToken: name, RefreshToken: name, Expiry: time.Now().Add(time.Hour)}
}

func wantToken(t *testing.T, g *Grant, want string, wantErr error) {
	t.Helper()
	got, err := g.Token(t.Context())
	if got != want || !errors.Is(err, wantErr) {
		t.Errorf("got %q, %v; want %q, %v", got, err, want, wantErr)
	}
}

func TestConcurrentRequestsShareOneRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var renewals atomic.Int32
		g := newGrant(hourToken("a"), func(old string) (*oauth2.Token, error) {
			renewals.Add(1)
			time.Sleep(2 * slowRenewal)
			return hourToken(old + "a"), nil
		}, slog.New(slog.DiscardHandler))
		wantToken(t, g, "a", nil)
		time.Sleep(time.Hour)
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		_, err := g.Token(cancelled)
		wantError(t, err, "canceled")
		var requests sync.WaitGroup
		for range 20 {
			requests.Go(func() { wantToken(t, g, "aa", nil) })
		}
		requests.Wait()
		time.Sleep(31 * time.Minute)
		wantToken(t, g, "aa", nil) // the provider is slow, and this token is still valid
		time.Sleep(time.Minute)
		wantToken(t, g, "aaa", nil)
		if renewals.Load() != 2 {
			t.Errorf("%d renewals, want 2", renewals.Load())
		}
	})
}

func TestGrantSurvivesAnOutageButNoRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		var failure error = &oauth2.RetrieveError{
			Response: &http.Response{StatusCode: http.StatusBadGateway}, Body: []byte("first"),
		}
		refresh := func(string) (*oauth2.Token, error) { return hourToken("second"), failure }
		g := newGrant(hourToken("first"), refresh, slog.New(slog.NewTextHandler(&log, nil)))
		time.Sleep(31 * time.Minute)
		wantToken(t, g, "first", nil)
		wantToken(t, g, "first", nil)
		if strings.Count(log.String(), "failed") != 1 || strings.Contains(log.String(), "first") {
			t.Errorf("want one failure and no token in %s", &log)
		}
		time.Sleep(time.Hour)
		_, err := g.Token(t.Context())
		wantError(t, err, "status 502")
		failure = nil
		time.Sleep(renewalRetryDelay)
		wantToken(t, g, "second", nil)
		failure = &oauth2.RetrieveError{ErrorCode: "invalid_grant"}
		time.Sleep(31 * time.Minute)
		wantToken(t, g, "", ErrEnded)
	})
}

func TestOnlyARefusalOfTheUserEndsAGrant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for code, ends := range map[string]bool{
			"interaction_required": true, "login_required": true, "consent_required": true, "access_denied": true,
			"temporarily_unavailable": false, "invalid_client": false,
		} {
			failure := &oauth2.RetrieveError{ErrorCode: code, Response: &http.Response{}}
			refresh := func(string) (*oauth2.Token, error) { return nil, failure }
			g := newGrant(hourToken("a"), refresh, slog.New(slog.DiscardHandler))
			time.Sleep(31 * time.Minute)
			_, err := g.Token(t.Context())
			if errors.Is(err, ErrEnded) != ends {
				t.Errorf("after %s, the error is %v", code, err)
			}
		}
	})
}

func TestGrantWithoutRefreshTokenEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGrant(&oauth2.Token{AccessToken: "a"}, nil, nil)
		time.Sleep(assumedLifetime - time.Second)
		wantToken(t, g, "a", nil)
		time.Sleep(time.Second)
		wantToken(t, g, "", ErrEnded)
	})
}

func TestConfirmationNeedsTheProvider(t *testing.T) {
	var response error
	g := newGrant(hourToken("a"), func(string) (*oauth2.Token, error) { return hourToken("b"), response },
		slog.New(slog.DiscardHandler))
	response = errors.New("no route")
	wantError(t, g.Confirm(t.Context()), "no route")
	wantToken(t, g, "a", nil)
	response = nil
	if err := g.Confirm(t.Context()); err != nil {
		t.Error(err)
	}
	wantToken(t, g, "b", nil)
}
