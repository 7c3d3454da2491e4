package connect

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
)

const (
	secret      = "hunter2"
	rootRequest = "GET /"
	listRequest = "GET /connectors?expand=status"
)

type response struct {
	status int
	body   string
}

// mock is a worker with prepared responses. It accepts all other requests.
type mock struct {
	t      *testing.T
	client *Client

	mu        sync.Mutex
	responses map[string]response
	requests  []string
}

func startMock(t *testing.T) *mock {
	m := &mock{t: t, responses: map[string]response{}}
	server := httptest.NewServer(m)
	t.Cleanup(server.Close)
	m.client = newTestClient(t, strings.Replace(server.URL, "//", "//u:"+secret+"@", 1), nil)
	return m
}

func (m *mock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	request := r.Method + " " + r.RequestURI
	if request != rootRequest { // pages cache its result
		m.requests = append(m.requests, request)
	}
	w.Header().Set("Location", "/elsewhere")
	w.WriteHeader(cmp.Or(m.responses[request].status, http.StatusAccepted))
	io.WriteString(w, m.responses[request].body)
}

func (m *mock) respond(request string, status int, body string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.responses[request] = response{status, body}
}

// setSink gives the worker one connector, whose second task has failed.
func (m *mock) setSink(name, trace string) {
	const format = `{"name": %[1]q, "type": "sink",
		"connector": {"state": "RUNNING", "worker_id": "w:8083"},
		"tasks": [{"id": 0, "state": "RUNNING", "worker_id": "w:8083"},
			{"id": 1, "state": "FAILED", "worker_id": "<b>w", "trace": %[2]q}]}`
	status := fmt.Sprintf(format, name, trace)
	m.respond("GET /connectors/"+name+"/status", http.StatusOK, status)
	m.respond(listRequest, http.StatusOK, fmt.Sprintf(`{%q: {"status": %s}}`, name, status))
}

func (m *mock) forgetRequests() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.requests = nil
}

// expectRequests checks the requests since its last call.
func (m *mock) expectRequests(want ...string) {
	m.t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Equal(m.requests, want) {
		m.t.Errorf("the worker got %q, want %q", m.requests, want)
	}
	m.requests = nil
}
