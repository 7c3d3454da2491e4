package backup

import (
	"slices"
	"testing"
)

func TestVerifyReadsSharedChunksOnce(t *testing.T) {
	r := newRig(t)
	p := r.commit("a", "..", "...", ".")
	topic := &p.Topics[0]
	for _, start := range []int64{2, 5} {
		w := r.begin()
		var err error
		topic.Logs[0], err = w.Trim(t.Context(), topic, topic.Logs[0], start)
		r.ok(err)
		r.ok(w.Commit(t.Context(), p))
	}
	v, err := r.Verify(t.Context(), []int64{1, 2, 3}, func(int64) {})
	r.ok(err)
	if len(v.Findings) > 0 || v.Bytes != topic.Logs[0].TotalBytes {
		t.Fatalf("an intact backup gives %+v", v)
	}
	key := chunkKey(topic, topic.Logs[0], 1)
	r.flipLastBit(key)
	v, err = r.Verify(t.Context(), []int64{1, 2, 3}, func(int64) {})
	r.ok(err)
	if len(v.Findings) != 1 {
		t.Fatalf("one damaged chunk gives %+v", v)
	}
	if f := v.Findings[0]; f.Key != key || f.From != 2 || f.To != 5 || !slices.Equal(f.Points, []int64{1, 2}) {
		t.Errorf("got %s, offsets %d to %d, points %v", f.Key, f.From, f.To, f.Points)
	}
}

func TestVerifyIgnoresPointsThatExpire(t *testing.T) {
	r := newRig(t)
	var newest *Point
	for range 4 {
		newest = r.commit("a", ".", ".")
	}
	v, err := r.Verify(t.Context(), []int64{1, 2, 3, 4}, func(int64) {
		_, err := r.Expire(t.Context(), newest, Retention{Keep: 1})
		r.ok(err)
	})
	r.ok(err)
	if len(v.Findings) > 0 || !slices.Equal(v.Points, []int64{3, 4}) {
		t.Errorf("got %+v", v)
	}
}
