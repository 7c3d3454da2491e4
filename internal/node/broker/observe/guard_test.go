package observe

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/sasl"
	"weir/internal/common/security/sasl/plain"
	"weir/internal/node/metrics"
	"weir/internal/node/network"
)

type onlyListener struct{ network.Security }

func (l onlyListener) ClientListeners() []network.Listener {
	return []network.Listener{{Name: "A", Security: l.Security}}
}

func (l onlyListener) SecurityOf(string) (network.Security, bool) { return l.Security, true }

type allowAll struct{}

func (allowAll) Allows(acl.Subject, kmsg.ACLOperation, kmsg.ACLResourceType, string) bool {
	return true
}

func guardOptions(t *testing.T, settings string, s network.Security) GuardOptions {
	t.Helper()
	const authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
	static, _, err := config.Load("f", []byte(authorizer+settings), nil)
	if err != nil {
		t.Fatal(err)
	}
	caughtUp := make(chan struct{})
	close(caughtUp)
	return GuardOptions{
		Static: static, Node: &config.Node{Broker: true}, Listeners: onlyListener{s}, Authorizer: allowAll{},
		CaughtUp: caughtUp, Logger: slog.New(slog.DiscardHandler),
	}
}

func requireHidden(t *testing.T, g *Guard, user string, want metrics.Hidden) {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
	if user != "" {
		r.SetBasicAuth(user, "b")
	}
	if got, ok := g.Admit(httptest.NewRecorder(), r); !ok || got != want {
		t.Errorf("as %q: got %q, %v; want %q", user, got, ok, want)
	}
}

func mustGuard(t *testing.T, o GuardOptions) *Guard {
	t.Helper()
	g, err := NewGuard(o)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func withPassword() network.Security {
	return network.Security{Mechanisms: []sasl.Mechanism{plain.New(map[string]string{"a": "b"})}}
}

// User:ANONYMOUS is often a super user, for the sake of a listener that only the nodes can reach.
func TestOpenListenerShowsNamesOnlyIfItIsNamed(t *testing.T) {
	requireHidden(t, mustGuard(t, guardOptions(t, "", network.Security{})), "", metrics.NoLogin)
	requireHidden(t, mustGuard(t, guardOptions(t, listenerNameKey+"=A", network.Security{})), "", "")
	if _, err := NewGuard(guardOptions(t, listenerNameKey+"=B", network.Security{})); err == nil {
		t.Error("an unknown listener was accepted")
	}
}

func TestStartingBrokerRefusesNoScrape(t *testing.T) {
	o := guardOptions(t, "", withPassword())
	o.CaughtUp = make(chan struct{})
	requireHidden(t, mustGuard(t, o), "a", "")
	requireHidden(t, mustGuard(t, o), "not loaded yet", metrics.NodeStarting)
}

func TestWarnsOnlyWhileNoScrapeLogsIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		o := guardOptions(t, "", withPassword())
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		g := mustGuard(t, o)
		for range 40 {
			requireHidden(t, g, "", metrics.NoLogin)
			time.Sleep(15 * time.Second)
			requireHidden(t, g, "a", "")
		}
		if log.Len() > 0 {
			t.Errorf("beside a scraper with a login: %s", &log)
		}
		for range 40 {
			requireHidden(t, g, "", metrics.NoLogin)
			time.Sleep(15 * time.Second)
		}
		if n := strings.Count(log.String(), "scraped without a login"); n != 5 {
			t.Errorf("%d warnings in ten minutes, want 5", n)
		}
	})
}
