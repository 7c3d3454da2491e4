package backup

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"weir/internal/common/protocol/uuid"
)

func (r *rig) readHistory() *History {
	h, err := r.ReadHistory(r.Context())
	r.ok(err)
	return h
}

func TestHistoryChoosesAsAFullListingDoes(t *testing.T) {
	r := newRig(t)
	began := r.now
	for i := range 40 {
		if i == 20 {
			r.now = r.now.Add(-8 * time.Hour)
		}
		r.commit("a")
	}
	for _, number := range []int64{1, 9, 30, 31} {
		for _, key := range pointKeys(number) {
			r.ok(r.fs.FlipBit("/b/"+key, 0, 0))
		}
	}
	listed, err := r.List(t.Context())
	r.ok(err)
	for hours := range time.Duration(35) {
		at := began.Add(hours * time.Hour)
		got := fmt.Sprint(r.readHistory().Choose(t.Context(), at))
		if want := fmt.Sprint(Choose(listed, at)); got != want {
			t.Errorf("at %v: got %s, want %s", at, got, want)
		}
	}
}

func TestSearchesReadFewPoints(t *testing.T) {
	r := newRig(t)
	var points []*Point
	for run := range byte(100) { // each drops the five topics of the one before
		w := r.begin()
		var topics []Topic
		for i := range byte(5) {
			logs := []Log{w.Restart(Log{}, 0)}
			name := fmt.Sprint("t", run, "-", i)
			topics = append(topics, Topic{Name: name, ID: uuid.UUID{1, run, i}, Replicas: 1, Logs: logs})
		}
		points = append(points, r.commitTopics(w, topics...))
	}
	h := r.readHistory()
	s := r.intercept()
	for _, want := range points[:99] {
		name := want.Topics[0].Name
		var found int64
		visit := func(p *Point) int64 {
			if !slices.ContainsFunc(p.Topics, func(t Topic) bool { return t.Name == name }) {
				return p.SkipBack(name)
			}
			found = p.Number
			return 0
		}
		r.ok(h.SearchBack(t.Context(), points[99].SkipBack(name), visit, nil))
		if reads := s.gets.Swap(0); found != want.Number || reads > 3 {
			t.Errorf("%d reads found %s in point %d", reads, name, found)
		}
		chosen, err := h.Choose(t.Context(), want.Time)
		later := int64(len(points)) - want.Number
		if reads := s.gets.Swap(0); err != nil || chosen.Number != want.Number || reads > 2*later+1 {
			t.Errorf("%d reads chose point %d (%v), want %d", reads, chosen.Number, err, want.Number)
		}
	}
}

func TestFindExpiry(t *testing.T) {
	r := newRig(t)
	expect := func(number int64, want time.Time) {
		t.Helper()
		if got, err := r.readHistory().FindExpiry(t.Context(), number); err != nil || !got.Equal(want) {
			t.Errorf("point %d expires at %v (%v), want %v", number, got, err, want)
		}
	}
	r.commit("a")
	second := r.commit("a")
	expect(1, time.Time{})
	third := r.grow(".")
	expect(1, second.Time.Add(third.Keep))
	expect(3, time.Time{})
}
