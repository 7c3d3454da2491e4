package subjects

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/registrytest"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/web"
)

func FuzzDiffKeepsBothSides(f *testing.F) {
	f.Add("", "a")
	f.Add("abcabba", "cbabac")
	f.Add("x"+strings.Repeat("ab", 600)+"y", "x"+strings.Repeat("ba", 600)+"y")
	f.Fuzz(func(t *testing.T, a, b string) {
		var before, after string
		for _, r := range diff(strings.Split(a, ""), strings.Split(b, "")) {
			if r.change != added {
				before += strings.Join(r.lines, "")
			}
			if r.change != removed {
				after += strings.Join(r.lines, "")
			}
		}
		if before != a || after != b {
			t.Errorf("got %q and %q", before, after)
		}
	})
}

func TestPages(t *testing.T) {
	registry, failure := sr.NewClient(sr.URLs(registrytest.Start(t)))
	c := pagetest.New(t, "127.0.0.1:1", func(r *web.Router) {
		Register(r, Registry{Shared: true, Open: func(*web.Request) (*sr.Client, error) { return registry, failure }})
	})
	c.Expect(c.Get(listPath), "No subjects")
	for _, fields := range []string{"\n  int32 a = 1;\n  int32 b = 2;\n", "\n  int32 b = 2;\n  int32 c = 3;\n"} {
		s := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message M {` + fields + `}`}
		if _, err := registry.CreateSchema(t.Context(), "a/b", s); err != nil {
			t.Fatal(err)
		}
	}
	const page = subjectPath + "?name=a%2Fb"
	c.Expect(c.Get(listPath), page)
	c.Expect(c.Get(page), "2 versions", "BACKWARD", "from version 1 to 2", "<del>-   int32 a = 1;</del><span>    int32 b = 2;</span><ins>+   int32 c = 3;</ins>")
	c.Expect(c.Get(page+"&version=1&base=2"), "<ins>+   int32 a = 1;</ins>")
	c.Expect(c.Get(page+"&base=2"), "are the same")
	c.Expect(c.Get(page+"&version=3"), "Not found")
	failure = schemas.ErrNoRegistry
	c.Expect(c.Get(listPath), "weir.registry.listener")
}

func TestRegistryDenialIsShownAsADenial(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error_code":40301,"message":"no right on orders"}`, http.StatusForbidden)
	}))
	defer server.Close()
	open := func(*web.Request) (*sr.Client, error) { return sr.NewClient(sr.URLs(server.URL)) }
	c := pagetest.New(t, "127.0.0.1:1", func(r *web.Router) { Register(r, Registry{Shared: true, Open: open}) })
	c.Expect(c.Get(subjectPath+"?name=orders-value"), "Not authorized", "no right on orders")
}
