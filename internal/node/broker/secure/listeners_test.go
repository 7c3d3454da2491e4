package secure

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/security/sasl"
	"weir/internal/common/security/tlsconfig"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
)

type polledMechanism struct {
	sasl.Mechanism
	polls chan struct{}
}

func (m polledMechanism) Poll(context.Context) { m.polls <- struct{}{} }

func TestMechanismsArePolledUntilTheirListenerCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := clock.NewManual(time.Now()), polledMechanism{polls: make(chan struct{}, 10)}
		sec := New(Options{Clock: c, TLSLogger: slog.New(slog.DiscardHandler)})
		sec.open.set(openListener{Listener: config.Listener{Name: "A"}, security: network.Security{Mechanisms: []sasl.Mechanism{m}}})
		go sec.WatchFiles(t.Context())
		for range 2 {
			synctest.Wait()
			c.Advance(tlsconfig.PollInterval)
			synctest.Wait()
			if len(m.polls) != 1 {
				t.Errorf("%d polls, want 1", len(m.polls))
			}
			sec.forget("A")
		}
	})
}

type hangingMechanism struct{ sasl.Mechanism }

func (hangingMechanism) Poll(ctx context.Context) { <-ctx.Done() }

func TestTokensAreRevokedWhileAReloadHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clock.NewManual(time.Now())
		sec := New(Options{Clock: c, TLSLogger: slog.New(slog.DiscardHandler)})
		sec.open.set(openListener{security: network.Security{Mechanisms: []sasl.Mechanism{hangingMechanism{}}}})
		store := &sec.logins.credentials
		store.applied = image.New()
		go sec.WatchFiles(t.Context())
		go sec.WatchGrants(t.Context())
		for round := range 3 {
			synctest.Wait()
			store.mu.Lock()
			grant := store.tokens.open("removed")
			store.mu.Unlock()
			c.Advance(tlsconfig.PollInterval)
			synctest.Wait()
			if grant.Err() == nil {
				t.Errorf("the token outlives round %d", round)
			}
		}
	})
}
