package producerperf

import (
	"sync"
	"time"

	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/perf"
)

// report counts what became of the records, and prints it in between and at the end.
type report struct {
	e      *cli.Env
	every  time.Duration
	warmup int64 // records that the second summary leaves out; 0: there is no second one
	live   *cli.Progress

	mu                  sync.Mutex // guards the rest: answers come from other goroutines
	total, steady, last part
	errors              map[string]int64
}

// part is what happened in a stretch of time.
type part struct {
	perf.Latencies
	bytes int64
	since time.Time
}

func newReport(e *cli.Env, total, warmup int64, every time.Duration) *report {
	now := time.Now()
	r := &report{e: e, every: every, warmup: warmup, live: e.Progress("records", total), errors: map[string]int64{}}
	r.total.since, r.last.since = now, now
	if warmup > 0 {
		e.Printf("Warmup first %d records. Steady state results will print after the complete test summary.\n", warmup)
	}
	return r
}

func (p *part) add(bytes int, ms int64) {
	p.Add(ms)
	p.bytes += int64(bytes)
}

// done counts a record that was written.
func (r *report) done(bytes int, sent time.Time) {
	now := time.Now()
	ms := now.UnixMilli() - sent.UnixMilli()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.total.add(bytes, ms)
	r.last.add(bytes, ms)
	if r.warmup > 0 && r.total.Count > r.warmup {
		if r.steady.Count == 0 {
			r.e.Println("In steady state.")
			r.steady.since = now
		}
		r.steady.add(bytes, ms)
	}
	if took := now.Sub(r.last.since); took >= r.every {
		l := &r.last
		r.live.End()
		r.e.Printf("%d records sent, %.1f records/sec (%.2f MB/sec), %.1f ms avg latency, %.1f ms max latency.\n",
			l.Count, perf.Rate(float64(l.Count), took), perf.Rate(float64(l.bytes)/perf.MB, took), l.Mean(), float64(l.Max))
		r.last = part{since: now}
	}
	if r.total.Count%1024 == 0 {
		r.live.At(r.total.Count)
	}
}

// failed tells of a record that was not written: each reason once.
func (r *report) failed(records int64, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.errors[err.Error()] += records; r.errors[err.Error()] == records {
		r.e.Errorf("%v", err)
	}
}

func (r *report) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.live.End()
	r.summary(&r.total, "records sent")
	if r.warmup > 0 {
		r.summary(&r.steady, "steady state records sent")
	}
	var failed int64
	for _, n := range r.errors {
		failed += n
	}
	if failed > 0 {
		r.e.MarkFailed()
		r.e.Hint("%d records were not written", failed)
	}
}

func (r *report) summary(p *part, what string) {
	took := time.Since(p.since)
	r.e.Printf("%d %s, %f records/sec (%.2f MB/sec), %.2f ms avg latency, %.2f ms max latency, %d ms 50th, %d ms 95th, %d ms 99th, %d ms 99.9th.\n",
		p.Count, what, perf.Rate(float64(p.Count), took), perf.Rate(float64(p.bytes)/perf.MB, took), p.Mean(), float64(p.Max),
		p.At(0.5), p.At(0.95), p.At(0.99), p.At(0.999))
}
