package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"

	"weir/internal/addon/tier/store"
)

// fakeBucket allows no deletion, and treats If-None-Match as its fields say.
type fakeBucket struct {
	enforces     bool
	rejectStatus int

	mu      sync.Mutex
	objects map[string]string
	methods []string
}

func (b *fakeBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.methods = append(b.methods, r.Method)
	key := strings.TrimPrefix(r.URL.Path, "/bucket/")
	_, exists := b.objects[key]
	isConditional := r.Header.Get("If-None-Match") == "*"
	switch {
	case r.Method == http.MethodHead && !exists:
		w.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodHead:
	case r.Method != http.MethodPut:
		refuse(w, http.StatusForbidden, "AccessDenied")
	case isConditional && b.rejectStatus == http.StatusNotImplemented:
		refuse(w, b.rejectStatus, "Unsupported")
	case isConditional && b.rejectStatus != 0:
		refuse(w, b.rejectStatus, "NotImplemented")
	case isConditional && b.enforces && exists:
		refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
	default:
		b.objects[key] = string(body)
	}
}

func TestCreateReplacesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		enforces     bool
		rejectStatus int
		probes       bool
		wantProbe    error
		wantMethods  string
	}{
		"enforced":         {enforces: true, probes: true, wantMethods: "[PUT PUT PUT]"},
		"ignored":          {probes: true, wantProbe: errConditionIgnored, wantMethods: "[PUT HEAD PUT HEAD]"},
		"ignored, unknown": {wantMethods: "[HEAD PUT HEAD]"},
		"501, unknown":     {rejectStatus: 501, wantMethods: "[HEAD PUT PUT HEAD]"},
		"400, unknown":     {rejectStatus: 400, wantMethods: "[HEAD PUT PUT HEAD]"},
		"400": {
			rejectStatus: 400, probes: true, wantProbe: errConditionRejected, wantMethods: "[PUT HEAD PUT HEAD]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := &fakeBucket{enforces: c.enforces, rejectStatus: c.rejectStatus}
			b.objects = map[string]string{"lease": "mine"}
			s := serve(t, staticKeys(), b.ServeHTTP)
			if c.probes {
				err := s.ProbeCondition(t.Context(), "lease", []byte("mine"))
				if !errors.Is(err, c.wantProbe) {
					t.Errorf("the probe returned %v", err)
				}
			}
			if err := s.Create(t.Context(), "k", []byte("first")); err != nil {
				t.Error(err)
			}
			if err := s.Create(t.Context(), "k", []byte("second")); !errors.Is(err, store.ErrExists) {
				t.Errorf("the second call returned %v", err)
			}
			b.mu.Lock()
			defer b.mu.Unlock()
			if got := fmt.Sprint(b.objects, b.methods); got != "map[k:first lease:mine] "+c.wantMethods {
				t.Errorf("objects and requests: %s", got)
			}
		})
	}
}

func TestFailedProbeAndFailedCheckProveNothing(t *testing.T) {
	s := serve(t, staticKeys(), func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.URL.Path == "/bucket/k" {
			t.Error("the object was written, although it may exist")
		}
		refuse(w, http.StatusForbidden, "AccessDenied")
	})
	if err := s.ProbeCondition(t.Context(), "lease", nil); !errors.Is(err, store.ErrDenied) {
		t.Errorf("the probe returned %v", err)
	}
	if err := s.Create(t.Context(), "k", nil); !errors.Is(err, store.ErrDenied) {
		t.Errorf("Create returned %v", err)
	}
}

// An orderly close would first deliver what the kernel still holds of the request, however late.
func TestCancelledCreateResetsItsConnection(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	s := serve(t, staticKeys(), func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodHead {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		conn, _, err := http.NewResponseController(w).Hijack()
		cancel()
		if err == nil {
			defer conn.Close()
			_, err = io.Copy(io.Discard, conn)
		}
		ended <- err
	})
	if err := s.Create(ctx, "k", []byte("late")); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if err := <-ended; !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the connection ended with %v", err)
	}
}

func TestRefusedPathStyleNamesTheSetting(t *testing.T) {
	for _, code := range []string{"SecondLevelDomainForbidden", "PathStyleDomainForbidden"} {
		s := serve(t, staticKeys(), func(w http.ResponseWriter, _ *http.Request) {
			refuse(w, http.StatusForbidden, code)
		})
		err := s.Probe(t.Context())
		if !errors.Is(err, store.ErrDenied) || !strings.Contains(err.Error(), "path-style=false") {
			t.Errorf("%s: %v", code, err)
		}
	}
}
