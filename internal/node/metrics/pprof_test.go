package metrics

import (
	"net/http"
	"os"
	"strings"
	"testing"
)

func TestPprofIsOptInAndHidesTheCommandLine(t *testing.T) {
	off := serve(t, New(), nil)
	on, err := Serve("127.0.0.1:0", New(), Routes{Pprof: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"", "heap", "goroutine?debug=1", "trace?seconds=0.01"} {
		if code, _ := get(t, off, "/debug/pprof/"+path); code != http.StatusNotFound {
			t.Errorf("off, %q: status %d", path, code)
		}
		if code, body := get(t, on, "/debug/pprof/"+path); code != http.StatusOK || body == "" {
			t.Errorf("on, %q: status %d, %d bytes", path, code, len(body))
		}
	}
	if code, body := get(t, on, "/debug/pprof/cmdline"); code != http.StatusNotFound || strings.Contains(body, os.Args[0]) {
		t.Errorf("cmdline: status %d, %q", code, body)
	}
	if err := on.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
}
