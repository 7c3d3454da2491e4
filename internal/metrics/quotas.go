package metrics

import "iter"

// Quota is the throttling by one kind of client quota. Users and client ids are not labels, because clients choose them.
type Quota struct {
	Key        string
	Throttled  int64
	ThrottleMs int64
	Groups     int64
}

var quotaTable = [...]desc{
	{"weir_quota_throttled_requests_total", "Requests that exceeded a client quota.", []string{"quota"}},
	{"weir_quota_throttle_milliseconds_total", "Sum of the throttle times of requests that exceeded a client quota.", []string{"quota"}},
	{"weir_quota_groups", "Groups of clients that share a quota and have used it recently.", []string{"quota"}},
}

// RegisterQuotas exports what quotas yields at each scrape.
func (r *Registry) RegisterQuotas(quotas iter.Seq[Quota]) {
	r.show(quotaTable[:], func(e emitter) {
		for q := range quotas {
			e.counter("weir_quota_throttled_requests_total", q.Throttled, q.Key)
			e.counter("weir_quota_throttle_milliseconds_total", q.ThrottleMs, q.Key)
			e.gauge("weir_quota_groups", q.Groups, q.Key)
		}
	})
}
