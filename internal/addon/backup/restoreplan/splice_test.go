package restoreplan

import (
	"slices"
	"testing"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/common/protocol/uuid"
)

// After a rollback, the offsets that an earlier point had may hold records from after the time.
func TestUntilDoesNotTrustTheEndOfAnotherSeries(t *testing.T) {
	r := newModel(t, 0).repository
	topic := backup.Topic{Name: "t", ID: uuid.UUID{1}, Replicas: 1}
	copyAfresh(t, r, topic, 15, 0, buildBatch(0, 6, false))

	w, err := r.Begin(t.Context(), "old")
	must(t, err)
	replacements := slices.Concat(buildBatch(0, 3, false), buildBatch(3, 3, false), buildBatch(6, 2, false))
	l, err := w.Append(t.Context(), &topic, w.Restart(backup.Log{}, 0), replacements, 0)
	must(t, err)
	topic.Logs = []backup.Log{l}
	must(t, w.Commit(t.Context(), &backup.Point{
		Summary: backup.Summary{Time: time.UnixMilli(20)}, Finished: time.UnixMilli(200), Topics: []backup.Topic{topic},
	}))

	plan, _ := planUntil(t, r, time.UnixMilli(35), Choice{})
	if got, want := readLog(t, r, plan.Topics[0], 0), "012"; got != want {
		t.Errorf("restored the offsets %q, want %q", got, want)
	}
}
