package backup

import (
	"slices"
	"testing"

	"weir/internal/common/protocol/uuid"
)

func TestRunsTakeTurnsToFindBrokenLogs(t *testing.T) {
	r := newRig(t)
	w := r.begin()
	topic := Topic{Name: "orders", ID: uuid.UUID{1}, Replicas: 1}
	for i := range int32(2 * sampledLogs) {
		l := w.Restart(Log{Partition: i}, 0)
		var err error
		for range 3 {
			l, err = w.Append(t.Context(), &topic, l, buildEntries(l.End, "."), 0)
			r.ok(err)
		}
		l, err = w.Trim(t.Context(), &topic, l, 1)
		r.ok(err)
		topic.Logs = append(topic.Logs, l)
		// An interrupted run's chunk must not make up for a missing one.
		_, err = w.Append(t.Context(), &topic, l, buildEntries(l.End, "."), 0)
		r.ok(err)
	}
	remove := func(partition int, chunk int64) {
		r.ok(r.o.Store.Delete(t.Context(), chunkKey(&topic, topic.Logs[partition], chunk)))
	}
	expectNextRun := func(want ...int32) {
		t.Helper()
		r.ok(w.Commit(t.Context(), &Point{Topics: []Topic{topic}}))
		w = r.begin()
		broken, err := w.FindBroken(t.Context())
		r.ok(err)
		var got []int32
		for _, l := range broken {
			got = append(got, l.Log.Partition)
		}
		if !slices.Equal(got, want) {
			t.Errorf("run %d finds the partitions %v, want %v", w.Number, got, want)
		}
	}
	remove(0, 0) // no longer needed
	remove(5, 1)
	expectNextRun()
	expectNextRun(5)
	remove(8, 2)
	expectNextRun(5, 8)
}
