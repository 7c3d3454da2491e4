package metrics

import (
	"iter"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Request counts the requests of one API (Kafka's RequestMetrics). Its distributions do not change once they are returned.
type Request struct {
	API    string // Kafka's name
	Count  int64
	Bytes  int64
	Total  Distribution     // from read to written
	Local  Distribution     // inside the handler
	Errors map[string]int64 // by Kafka's name of the code
}

const (
	requestPrefix = "kafka_network_requestmetrics_"
	flushTime     = "kafka_log_logflushstats_logflushrateandtimems"
)

var requestTable = [...]desc{
	{requestPrefix + "requests_total", "Requests.", perRequest},
	{requestPrefix + "requestbytes_total", "Bytes of requests.", perRequest},
	{requestPrefix + "errors_total", "Error codes in responses, one for each partition or other entry; NONE is not counted.",
		[]string{"request", "error"}},
	{requestPrefix + "totaltimems", "Time from the whole request read to the whole response written, in ms; recent quantiles.", perRequest},
	{requestPrefix + "localtimems", "Time inside the handler, in ms; recent quantiles.", perRequest},
	{"weir_network_request_seconds", "Time from the whole request read to the whole response written.", perRequest},
}

func (r *Registry) registerRequests(requests iter.Seq[Request]) {
	recent := newWindow[map[string]Request](r.now(), nil)
	r.show(requestTable[:], func(e emitter) {
		first, last, _ := recent.advance(r.now(), func() map[string]Request {
			all := map[string]Request{}
			for q := range requests {
				all[q.API] = q
			}
			return all
		})
		for api, q := range last {
			e.counter(requestPrefix+"requests_total", q.Count, api)
			e.counter(requestPrefix+"requestbytes_total", q.Bytes, api)
			for name, n := range q.Errors {
				e.counter(requestPrefix+"errors_total", n, api, name)
			}
			e.summary(requestPrefix+"totaltimems", first[api].Total, q.Total, api)
			e.summary(requestPrefix+"localtimems", first[api].Local, q.Local, api)
			count, buckets := q.Total.cumulative()
			e.ch <- prometheus.MustNewConstHistogram(e.descs["weir_network_request_seconds"], count, q.Total.Sum.Seconds(), buckets, api)
		}
	})
}

// RegisterFlushes exports the times that read returns at each scrape.
func (r *Registry) RegisterFlushes(read func() Distribution) {
	recent := newWindow(r.now(), Distribution{})
	const help = "Time of an fsync of a segment or a journal, in ms; recent quantiles."
	r.show([]desc{{flushTime, help, noLabels}}, func(e emitter) {
		first, last, _ := recent.advance(r.now(), read)
		e.summary(flushTime, first, last)
	})
}

// summary sends the count and sum of last, and the quantiles of what it has gained since first: NaN if nothing.
func (e emitter) summary(name string, first, last Distribution, labels ...string) {
	count, _ := last.cumulative()
	recent, at := last.since(first).summarize()
	if recent == 0 {
		for _, q := range quantiles {
			at[q] = math.NaN()
		}
	}
	e.ch <- prometheus.MustNewConstSummary(e.descs[name], count, millis(last.Sum), at, labels...)
}

// since returns what d has counted after earlier, which may be the zero value.
func (d Distribution) since(earlier Distribution) Distribution {
	if earlier.Buckets == nil {
		return d
	}
	before := map[time.Duration]int64{}
	for upper, n := range earlier.Buckets {
		before[upper] = n
	}
	return Distribution{Sum: d.Sum - earlier.Sum, Buckets: func(yield func(time.Duration, int64) bool) {
		for upper, n := range d.Buckets {
			if !yield(upper, n-before[upper]) {
				return
			}
		}
	}}
}
