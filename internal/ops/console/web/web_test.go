package web

import (
	"context"
	"errors"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	g "maragu.dev/gomponents"

	"weir/internal/ops/admin/client"
)

// site is a router with one identity. Its handlers send no Kafka requests, so the client never dials.
type site struct {
	*Router
	t   *testing.T
	id  *Identity
	log *strings.Builder
	ran int // runs of the change at /delete
}

func newSite(t *testing.T, readOnly bool) *site {
	s := &site{t: t, log: new(strings.Builder)}
	logger := slog.New(slog.NewTextHandler(s.log, nil))
	s.Router = NewRouter(Options{ReadOnly: readOnly, Logger: logger})
	s.id = NewIdentity(Access{Principal: "alice", Bootstrap: "unused.invalid:9092"}, logger)
	t.Cleanup(s.id.Close)
	form := func(r *Request) (Page, error) {
		return Page{Title: "Delete", Body: g.Text("form of " + r.Value("name"))}, nil
	}
	s.Change("/delete", form, func(r *Request) (*Change, error) {
		name := r.Value("name")
		if name == "bad" {
			return nil, Invalid("no such thing")
		}
		return &Change{
			Title: "Delete " + name, Action: "Delete", Confirm: name, Back: "/", Immediate: r.Value("now") != "",
			Command: r.Command("topics", "--delete", "--topic", name),
			Run: func(*Request) (Result, error) {
				s.ran++
				return Result{Text: "It is gone."}, nil
			},
		}, nil
	})
	return s
}

// request checks the status and that the body has the texts. It returns the response.
func (s *site) request(method, target string, form url.Values, status int, texts ...string) *httptest.ResponseRecorder {
	s.t.Helper()
	req := httptest.NewRequest(method, target, strings.NewReader(form.Encode()))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	w := httptest.NewRecorder()
	s.Serve(withDeadlines{w}, req, s.id)
	if w.Code != status {
		s.t.Fatalf("%s %s: status %d, want %d: %s", method, target, w.Code, status, w.Body)
	}
	for _, text := range texts {
		if !strings.Contains(w.Body.String(), text) {
			s.t.Fatalf("%s %s lacks %q: %s", method, target, text, w.Body)
		}
	}
	return w
}

type withDeadlines struct{ *httptest.ResponseRecorder }

func (withDeadlines) SetWriteDeadline(time.Time) error { return nil }

// plan returns the address of a preview.
func (s *site) plan(name string) string {
	s.t.Helper()
	return s.request("POST", "/delete", url.Values{"name": {name}}, http.StatusSeeOther).Header().Get("Location")
}

func TestChangeRunsOnceAndOnlyAfterItsNameIsTyped(t *testing.T) {
	s := newSite(t, false)
	s.request("POST", "/delete", url.Values{"name": {"bad"}}, http.StatusBadRequest, "no such thing", "form of bad")
	preview := s.plan("<b>\n")
	s.request("GET", preview+"&confirm=x", nil, http.StatusOK, "weir topics --bootstrap-server unused.invalid:9092 --delete", `&lt;b&gt;\n`)
	for _, typed := range []string{"", "<b>"} {
		s.request("POST", preview, url.Values{"confirm": {typed}}, http.StatusBadRequest, "does not match")
	}
	if s.ran != 0 {
		t.Fatal("the change ran without its confirmation")
	}
	for range 2 {
		s.request("POST", preview, url.Values{"confirm": {`<b>\n`}}, http.StatusSeeOther)
	}
	s.request("GET", preview, nil, http.StatusOK, "It is gone.")
	if log := s.log.String(); s.ran != 1 || strings.Count(log, "\n") != 1 || !strings.Contains(log, "principal=alice") {
		t.Errorf("%d runs, log %q", s.ran, log)
	}
}

func TestRepeatedConfirmationDoesNotWaitForTheChange(t *testing.T) {
	s := newSite(t, false)
	var preview string
	s.Change("/slow", nil, func(*Request) (*Change, error) {
		return &Change{Run: func(*Request) (Result, error) {
			s.request("POST", preview, nil, http.StatusSeeOther) // the second click
			return Result{Text: "It is done."}, nil
		}}, nil
	})
	preview = s.request("POST", "/slow", nil, http.StatusSeeOther).Header().Get("Location")
	s.request("POST", preview, nil, http.StatusSeeOther)
	s.request("GET", preview, nil, http.StatusOK, "It is done.")
}

func TestPreviewBelongsToOneIdentity(t *testing.T) {
	s := newSite(t, false)
	preview := s.plan("a")
	s.id = newSite(t, false).id
	s.request("GET", preview, nil, http.StatusGone)
	s.request("POST", preview, url.Values{"confirm": {"a"}}, http.StatusGone)
}

func TestPreviewsAreBoundedAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, false)
		first := s.plan("a")
		for range maxDrafts {
			s.plan("b")
		}
		s.request("GET", first, nil, http.StatusGone)
		large := strings.Repeat("x", maxDraftBytes/2)
		first, second := s.plan(large), s.plan(large)
		s.request("GET", first, nil, http.StatusGone)
		s.request("GET", second, nil, http.StatusOK)
		time.Sleep(previewLifetime + time.Second)
		s.request("POST", second, url.Values{"confirm": {large}}, http.StatusGone)
	})
}

func TestReadOnlyRefusesEveryStep(t *testing.T) {
	s := newSite(t, true)
	s.request("GET", "/delete", nil, http.StatusForbidden, "read-only")
	s.request("POST", "/delete", url.Values{"name": {"a"}}, http.StatusForbidden, "read-only")
	s.request("POST", "/delete", url.Values{"name": {"a"}, "now": {"1"}}, http.StatusForbidden, "read-only")
	s.request("POST", ChangePath, nil, http.StatusForbidden, "read-only")
	if s.ran != 0 {
		t.Error("a change ran")
	}
}

func TestErrorsHaveStatusAndExplanation(t *testing.T) {
	s := newSite(t, false)
	denied := client.Refused(kerr.TopicAuthorizationFailed.Code, nil)
	invalid := client.Refused(kerr.InvalidReplicationFactor.Code, nil)
	for path, c := range map[string]struct {
		err    error
		status int
		text   string
	}{
		"/denied":  {Needs(denied, "READ on topic %s", "a"), http.StatusForbidden, "needs the right READ on topic a"},
		"/other":   {Needs(errors.New("<b>"), "READ"), http.StatusBadGateway, "&lt;b&gt;"},
		"/missing": {kerr.UnknownTopicOrPartition, http.StatusNotFound, "Not found"},
		"/factor":  {invalid, http.StatusBadRequest, "Check your input"},
		"/slow":    {context.DeadlineExceeded, http.StatusGatewayTimeout, "does not respond"},
	} {
		s.Page(path, func(*Request) (Page, error) { return Page{}, c.err })
		s.Region(path+"/region", func(*Request) (g.Node, error) { return nil, c.err })
		s.request("GET", path, nil, c.status, c.text, "<html")
		s.request("GET", path+"/region", nil, c.status, c.text)
	}
	s.request("GET", "/nowhere", nil, http.StatusNotFound, "no page at this address")
}

func TestTextCannotStartAnEvent(t *testing.T) {
	s := newSite(t, false)
	s.Stream("/stream", func(_ *Request, stream *Stream) error { return stream.Send("row", g.Text("a\r\revent: x\n\nevent: y")) })
	const want = ": open\n\nevent: row\ndata: a&#13;&#13;event: x\ndata: \ndata: event: y\n\nevent: done\ndata: \n\n"
	if got := s.request("GET", "/stream", nil, http.StatusOK).Body.String(); got != want {
		t.Errorf("got %q", got)
	}
}

func TestStreamsAreBoundedAndEndWithTheirIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, false)
		s.Stream("/stream", func(r *Request, _ *Stream) error {
			<-r.Ctx.Done()
			return nil
		})
		var streams sync.WaitGroup
		for range maxStreams {
			streams.Go(func() { s.request("GET", "/stream", nil, http.StatusOK) })
		}
		synctest.Wait()
		s.request("GET", "/stream", nil, http.StatusOK, "event: failed", "busy")
		start := time.Now()
		s.id.Close()
		streams.Wait()
		if time.Since(start) >= streamTimeout {
			t.Error("the streams outlived their identity")
		}
		s.request("GET", "/stream", nil, http.StatusUnauthorized)
	})
}

func TestCacheSharesLoadsAndIdleClientCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, false)
		loads := 0
		var used *client.Client
		s.Region("/cached", func(r *Request) (g.Node, error) {
			return Cached(r, "key", 5*time.Second, func(_ context.Context, c *client.Client) (g.Node, error) {
				time.Sleep(time.Second)
				loads, used = loads+1, c
				return g.Textf("load %d", loads), nil
			})
		})
		var viewers sync.WaitGroup
		for range 3 {
			viewers.Go(func() { s.request("GET", "/cached", nil, http.StatusOK, "load 1") })
		}
		viewers.Wait()
		s.request("POST", "/delete", url.Values{"name": {"a"}, "now": {"1"}}, http.StatusSeeOther)
		s.request("GET", "/cached", nil, http.StatusOK, "load 2")
		time.Sleep(6 * time.Second)
		s.request("GET", "/cached", nil, http.StatusOK, "load 3")
		time.Sleep(clientIdleTimeout + time.Minute)
		if used.Context().Err() == nil {
			t.Error("the idle client is still open")
		}
		s.request("GET", "/cached", nil, http.StatusOK, "load 4")
	})
}

func TestPanicInBackgroundIsAnError(t *testing.T) {
	s := newSite(t, false)
	s.Region("/panics", func(r *Request) (g.Node, error) {
		return Cached(r, "key", time.Second, func(context.Context, *client.Client) (g.Node, error) { panic("bug") })
	})
	s.request("GET", "/panics", nil, http.StatusBadGateway, "internal error")
	s.id.Close()
	if !strings.Contains(s.log.String(), "panic=bug") {
		t.Errorf("log: %s", s.log)
	}
}

func TestQuote(t *testing.T) {
	for word, want := range map[string]string{
		"g[12]": "'g[12]'", "=ls": "'=ls'", "a=b": "a=b", "[ ": "'[ '",
		"orders": "orders", "": "''", "a b'$(c)": `'a b'\''$(c)'`, "a\n'\\\xff\u202e": `$'a\x0a\x27\x5c\xff\xe2\x80\xae'`,
	} {
		if got := Quote(word); got != want {
			t.Errorf("Quote(%q) = %s, want %s", word, got, want)
		}
	}
}

func TestChangeWithUnknownOutcomeSaysSo(t *testing.T) {
	s := newSite(t, false)
	for name, c := range map[string]struct {
		run     func() error
		unknown bool
	}{
		"timeout": {func() error { return context.DeadlineExceeded }, true},
		"slow":    {func() error { return client.Refused(kerr.RequestTimedOut.Code, nil) }, true},
		"panic":   {func() error { panic("bug") }, true},
		"refused": {func() error { return kerr.PolicyViolation }, false},
	} {
		s.Change("/"+name, nil, func(*Request) (*Change, error) {
			return &Change{Run: func(*Request) (Result, error) { return Result{}, c.run() }}, nil
		})
		preview := s.request("POST", "/"+name, nil, http.StatusSeeOther).Header().Get("Location")
		func() {
			defer func() { _ = recover() }() // as net/http does
			s.request("POST", preview, nil, http.StatusSeeOther)
		}()
		result := s.request("GET", preview, nil, http.StatusOK, "tone-bad").Body.String()
		if strings.Contains(result, "may have been made") != c.unknown {
			t.Errorf("%s: %s", name, result)
		}
	}
}

func TestFormKeepsItsInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, false)
		form := func(r *Request) (Page, error) { return Page{Body: g.Text("form of " + r.Value("name"))}, nil }
		s.Change("/edited", form, func(r *Request) (*Change, error) {
			if r.Value("name") == "bad" {
				return nil, Invalid("It is bad.")
			}
			return &Change{Run: func(*Request) (Result, error) { return Result{}, Invalid("It has failed.") }}, nil
		})
		post := func(name string, status int) *httptest.ResponseRecorder {
			return s.request("POST", "/edited", url.Values{"name": {name}}, status)
		}
		link := func(page *httptest.ResponseRecorder, pattern string) string {
			return html.UnescapeString(regexp.MustCompile(pattern).FindStringSubmatch(page.Body.String())[1])
		}
		const edit = `href="([^"]*)">Edit<`
		failed := post("first", http.StatusSeeOther).Header().Get("Location")
		s.request("GET", link(s.request("GET", failed, nil, http.StatusOK), edit), nil, http.StatusOK, "form of first")
		s.request("POST", failed, nil, http.StatusSeeOther)
		result := s.request("GET", failed, nil, http.StatusOK, "It has failed.")
		s.request("GET", link(result, edit), nil, http.StatusOK, "form of first")

		refused := link(post("bad", http.StatusBadRequest), `id="page-address" href="([^"]*)"`)
		s.request("GET", refused, nil, http.StatusOK, "form of bad")
		s.request("POST", refused, nil, http.StatusGone)

		late := post("late", http.StatusSeeOther).Header().Get("Location")
		time.Sleep(previewLifetime + time.Second)
		s.request("POST", late, nil, http.StatusGone, "has expired", "form of late")
	})
}
