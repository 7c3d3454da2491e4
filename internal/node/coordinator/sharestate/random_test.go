package sharestate

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
	"weir/test/harness/testseed"
)

// model is a share partition with one element for each offset.
type model struct {
	stateEpoch  int32
	leaderEpoch int32
	start       int64
	complete    int32
	offsets     map[int64]Batch
}

func (m *model) write(u *Update) {
	if u.StartOffset == Unset || u.StartOffset >= m.start {
		m.start, m.complete = max(m.start, u.StartOffset), u.DeliveryCompleteCount
	}
	for _, b := range u.Batches {
		for o := b.First; o <= b.Last; o++ {
			old, ok := m.offsets[o]
			if !ok || int(b.Count)*8+int(b.State) > int(old.Count)*8+int(old.State) {
				m.offsets[o] = Batch{First: o, Last: o, State: b.State, Count: b.Count}
			}
		}
	}
}

func (m *model) batches() (out []Batch) {
	for o := m.start; o < m.start+100; o++ {
		b, ok := m.offsets[o]
		if n := len(out) - 1; ok && n >= 0 && out[n].Last == o-1 && out[n].State == b.State && out[n].Count == b.Count {
			out[n].Last = o
		} else if ok {
			out = append(out, b)
		}
	}
	return out
}

// world is a core with its log, and the model of what it should hold.
type world struct {
	*testing.T
	random *rng.Source
	step   Step
	log    []Record // as parsed from their bytes
	models map[Key]*model
}

func (w *world) append(recs []Record) {
	for i := range recs {
		key, value := recs[i].Append(nil)
		r, ok, err := ParseRecord(w.step.NextOffset, key, value)
		if !ok || err != nil || !reflect.DeepEqual(r, recs[i]) {
			w.Fatalf("%+v was read back as %+v: %v", recs[i], r, err)
		}
		w.log = append(w.log, r)
		w.step.NextOffset++
	}
	w.step.State = w.step.State.Apply(recs)
}

func (w *world) expect(r Request, want *kerr.Error) {
	recs, got := w.step.Decide(&r)
	if got.Err != want || want != nil && len(recs) > 0 {
		w.Fatalf("%+v: %v and %d records, want %v", r, got.Err, len(recs), want)
	}
	w.append(recs)
}

func (w *world) randomWrite(k Key, m *model) Request {
	u := Update{
		Key: k, StateEpoch: m.stateEpoch, LeaderEpoch: m.leaderEpoch, StartOffset: max(m.start+w.random.Int64N(6)-2, Unset),
		DeliveryCompleteCount: int32(w.random.IntN(9)),
	}
	for range w.random.IntN(6) {
		first := m.start + w.random.Int64N(40) - 3
		u.Batches = append(u.Batches, Batch{first, first + w.random.Int64N(9) - 1, DeliveryState(2 * w.random.IntN(3)), int16(w.random.IntN(3))})
	}
	return Request{OpWrite, u}
}

func (w *world) act() {
	k := Key{Group: string(rune('a' + w.random.IntN(2))), Topic: uuid.UUID{byte(w.random.IntN(2))}, Partition: int32(w.random.IntN(2))}
	m := w.models[k]
	w.step.NowMs += 100
	switch n := w.random.IntN(100); {
	case m == nil && n < 50:
		w.expect(Request{OpWrite, Update{Key: k}}, kerr.InvalidRequest)
	case m == nil || n < 3:
		if m == nil {
			m = &model{}
		}
		m = &model{stateEpoch: m.stateEpoch + 1, leaderEpoch: m.leaderEpoch, start: w.random.Int64N(20), offsets: map[int64]Batch{}}
		w.expect(Request{OpInitialize, Update{Key: k, StateEpoch: m.stateEpoch, StartOffset: m.start}}, nil)
		w.models[k] = m
	case n < 5:
		w.expect(Request{OpDelete, Update{Key: k}}, nil)
		delete(w.models, k)
	case n < 6:
		w.append(w.step.DeleteTopics(map[uuid.UUID]bool{k.Topic: true}))
		for other := range w.models {
			if other.Topic == k.Topic {
				delete(w.models, other)
			}
		}
	case n < 10:
		w.append(w.step.SnapshotCold(time.Second))
	case n < 20:
		below := w.step.State.RedundantBelow()
		w.log = slices.DeleteFunc(w.log, func(r Record) bool { return r.Offset < below })
		w.checkLoad()
	case n < 26:
		m.leaderEpoch += 2
		w.expect(Request{OpRead, Update{Key: k, LeaderEpoch: m.leaderEpoch}}, nil)
		w.expect(Request{OpWrite, Update{Key: k, StateEpoch: m.stateEpoch, LeaderEpoch: m.leaderEpoch - 1}}, kerr.FencedLeaderEpoch)
	case n < 30:
		r := w.randomWrite(k, m)
		r.StateEpoch--
		w.expect(r, kerr.FencedStateEpoch)
	case n < 45:
		first, second := w.randomWrite(k, m), w.randomWrite(k, m)
		first.StartOffset = max(first.StartOffset, m.start)
		m.write(&first.Update)
		m.write(&second.Update)
		if !first.Absorb(&second) {
			w.Fatal("two writes of one leader were not combined")
		}
		w.expect(first, nil)
	default:
		r := w.randomWrite(k, m)
		w.expect(r, nil)
		m.write(&r.Update)
	}
}

func (w *world) check() {
	if w.step.State.Len() != len(w.models) {
		w.Fatalf("%d share partitions, want %d", w.step.State.Len(), len(w.models))
	}
	for k, m := range w.models {
		e := w.step.State.get(k)
		if e.StateEpoch != m.stateEpoch || e.StartOffset != m.start || e.DeliveryCompleteCount != m.complete || !slices.Equal(e.Batches, m.batches()) {
			w.Fatalf("%v is %+v, want %+v with %v", k, e, m, m.batches())
		}
		if e.updates > w.step.UpdatesPerSnapshot {
			w.Fatalf("%v has %d updates since its snapshot", k, e.updates)
		}
	}
}

func (w *world) checkLoad() {
	loaded := NewState().Apply(w.log)
	if loaded.Len() != len(w.models) {
		w.Fatalf("%d share partitions loaded, want %d", loaded.Len(), len(w.models))
	}
	for k, e := range sorted.All(w.step.State.entries) {
		got := *loaded.get(k)
		got.leaderFence = max(got.leaderFence, e.leaderFence) // an initialization stores leader epoch 0
		if !reflect.DeepEqual(&got, e) {
			w.Fatalf("%v loads as %+v, want %+v", k, got, e)
		}
	}
}

func newWorld(t *testing.T, seed uint64) *world {
	return &world{
		T: t, random: rng.New(seed), models: map[Key]*model{},
		step: Step{State: NewState(), UpdatesPerSnapshot: int(seed % 8), Exists: func(uuid.UUID, int32) bool { return true }},
	}
}

func TestRandomRequestsMatchTheModelAndThePrunedLog(t *testing.T) {
	for _, seed := range testseed.List(t, 16) {
		w := newWorld(t, seed)
		for range 400 {
			w.act()
			w.check()
		}
		// An idle log shrinks to one snapshot for each share partition, and then stays as it is.
		for round := range 2 {
			w.step.NowMs += 1000
			recs := w.step.SnapshotCold(time.Second)
			w.append(recs)
			if kept := w.step.NextOffset - w.step.State.RedundantBelow(); kept != int64(len(w.models)) || round == 1 && len(recs) > 0 {
				t.Fatalf("seed %d, round %d: %d cold snapshots leave %d records for %d share partitions", seed, round, len(recs), kept, len(w.models))
			}
		}
	}
}
