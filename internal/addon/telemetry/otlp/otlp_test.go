package otlp

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/telemetry"
	"weir/internal/common/base/clock"
	"weir/internal/common/config"
)

func attribute(key, value string) []byte {
	return appendField(nil, 1, slices.Concat(appendField(nil, 1, []byte(key)), appendField(nil, 2, appendField(nil, 1, []byte(value)))))
}

// resource encodes a MetricsData with one resource.
func resource(attributes []byte, scopes ...string) []byte {
	message := appendField(nil, 1, attributes)
	for _, scope := range scopes {
		message = appendField(message, 2, []byte(scope))
	}
	return appendField(nil, 1, message)
}

func TestAddLabels(t *testing.T) {
	labels := []telemetry.Label{{Name: "principal", Value: "User:\xff"}}
	ours, group := attribute("principal", "User:\uFFFD"), attribute("group_id", "g")
	twoKeys := appendField(nil, 1, slices.Concat(appendField(nil, 1, []byte("x")), appendField(nil, 1, []byte("principal"))))
	for name, c := range map[string]struct{ in, want []byte }{
		"added":       {resource(group, "a"), resource(slices.Concat(group, ours), "a")},
		"no resource": {appendField(nil, 1, appendField(nil, 2, []byte("a"))), resource(ours, "a")},
		"replaced":    {resource(slices.Concat(attribute("principal", "User:admin"), twoKeys), "a"), resource(ours, "a")},
		"no metrics":  {resource(group), nil},
		"merged": {
			slices.Concat(resource(nil, "a"), resource(nil, "b"), resource(group, "c")),
			slices.Concat(resource(ours, "a", "b"), resource(slices.Concat(group, ours), "c")),
		},
	} {
		if got, err := addLabels(c.in, labels); err != nil || !bytes.Equal(got, c.want) {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
	if _, err := addLabels(resource(group, "a")[:9], labels); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("truncated: %v", err)
	}
	alternating := bytes.Repeat(slices.Concat(resource(nil, "a"), resource(group, "a")), 100)
	if _, err := addLabels(alternating, []telemetry.Label{{Name: "client_id", Value: strings.Repeat("x", 30000)}}); !errors.Is(err, errGrowth) {
		t.Errorf("many resources and a long label: %v", err)
	}
}

func FuzzAddLabels(f *testing.F) {
	f.Add(slices.Concat(resource(attribute("principal", "x"), "a"), resource(attribute("k", "v"), "b", "c")))
	f.Fuzz(func(t *testing.T, data []byte) {
		labels := []telemetry.Label{{Name: "principal", Value: "User:a"}}
		once, err := addLabels(data, labels)
		if _, malformed := rejectedPoints(data); err != nil {
			return
		} else if malformed != nil {
			t.Errorf("only one parser refuses it: %v", malformed)
		}
		twice, err := addLabels(once, labels)
		if err != nil || len(twice) > len(once) {
			t.Errorf("labelled again, %q becomes %q, %v", once, twice, err)
		}
	})
}

type collector func(ctx context.Context, body string) (status int, response string)

func (c collector) RoundTrip(req *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(req.Body)
	if err != nil {
		return nil, err
	}
	status, response := c(req.Context(), string(body))
	if status == 0 {
		return nil, errors.New("connection refused")
	}
	header := http.Header{"Content-Type": {contentType}, "Retry-After": {"7"}, "Location": {"/elsewhere"}}
	return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(response))}, nil
}

// run gives a test an exporter in virtual time, and then checks its counters and its log.
func run(t *testing.T, c collector, want Stats, logged string, test func(e *Exporter, export func(scopes ...string))) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		e := New(Options{
			Collector: config.Collector{
				Endpoint: &url.URL{Scheme: "http", Host: "collector", RawQuery: "token=hunter2"}, Headers: http.Header{"Key": {"hunter2"}},
			},
			Timeout: 10 * time.Second, QueueBytes: 100,
			Clock: clock.System{}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		e.client.Transport = c
		test(e, func(scopes ...string) {
			for _, scope := range scopes {
				if err := e.Export(nil, resource(nil, scope)); err != nil {
					t.Error(err)
				}
				synctest.Wait()
			}
		})
		e.Close(t.Context())
		if got := e.Stats(); got != want || !strings.Contains(log.String(), logged) || strings.Contains(log.String(), "hunter2") {
			t.Errorf("got %+v, want %+v and %q in the log:\n%s", got, want, logged, &log)
		}
	})
}

func TestResponses(t *testing.T) {
	for _, c := range []struct {
		statuses []int
		response string
		after    time.Duration // of the last request
		want     Stats
		logged   string
	}{
		{[]int{200}, "", 0, Stats{Forwarded: 1}, ""},
		{[]int{200}, "\x0a\x02\x08\x05", 0, Stats{Forwarded: 1, RejectedPoints: 5}, "points=5"},
		{[]int{0, 503, 200}, "", 8 * time.Second, Stats{Forwarded: 1}, ""},
		{[]int{0, 0, 0}, "", 3 * time.Second, Stats{Failed: 1}, "connection refused"},
		{[]int{401}, "bad key hunter2", 0, Stats{Failed: 1}, "401 Unauthorized"},
		{[]int{307}, "", 0, Stats{Failed: 1}, "307"},
	} {
		var times []time.Time
		respond := func(context.Context, string) (int, string) {
			times = append(times, time.Now())
			return c.statuses[len(times)-1], c.response
		}
		run(t, respond, c.want, c.logged, func(_ *Exporter, export func(...string)) {
			export("a")
			time.Sleep(time.Hour)
		})
		if len(times) != len(c.statuses) || times[len(times)-1].Sub(times[0]) != c.after {
			t.Errorf("%v: requests at %v", c.statuses, times)
		}
	}
}

func TestHungCollectorDelaysNeitherClientsNorShutdown(t *testing.T) {
	hang := func(ctx context.Context, _ string) (int, string) {
		<-ctx.Done()
		return 0, ""
	}
	run(t, hang, Stats{Failed: 4, Overflowed: 2}, "the queue is full", func(e *Exporter, export func(...string)) {
		start := time.Now()
		export("a", "b", "c", "d", "e", "f")
		e.Close(context.Background())
		if took := time.Since(start); took != flushTimeout {
			t.Errorf("took %v", took)
		}
	})
	run(t, hang, Stats{Failed: 1}, "no response within 10s", func(_ *Exporter, export func(...string)) {
		export("a")
		time.Sleep(time.Hour)
	})
}

func TestOneRefusedPushDoesNotLoseItsBatch(t *testing.T) {
	largest := 0
	strict := func(_ context.Context, body string) (int, string) {
		time.Sleep(time.Millisecond)
		if largest = max(largest, strings.Count(body, "node_id")); strings.Contains(body, "!") {
			return 400, ""
		}
		return 200, ""
	}
	run(t, strict, Stats{Forwarded: 3, Failed: 1}, "400 Bad Request", func(_ *Exporter, export func(...string)) { export("a", "b", "!", "d") })
	if largest != 3 {
		t.Errorf("the largest request had %d pushes", largest)
	}
}
