package network

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/testcert"
	"weir/internal/node/network/accesslog"
)

func TestEachKindOfLoginIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines strings.Builder
		accessLog := accesslog.New(slog.New(slog.NewTextHandler(&lines, nil)), clock.System{})
		accessLog.SetEnabled(true)
		start := func(security Security) pipeServer {
			security.MaxSession = time.Minute
			o := securedOptions(t, security, new(logs))
			o.AccessLog = accessLog
			return startPipeServer(t, o)
		}
		nc := start(saslSecurity()).connect()
		logIn(t, nc)
		expect(t, nc, "handshake 1 PLAIN", handshakeOK)
		expect(t, nc, "authenticate 2 alice", "NONE")

		p := newPKI(t)
		server := start(p.secure(Security{}))
		for _, cert := range []*testcert.Cert{nil, p.Issue(testcert.Spec{Name: "ana"})} {
			client := p.client(server.connect(), cert)
			write(t, client, produce(1))
			wantAnswers(t, client, 1)
		}
		synctest.Wait()
		accessLog.Flush(t.Context())
		for _, want := range []string{
			"action=login listener=" + listenerName + " mechanism=PLAIN principal=User:alice",
			"action=renew_login listener=" + listenerName + " mechanism=PLAIN principal=User:alice",
			"action=login listener=" + listenerName + ` mechanism=certificate principal="User:CN=ana"`,
		} {
			if got := lines.String(); !strings.Contains(got, want) || strings.Count(got, "\n") != 3 {
				t.Errorf("want three lines, one with %s:\n%s", want, got)
			}
		}
	})
}
