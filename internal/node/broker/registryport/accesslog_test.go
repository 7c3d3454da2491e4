package registryport

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/sasl/plain"
	"weir/internal/node/network/accesslog"
)

func TestLoginIsRecordedOnceForEachConnectionAndUser(t *testing.T) {
	var lines strings.Builder
	p := bind(t, &oneListener{security: withSASL(plain.New(map[string]string{"ana": "secret", "bo": "secret"}))})
	p.o.AccessLog = accesslog.New(slog.New(slog.NewTextHandler(&lines, nil)), clock.System{})
	p.o.AccessLog.SetEnabled(true)
	for _, users := range [][]string{{"ana", "ana", "bo"}, {"ana"}} {
		r := request(http.MethodGet, "Accept", "*/*").WithContext(p.server.ConnContext(t.Context(), nil))
		wantStatus(t, p, r, http.StatusUnauthorized)
		for _, user := range users {
			r.SetBasicAuth(user, "secret")
			wantStatus(t, p, r, http.StatusOK)
		}
	}
	p.o.AccessLog.Flush(t.Context())
	got := lines.String()
	if strings.Count(got, "listener=schema-registry principal=User:ana") != 2 || strings.Count(got, "\n") != 3 {
		t.Error(got)
	}
}
