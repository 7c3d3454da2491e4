package compat

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// request sends a request to HOST:PORT/PATH and follows no redirect. It does not read a stream of events, which may never end.
func request(t *testing.T, method, target string, header http.Header) (res *http.Response, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+target, nil)
	check(t, err)
	if header != nil {
		req.Header = header
	}
	res, err = http.DefaultTransport.RoundTrip(req)
	check(t, err)
	defer res.Body.Close()
	if res.Header.Get("Content-Type") == "text/event-stream" {
		return res, ""
	}
	raw, err := io.ReadAll(res.Body)
	check(t, err)
	return res, string(raw)
}

// addRoute adds the status of a route that exists.
func (f *facts) addRoute(t *testing.T, method, addr, path string) {
	t.Helper()
	sameOrigin := http.Header{"Sec-Fetch-Site": {"same-origin"}} // as a browser sends it; the console's streams need it
	if res, _ := request(t, method, addr+path, sameOrigin); res.StatusCode != http.StatusNotFound {
		f.addf("%s %s %d", method, path, res.StatusCode)
	}
}

var metricLabel = regexp.MustCompile(`(\w+)="`)

func routesAndMetrics(t *testing.T, addr string) (f facts) {
	for _, path := range []string{
		"/livez", "/readyz", "/insyncz", "/metrics", "/debug/pprof/", "/debug/pprof/heap", "/debug/pprof/trace?seconds=0.01",
	} {
		f.addRoute(t, http.MethodGet, addr, path)
	}
	const protobuf = "application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding="
	for _, format := range []string{"text/plain; version=0.0.4", protobuf + "delimited", protobuf + "text", protobuf + "compact-text"} {
		res, _ := request(t, http.MethodGet, addr+"/metrics", http.Header{"Accept": {format}})
		if strings.HasPrefix(res.Header.Get("Content-Type"), format) {
			f.addf("GET /metrics as %s", format)
		}
	}
	for _, coding := range []string{"gzip", "zstd"} {
		res, _ := request(t, http.MethodGet, addr+"/metrics", http.Header{"Accept-Encoding": {coding}})
		if res.Header.Get("Content-Encoding") == coding {
			f.addf("GET /metrics in %s", coding)
		}
	}
	_, metrics := request(t, http.MethodGet, addr+"/metrics", nil)
	for line := range strings.Lines(metrics) {
		line, isType := strings.CutPrefix(line, "# TYPE ")
		if strings.HasPrefix(line, "go_") || strings.HasPrefix(line, "process_") {
			continue // these depend on the Go version and the operating system
		}
		if isType {
			f.addf("metric %s", strings.TrimSpace(line))
		} else if name, labels, ok := strings.Cut(line, "{"); ok && line[0] != '#' {
			for _, m := range metricLabel.FindAllStringSubmatch(labels, -1) {
				f.addf("metric %s{%s}", name, m[1])
			}
		}
	}
	return f
}
