package console

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/registrytest"
)

func TestRegistrySettingsReachTheDecoder(t *testing.T) {
	var lastUser atomic.Value
	handler := registrytest.NewHandler()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, _, _ := r.BasicAuth()
		lastUser.Store(user)
		handler.ServeHTTP(w, r)
	}))
	defer registry.Close()
	write := func(lines ...string) string {
		file := filepath.Join(t.TempDir(), "client.properties")
		if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	settings := write("security.protocol=SASL_PLAINTEXT", "schema.registry.url="+registry.URL, "basic.auth.user.info=tool:x")
	signInCluster, err := ClusterOfTool("127.0.0.1:1", settings, true, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	own := write("basic.auth.user.info=own:x")
	for want, o := range map[string]Options{"tool": {}, "own": {SchemaRegistry: registry.URL, RegistryConfig: own}} {
		s, err := newRegistrySource(o, signInCluster)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.client.CreateSchema(t.Context(), "s", sr.Schema{Schema: `"int"`}); err != nil || lastUser.Swap("") != want {
			t.Fatalf("the client is not %s: %v", want, err)
		}
		if v := s.decoder.Decode(t.Context(), &kgo.Record{Value: []byte{0, 0, 0, 0, 1, 0}}).Value; v.Err != nil || lastUser.Load() != want {
			t.Errorf("the registry saw the user %s, want %s: %v", lastUser.Load(), want, v.Err)
		}
	}
	if _, err := newRegistrySource(Options{RegistryConfig: own}, Cluster{}); err == nil || !strings.Contains(err.Error(), "needs schema.registry.url") {
		t.Errorf("a file without a URL gives %v", err)
	}
}
