package connect

import (
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"weir/internal/ops/admin/client"
)

func newTestClient(t *testing.T, address string, props client.Properties) *Client {
	t.Helper()
	c, err := NewClient(address, props, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), secret) {
		t.Errorf("got %v, want an error with %q and without the secret", err, text)
	}
}

func TestInvalidSettingsAreNotQuoted(t *testing.T) {
	for _, format := range []string{
		"u:%s@host:8083", "ftp://u:%s@host", "http://u:%s@", "http://u:%%%s@host", "http://u:1/%s@host",
		"http://u:1?%s@host", "http://u:1#%s@host", "http://u:%s@a,http://b",
	} {
		_, err := NewClient(fmt.Sprintf(format, secret), nil, nil)
		wantError(t, err, "give one URL")
	}
	_, err := NewClient("http://host", client.Properties{"basic.auth.user.info": secret}, nil)
	wantError(t, err, "must be user:password")
	_, err = NewClient("http://u:p@host", client.Properties{"basic.auth.user.info": "u:" + secret}, nil)
	wantError(t, err, "either in the URL")
	_, err = NewClient("http://host", client.Properties{loginKey: `"u:` + secret + `"`}, nil)
	wantError(t, err, "without quotes")
	_, err = NewClient("http://host:80833", nil, nil)
	wantError(t, err, "port is above")
}

func TestUnusedSettingsAreLogged(t *testing.T) {
	for _, c := range []struct{ address, key, want string }{
		{"https://host", "ssl.truststore.type", ""},
		{"http://host", "ssl.truststore.type", "does not begin with https://"},
		{"http://host", secret, "count=1"},
	} {
		var log strings.Builder
		props := client.Properties{loginKey: "u:p", c.key: "PEM"}
		_, err := NewClient(c.address, props, slog.New(slog.NewTextHandler(&log, nil)))
		check(t, err)
		if !strings.Contains(log.String(), c.want) || c.want == "" && log.Len() > 0 {
			t.Errorf("%+v: the log is %q", c, log.String())
		}
		expectAbsent(t, log.String(), secret)
	}
}

func TestHTTPSAndBasicAuthentication(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		if user != "u" || password != secret+":/" || r.URL.Path != "/prefix/connectors" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		io.WriteString(w, "{}")
	}))
	defer server.Close()
	list := func(address string, props client.Properties) error {
		_, err := newTestClient(t, address+"/prefix/", props).listConnectors(t.Context())
		return err
	}
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	props := client.Properties{"ssl.truststore.type": "PEM", "ssl.truststore.certificates": string(authority)}
	withLogin := strings.Replace(server.URL, "//", "//u:"+secret+":%2F@", 1)
	wantError(t, list(withLogin, nil), "cannot reach")
	wantError(t, list(server.URL, props), "credentials for Connect are missing or wrong")
	if err := list(withLogin, props); err != nil {
		t.Errorf("with a login in the URL: %v", err)
	}
	props["basic.auth.user.info"] = "u:" + secret + ":/"
	if err := list(server.URL, props); err != nil {
		t.Errorf("with a login in the file: %v", err)
	}
}

func TestUnusableResponses(t *testing.T) {
	w := startMock(t)
	for want, r := range map[string]response{
		"follows no redirects": {http.StatusTemporaryRedirect, ""},
		"are rebalancing":      {http.StatusConflict, `{"message":"` + secret + `"}`},
		"HTTP status 502":      {http.StatusBadGateway, "<html>"},
		"Cannot parse":         {http.StatusOK, `["a"]`},
		"exceeds 16 MiB":       {http.StatusOK, strings.Repeat(" ", maxResponseBytes) + "{}"},
	} {
		w.respond(listRequest, r.status, r.body)
		_, err := w.client.listConnectors(t.Context())
		wantError(t, err, want)
		w.expectRequests(listRequest)
	}
}

type hangingTransport struct{}

func (hangingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	<-req.Context().Done()
	return nil, req.Context().Err()
}

func TestFewRequestsWaitForAHangingWorker(t *testing.T) {
	c := startMock(t).client
	c.transport = hangingTransport{}
	synctest.Test(t, func(t *testing.T) {
		// The fake clock advances only for waits on channels that were made within it.
		c.reads, c.changes = make(chan struct{}, cap(c.reads)), make(chan struct{}, cap(c.changes))
		for range 2 { // the second round shows that timeouts free the slots
			var waiting sync.WaitGroup
			for range maxReads {
				waiting.Go(func() { wantError(t, c.get(t.Context(), "/", nil), "no response") })
			}
			for range maxChanges {
				waiting.Go(func() { wantError(t, c.change(t.Context(), http.MethodPut, "/"), "no response") })
			}
			synctest.Wait()
			wantError(t, c.get(t.Context(), "/", nil), "Too many requests")
			wantError(t, c.change(t.Context(), http.MethodPut, "/"), "Too many requests")
			waiting.Wait()
		}
	})
}
