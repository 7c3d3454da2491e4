package delivery

import (
	"weir/internal/common/base/notice"
	"weir/internal/node/share"
)

// reportExhausted counts and logs records that reached the delivery limit. No client is told of them.
// A dead-letter queue is where they are expected, so with one they are only counted.
func (q *queue) reportExhausted(e share.Exhausted) {
	if e.Records == 0 {
		return
	}
	q.m.counters.exhausted.Add(e.Records)
	if !q.settings.limits().DeadLetters {
		q.report(notice.ShareDeliveryLimit, "offset", e.First, "records", e.Records)
	}
}

// reportFailing names a record that holds up the partition, at each of its deliveries, and withdraws that in the end.
func (q *queue) reportFailing(f share.Failing) {
	switch {
	case f == q.failing:
	case f == share.Failing{}:
		notice.Forget(q.m.o.Logger, notice.ShareRecordFails, q.key.Group)
	default:
		q.report(notice.ShareRecordFails, "offset", f.Offset, "deliveries", f.Count)
	}
	q.failing = f
}

func (q *queue) report(kind notice.Kind, attrs ...any) {
	notice.Report(q.m.o.Logger, kind, q.key.Group, append([]any{"topic", q.replica.Topic(), "partition", q.key.Partition}, attrs...)...)
}
