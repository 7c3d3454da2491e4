// Package pagetest requests the pages of console areas in tests, without a server or a browser.
package pagetest

import (
	"context"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// Console serves areas to one viewer.
type Console struct {
	Client *client.Client // separate from the pages' own

	t        testing.TB
	router   *web.Router
	identity *web.Identity
}

// New returns a console for a cluster. It is closed when the test ends.
func New(t testing.TB, bootstrap string, register func(*web.Router)) *Console {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	c := &Console{t: t, router: web.NewRouter(web.Options{Logger: logger})}
	c.identity = web.NewIdentity(web.Access{Bootstrap: bootstrap, Properties: client.Properties{}}, logger)
	t.Cleanup(c.identity.Close)
	register(c.router)
	var err error
	if c.Client, err = c.identity.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Client.Close)
	return c
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	c.router.Serve(w, req, c.identity)
}

// recorder accepts the write deadlines that streams set. It never blocks, so none can pass.
type recorder struct{ *httptest.ResponseRecorder }

func (recorder) SetWriteDeadline(time.Time) error { return nil }

// Get returns the body of a page or a whole stream.
func (c *Console) Get(address string) string {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	w := recorder{httptest.NewRecorder()}
	c.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, address, nil))
	return w.Body.String()
}

// Post submits a form, given as name and value pairs, and returns the body of the page that it leads to.
func (c *Console) Post(path string, pairs ...string) string {
	form := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	req := httptest.NewRequestWithContext(c.t.Context(), http.MethodPost, path, strings.NewReader(form.Encode()))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	w := httptest.NewRecorder()
	if c.ServeHTTP(w, req); w.Code == http.StatusSeeOther {
		return c.Get(w.Header().Get("Location"))
	}
	return w.Body.String()
}

// Confirm confirms the change on a preview page, typing name, and returns the result page.
func (c *Console) Confirm(preview, name string) string {
	c.t.Helper()
	_, rest, ok := strings.Cut(preview, `name="id" value="`)
	if !ok {
		c.t.Fatalf("not a preview: %s", preview)
	}
	id, _, _ := strings.Cut(rest, `"`)
	return c.Post("/change", "id", id, ui.ConfirmField, name)
}

// Expect fails the test unless the body holds all the texts.
func (c *Console) Expect(body string, texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		if !strings.Contains(html.UnescapeString(body), text) {
			c.t.Fatalf("%q is missing in: %s", text, body)
		}
	}
}

// Await requests a page until it holds a text, because brokers learn of changes a little later.
func (c *Console) Await(address, text string) {
	c.t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(30 * time.Second); ; <-tick.C {
		if body := c.Get(address); strings.Contains(html.UnescapeString(body), text) || time.Now().After(end) {
			c.Expect(body, text)
			return
		}
	}
}
