package sso

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/oauth2"
)

func TestRevocationTakesTheTokenOfARunningRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGrant(hourToken("old"), func(string) (*oauth2.Token, error) {
			time.Sleep(time.Second)
			return hourToken("new"), nil
		}, slog.New(slog.DiscardHandler))
		revoked := ""
		g.revoke = func(_ context.Context, token string) error {
			revoked += token
			return nil
		}
		time.Sleep(45 * time.Minute)
		g.startRenewalIfDue()
		g.Revoke()
		if revoked != "new" {
			t.Errorf("revoked %q", revoked)
		}
		wantToken(t, g, "", ErrEnded)
	})
}
