package service

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/addon/registry"
)

func TestReplaceWildcard(t *testing.T) {
	for bound, want := range map[string]string{
		"http://:1": "http://a:1", "http://0.0.0.0:1": "http://a:1", "https://[::]:1": "https://a:1", "http://b:1": "http://b:1",
	} {
		if got, err := replaceWildcard(bound, "a"); got != want || err != nil {
			t.Errorf("%s: got %s, %v", bound, got, err)
		}
	}
}

func TestLoopbackOfAnotherMachineIsRefused(t *testing.T) {
	for args, want := range map[[3]string]bool{
		{"http://127.0.0.1:1", "a", "b"}:                 false,
		{"http://127.0.0.1:1", "a", "a"}:                 true,
		{"http://localhost:1", "127.0.0.2", "127.0.0.3"}: true,
		{"http://a:1", "a", "b"}:                         true,
	} {
		if err := checkReachable(args[0], args[1], args[2]); (err == nil) != want {
			t.Errorf("%v: %v", args, err)
		}
	}
}

func TestDeletionIsRepeatedOnlyIfItCannotHaveRun(t *testing.T) {
	for _, c := range []struct {
		method   string
		err      error // nil: the broker responds that it does not lead
		repeated bool
	}{
		{http.MethodPost, io.EOF, true},
		{http.MethodDelete, io.EOF, false},
		{http.MethodDelete, &net.OpError{Op: "dial", Err: io.EOF}, true},
		{http.MethodDelete, nil, true},
	} {
		const path = "/subjects/a%2Fb/versions/latest?permanent=true"
		s := New(Options{RoundTrip: func(r *http.Request) (*http.Response, error) {
			if r.URL.String() != "http://leader:1"+path {
				t.Errorf("forwarded to %s", r.URL)
			}
			return &http.Response{StatusCode: http.StatusInternalServerError, Body: io.NopCloser(strings.NewReader(`{"error_code":50004}`))}, c.err
		}})
		_, err := s.relay(t.Context(), "http://leader:1", httptest.NewRequest(c.method, path, nil), nil)
		if err == nil || errors.As(err, new(*registry.Error)) == c.repeated {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
