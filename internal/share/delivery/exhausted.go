package delivery

import (
	"weir/internal/base/escape"
	"weir/internal/share"
)

// reportExhausted counts and logs records that reached the delivery limit. No client is told of them.
func (q *queue) reportExhausted(e share.Exhausted) {
	if e.Records == 0 {
		return
	}
	q.m.counters.exhausted.Add(e.Records)
	if dropped, ok := q.m.warnings.Admit(q.m.o.Clock.Now()); ok {
		q.m.o.Logger.Warn("Records reached the delivery limit and are given up", "group", escape.Name(q.key.Group),
			"partition", q.replica.String(), "offset", e.First, "records", e.Records, "similar_lines_left_out", dropped)
	}
}
