package restoreplan

import (
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/backup"
	"weir/internal/protocol/uuid"
	"weir/internal/registry"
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

func planLegacy(t *testing.T, r *backup.Repository, ms int64) *Plan {
	t.Helper()
	h, err := r.ReadHistory(t.Context())
	must(t, err)
	until, err := LocateUntil(t.Context(), h, time.UnixMilli(ms), time.Now())
	must(t, err)
	last, err := r.ReadPoint(t.Context(), h.Newest())
	must(t, err)
	past, err := until.AsLegacy(last.Number).Rewind(t.Context(), r, last, Choice{})
	must(t, err)
	source := &past.Point.Topics[0]
	return past.Plan([]Topic{{Name: source.Name, Source: source}}, Cluster{Brokers: 1}, time.Now())
}

func TestLegacyRestoreHasTheRecordsOfOnePoint(t *testing.T) {
	for name, want := range map[string]string{"t": "3456", registry.Topic: "345678"} {
		r := newModel(t, 0).repository
		topic := backup.Topic{Name: name, ID: uuid.UUID{1}}
		copyAfresh(t, r, topic, 35, 0, buildBatch(0, 3, false))
		copyAfresh(t, r, topic, 200, 3, buildBatch(3, 6, false))
		plan := planLegacy(t, r, 75)
		start := plan.Topics[0].Source.Logs[0].Start
		if got := readLog(t, r, plan.Topics[0], start); got != want || !strings.Contains(plan.Notes[0], "Weir 0.6") {
			t.Errorf("%s has the offsets %q, want %q; notes: %q", name, got, want, plan.Notes)
		}
	}
}

func TestLegacyRestoreRewindsGroups(t *testing.T) {
	r, _ := writePoints(t, 0)
	for ms, want := range map[int64]int64{65: 2, 99: 6} {
		if got := planLegacy(t, r, ms).Groups[0].Offsets[0].Offset; got != want {
			t.Errorf("until %d ms, the group is at %d, want %d", ms, got, want)
		}
	}
}
