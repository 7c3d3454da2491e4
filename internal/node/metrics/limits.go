package metrics

import "weir/internal/common/base/limit"

var limitsTable = [...]desc{
	{"weir_limit_used", "How much of a limit is in use.", []string{"limit"}},
	{"weir_limit_max", "The maximum of a limit; absent while it is unlimited.", []string{"limit"}},
	{"weir_limit_reached_total", "Times that a limit refused, evicted or delayed a client.", []string{"limit"}},
}

// RegisterLimits exports the limits that the set holds at each scrape.
func (r *Registry) RegisterLimits(set *limit.Set) {
	r.show(limitsTable[:], func(e emitter) {
		for _, l := range set.Limits() {
			s := l.Status()
			e.gauge("weir_limit_used", s.Used, s.Name)
			e.counter("weir_limit_reached_total", s.Reached, s.Name)
			if s.Max > 0 {
				e.gauge("weir_limit_max", s.Max, s.Name)
			}
		}
	})
}
