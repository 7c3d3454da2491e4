package helmhook

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/ops/container"
)

// fakeRelease is the API server and three pods. A stopped pod returns at once, and works unless its revision is "bad".
type fakeRelease struct {
	mu               sync.Mutex // the pods are probed concurrently
	revision         string
	pods             map[string]string // revisions
	pausedBy         string
	stops            []string
	onStop           func()
	revoked, deleted bool
	secured, denies  bool      // replicas need the certificate; it is refused
	undoAt           time.Time // when the revision becomes "old" again
}

func newFake(revision string) (*fakeRelease, *release) {
	f := &fakeRelease{revision: revision, pods: map[string]string{"weir-0": "old", "weir-1": "old", "weir-2": "old"}, onStop: func() {}}
	return f, &release{name: "weir", server: "http://api", client: &http.Client{Transport: f}, readToken: func() ([]byte, error) { return nil, nil }}
}

func (f *fakeRelease) RoundTrip(req *http.Request) (*http.Response, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	w, name := httptest.NewRecorder(), path.Base(strings.TrimSuffix(req.URL.Path, "/eviction"))
	if !f.undoAt.IsZero() && time.Now().After(f.undoAt) {
		f.revision = "old"
	}
	switch {
	case strings.HasSuffix(req.URL.Path, "/rolebindings/weir-roll"):
		f.revoked = req.Method == http.MethodDelete
	case f.deleted:
		w.WriteHeader(http.StatusNotFound)
	case req.URL.Query().Has("dryRun") && req.Header.Get("Content-Type") == "application/json-patch+json":
		http.Error(w, "invalid resources", http.StatusUnprocessableEntity)
	case f.pods[req.URL.Hostname()] == "bad":
		return nil, errors.New("connection refused")
	case req.URL.Scheme == "https" && f.denies:
		w.WriteHeader(http.StatusForbidden)
	case req.URL.Port() == metricsPort && f.secured && req.URL.Scheme == "http":
		fmt.Fprint(w, "weir_quorum_has_leader 1\n", "kafka_controller_kafkacontroller_globalpartitioncount 1\n",
			`weir_metrics_names_hidden{reason="no_login"} 1`)
	case req.URL.Port() == metricsPort:
		fmt.Fprint(w, "weir_quorum_has_leader 1\n", `kafka_log_log_size{partition="0",topic="a"} 1e+06`)
	case req.Method == http.MethodPatch:
		var patch statefulSet
		if err := json.NewDecoder(req.Body).Decode(&patch); err != nil {
			return nil, err
		}
		f.pausedBy = patch.Metadata.Annotations[pausedBy]
	case req.Method != http.MethodGet:
		f.pods[name], f.stops = f.revision, append(f.stops, req.Method+" "+name)
		f.onStop()
	case name == "weir-volumes":
		fmt.Fprint(w, `{"data": {"protocol": "SSL"}}`)
	case strings.Contains(req.URL.Path, "configmaps"):
		fmt.Fprint(w, `{"data": {"controllers": "3"}}`)
	case name == "weir":
		fmt.Fprintf(w, `{"metadata": {"resourceVersion": "1", "annotations": {%q: %q}}, "spec": {"replicas": 3, "minReadySeconds": 10},
			"status": {"updateRevision": %q}}`, pausedBy, f.pausedBy, f.revision)
	default:
		ready := map[bool]string{true: "True", false: "False"}[f.pods[name] != "bad"]
		fmt.Fprintf(w, `{"metadata": {"uid": %q, "labels": {"controller-revision-hash": %q}},
			"spec": {"containers": [{"env": [
				{"name": "WEIR_POD_PROPERTIES", "value": "listeners=PLAINTEXT://:9092"}]}]},
			"status": {"podIP": %q, "conditions": [{"type": "Ready", "status": %q}]}}`, name, f.pods[name], name, ready)
	}
	return w.Result(), nil
}

func TestRoll(t *testing.T) {
	for name, c := range map[string]struct {
		revision        string
		onStop          func(*fakeRelease)
		stops, error    string
		paused, revoked bool
	}{
		"update":       {revision: "new", stops: "POST weir-2,POST weir-1,POST weir-0", revoked: true},
		"no change":    {revision: "old", revoked: true},
		"bad revision": {revision: "bad", stops: "POST weir-2", error: "unfinished: not healthy: weir-2", paused: true},
		"late rollback without hooks": {
			revision: "bad", onStop: func(f *fakeRelease) { f.undoAt = time.Now().Add(2 * time.Minute) },
			stops: "POST weir-2,DELETE weir-2", revoked: true,
		},
		"second upgrade": {revision: "new", onStop: func(f *fakeRelease) { f.pausedBy = "second" }, stops: "POST weir-2", paused: true},
		"uninstalled":    {revision: "new", onStop: func(f *fakeRelease) { f.deleted = true }, stops: "POST weir-2", paused: true, revoked: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, r := newFake(c.revision)
			if c.onStop != nil {
				f.onStop = func() { c.onStop(f) }
			}
			start := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute+time.Second)
			defer cancel()
			err := (&roller{release: r, printf: t.Logf}).run(ctx)
			if (err != nil) != (c.error != "") || !strings.Contains(fmt.Sprint(err), c.error) {
				t.Errorf("%s: error %v, want %q", name, err, c.error)
			}
			if (f.pausedBy != "") != c.paused || f.revoked != c.revoked {
				t.Errorf("%s: paused by %q, access revoked: %v", name, f.pausedBy, f.revoked)
			}
			if took := time.Since(start); took < time.Duration(len(f.stops))*10*time.Second {
				t.Errorf("%s: %d stops in %v, despite minReadySeconds", name, len(f.stops), took)
			}
			if got := strings.Join(f.stops, ","); got != c.stops {
				t.Errorf("%s: got %s, want %s", name, got, c.stops)
			}
		})
	}
}

func TestCheckPausesOnlyIfItPasses(t *testing.T) {
	for want, edit := range map[string]func(*Change, map[string]string){
		"<nil>":                     func(*Change, map[string]string) {},
		"controllers cannot change": func(c *Change, _ map[string]string) { c.Fixed = []string{"controllers=1"} },
		"turn off tls or auth":      func(c *Change, _ map[string]string) { c.Fixed = []string{"protocol=PLAINTEXT"} },
		"invalid resources":         func(c *Change, _ map[string]string) { c.Patch = "[]" },
		"weir-2 still has replicas": func(c *Change, _ map[string]string) { c.Replicas = 2 },
		"use the chart of": func(_ *Change, env map[string]string) {
			env[container.PodSuperUserVariable] = "true"
		},
		"weir-0 would not work": func(c *Change, _ map[string]string) { c.CheckSettings = errors.New },
		"weir-0 does not accept": func(_ *Change,
			env map[string]string) {
			env["KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"] = "CONTROLLER:SSL"
		},
	} {
		f, r := newFake("old")
		env := map[string]string{container.PodPropertiesVariable: "listeners=PLAINTEXT://:9092"}
		change := Change{
			Replicas: 3, Fixed: []string{"controllers=3", "protocol=SSL"},
			Getenv: func(name string) string { return env[name] }, CheckSettings: func(string) error { return nil },
		}
		edit(&change, env)
		if err := r.check(t.Context(), change); !strings.Contains(fmt.Sprint(err), want) || (f.pausedBy != "") != (err == nil) {
			t.Errorf("want %s: error %v, paused by %q", want, err, f.pausedBy)
		}
	}
}

func TestHiddenReplicasAreNotTakenForNone(t *testing.T) {
	for _, c := range []struct {
		certificate, denies bool
		stops               int
		scaleDown, update   string
	}{
		{true, false, 3, "weir-2 still has replicas", "<nil>"},
		{true, true, 0, "may have replicas", "Forbidden"},
		{false, false, 0, "may have replicas", "do not show its replicas"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, r := newFake("new")
			f.secured, f.denies = true, c.denies
			if c.certificate {
				r.asNode = r.client
			}
			env := map[string]string{container.PodPropertiesVariable: "listeners=PLAINTEXT://:9092"}
			for replicas, want := range map[int32]string{2: c.scaleDown, 3: c.update} {
				err := r.check(t.Context(), Change{
					Replicas: replicas, Getenv: func(name string) string { return env[name] },
					CheckSettings: func(string) error { return nil },
				})
				if !strings.Contains(fmt.Sprint(err), want) {
					t.Errorf("%+v: with %d replicas: %v", c, replicas, err)
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute+time.Second)
			defer cancel()
			err := (&roller{release: r, printf: t.Logf}).run(ctx)
			if len(f.stops) != c.stops || (err == nil) != (c.stops > 0) {
				t.Errorf("%+v: stops %v, error %v", c, f.stops, err)
			}
		})
	}
}
