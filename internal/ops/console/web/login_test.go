package web

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

type brokerState int

const (
	accepting brokerState = iota
	refusing
	down
	frozen
	slow // accepts after seconds
)

// loginCluster is three brokers that only take logins, and a session that is in use.
type loginCluster struct {
	*Identity
	lock   sync.Mutex
	states map[string]brokerState
	logins int
}

func newLoginCluster(t *testing.T, a, b, c brokerState) *loginCluster {
	cluster := &loginCluster{}
	cluster.set(a, b, c)
	access := Access{Login: plain.Auth{}.AsMechanism(), Brokers: []string{"a", "b", "c"}, Seeds: []string{"a"}}
	cluster.Identity = NewIdentity(access, slog.New(slog.DiscardHandler))
	cluster.users = 1
	cluster.WatchLogin(nil, func() {})
	cluster.login.brokers.logIn = cluster.logIn
	t.Cleanup(cluster.Close)
	return cluster
}

func (l *loginCluster) set(a, b, c brokerState) {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.states = map[string]brokerState{"a": a, "b": b, "c": c}
}

func (l *loginCluster) logIn(ctx context.Context, address string) ([]string, error) {
	l.lock.Lock()
	states := l.states
	l.logins++
	l.lock.Unlock()
	delay := map[brokerState]time.Duration{frozen: time.Hour, slow: 6 * time.Second}[states[address]]
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(delay + time.Millisecond):
	}
	err := map[brokerState]error{refusing: kerr.SaslAuthenticationFailed, down: io.EOF}[states[address]]
	return slices.Sorted(maps.Keys(states)), err
}

func (l *loginCluster) countLogins() int {
	l.lock.Lock()
	defer l.lock.Unlock()
	return l.logins
}

func TestLoginVerdicts(t *testing.T) {
	type states = [3]brokerState
	const young, old = time.Duration(0), time.Minute
	all := states{accepting, accepting, accepting}
	first, none := states{accepting, down, down}, states{down, down, down}
	for name, c := range map[string]struct {
		before    states
		age       time.Duration
		after     states
		ends      bool
		mayChange bool
	}{
		"healthy":                       {all, young, all, false, true},
		"revoked":                       {all, young, states{refusing, refusing, refusing}, true, false},
		"revoked beside a dead broker":  {all, young, states{down, refusing, refusing}, true, false},
		"revoked beside a frozen one":   {all, young, states{frozen, refusing, refusing}, true, false},
		"revoked beside a stale one":    {all, young, states{accepting, refusing, refusing}, true, false},
		"revoked, only newcomers reply": {first, old, states{down, refusing, refusing}, true, false},
		"revoked, the witness frozen":   {first, old, states{frozen, refusing, refusing}, true, false},
		"revoked before any check":      {none, young, states{refusing, refusing, refusing}, true, false},
		"two brokers behind":            {first, old, states{accepting, refusing, refusing}, false, true},
		"behind, and the witness down":  {first, young, states{down, refusing, refusing}, false, false},
		"all down":                      {all, old, states{down, down, down}, false, false},
		"all frozen":                    {all, old, states{frozen, frozen, frozen}, false, false},
		"all slow":                      {all, old, states{slow, slow, slow}, false, true},
		"one left":                      {all, old, states{frozen, down, accepting}, false, true},
	} {
		for _, changesAtOnce := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				l := newLoginCluster(t, c.before[0], c.before[1], c.before[2])
				l.IsRevoked(t.Context())
				time.Sleep(c.age)
				l.set(c.after[0], c.after[1], c.after[2])
				if !changesAtOnce {
					time.Sleep(5 * time.Second)
					if l.revoked.Load() != c.ends {
						t.Errorf("%s: after five seconds, ended is %t", name, !c.ends)
					}
				}
				err := l.confirmLogin(t.Context())
				if (err == nil) != c.mayChange || errors.Is(err, ErrRevoked) != c.ends {
					t.Errorf("%s: a change gets %v", name, err)
				}
			})
		}
	}
}

func TestPagesDoNotWaitForFrozenBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLoginCluster(t, accepting, accepting, accepting)
		l.IsRevoked(t.Context())
		l.set(frozen, frozen, frozen)
		for range 100 {
			time.Sleep(400 * time.Millisecond)
			start := time.Now()
			if l.IsRevoked(t.Context()) || time.Since(start) > 0 {
				t.Fatalf("the session has ended, or a page has waited for %s", time.Since(start))
			}
		}
	})
}

func TestLoginsDoNotGrowWithRequests(t *testing.T) {
	for _, state := range []brokerState{accepting, slow, frozen} {
		synctest.Test(t, func(t *testing.T) {
			l := newLoginCluster(t, state, state, state)
			var pages sync.WaitGroup
			for range 100 {
				pages.Go(func() {
					for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(400 * time.Millisecond) {
						l.IsRevoked(t.Context())
					}
				})
			}
			pages.Wait()
			if got := l.countLogins(); got > 36 {
				t.Errorf("state %d: %d logins in a minute", state, got)
			}
		})
	}
}

func TestIdleSessionIsCheckedWhenItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLoginCluster(t, refusing, refusing, refusing)
		l.mu.Lock()
		l.users = 0
		l.mu.Unlock()
		time.Sleep(time.Minute)
		if got := l.countLogins(); got > 0 {
			t.Errorf("an idle session has logged in %d times", got)
		}
		if !l.IsRevoked(t.Context()) {
			t.Error("its next page is served")
		}
	})
}
