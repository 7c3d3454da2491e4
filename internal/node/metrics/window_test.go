package metrics

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func scrapeText(r *Registry) string {
	w := httptest.NewRecorder()
	r.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	return w.Body.String()
}

func TestQuantilesAreRecent(t *testing.T) {
	now, fast, slow := time.Unix(0, 0), int64(0), int64(0)
	r := New()
	r.now = func() time.Time { return now }
	r.RegisterFlushes(func() Distribution {
		counts := map[time.Duration]int64{time.Millisecond: fast, 2 * time.Second: slow}
		return Distribution{Buckets: buckets(counts, time.Millisecond, time.Second, 2*time.Second)}
	})
	for _, step := range []struct {
		what       string
		after      time.Duration
		fast, slow int64
		median     string
	}{
		{"the first scrape covers all", 7 * 24 * time.Hour, 1e6, 0, "0.5"},
		{"the next covers only what is new", 15 * time.Second, 0, 10, "1500"},
		{"another scraper sees the same", time.Second, 0, 0, "1500"},
		{"still in the window", 30 * time.Second, 0, 0, "1500"},
		{"out of the window", 30 * time.Second, 0, 0, "NaN"},
		{"rare scrapes reach back to the previous one", time.Hour, 10, 0, "0.5"},
	} {
		now, fast, slow = now.Add(step.after), fast+step.fast, slow+step.slow
		_, rest, _ := strings.Cut(scrapeText(r), flushTime+`{quantile="0.5"} `)
		if got, _, _ := strings.Cut(rest, "\n"); got != step.median {
			t.Errorf("%s: median %s, want %s", step.what, got, step.median)
		}
	}
	if !strings.Contains(scrapeText(r), flushTime+"_count 1.00002e+06\n") {
		t.Error("the count does not cover the time since the start")
	}
}

func TestWindowStaysSmall(t *testing.T) {
	w := newWindow(time.Unix(0, 0), 0)
	for i := range 1000 {
		w.advance(time.Unix(int64(i), 0), func() int { return i })
	}
	if n := len(w.readings); n > int(windowLength/windowStep)+1 {
		t.Errorf("%d readings are kept", n)
	}
}
