package registry

import (
	"fmt"
	"os"
	"strconv"
	"testing"

	"weir/internal/common/base/rng"
)

// TestCompactionKeepsStateAndIDs mixes writes, writes that are cut short, other spellings of keys, compactions and restarts.
func TestCompactionKeepsStateAndIDs(t *testing.T) {
	first, _ := strconv.Atoi(os.Getenv("WEIR_SEED"))
	count, err := strconv.Atoi(os.Getenv("WEIR_SEEDS"))
	if err != nil {
		count = 10
	}
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := workload{newTopic(t), rng.New(uint64(seed)), map[string]Definition{}}
			for range 40 {
				shared, before := w.State, dump(w.State)
				for range w.random.IntN(20) {
					w.step()
				}
				if dump(shared) != before {
					t.Fatal("Apply changed an earlier state")
				}
				w.compact(w.end-w.random.Int64N(10), w.end-w.random.Int64N(20))
				w.restart()
			}
			if len(w.given) < 10 {
				t.Errorf("only %d ids were given", len(w.given))
			}
		})
	}
}

func TestSecondDeletionCoversTheFirst(t *testing.T) {
	l := newTopic(t)
	l.write(l.SetMode(Subject{}, Import, false))
	for _, number := range []int32{5, 2} {
		r := newRequest("s", "a")
		r.ID, r.Version = 1, number
		l.register(r)
		l.commit(l.DeleteSubject(r.Subject, false))
	}
	l.compact(l.end, l.end)
	l.restart()
}

type workload struct {
	*topic
	random *rng.Source
	given  map[string]Definition // by context and id
}

func pick[T any](random *rng.Source, choices ...T) T { return choices[random.IntN(len(choices))] }

func (w workload) step() {
	records, err := w.decide(ParseSubject(pick(w.random, "a", "b", ":.c:a")))
	if err != nil {
		if len(records) > 0 {
			w.t.Fatalf("a refusal has records: %v", err)
		}
		return
	}
	cut := w.random.IntN(10) == 0
	if cut {
		records = records[:w.random.IntN(len(records)+1)]
	}
	for i, r := range records {
		if k, _, _ := decodeKey(r.Key); r.Value != nil && k.kind != keyNoop {
			extra := pick(w.random, "", "", " ", fmt.Sprintf(`"seq":%d,"node":1,`, w.end+int64(i)))
			records[i].Key = append([]byte("{"+extra), r.Key[1:]...)
		}
	}
	previous := w.State
	w.write(records, nil)
	if cut && w.orphans.Len() > 0 { // a deletion was cut short, and the next writer completes it
		w.write(w.Repairs(), nil)
	}
	for v := range w.WithPrefix(Subject{Name: AnyContext}) {
		id := fmt.Sprint(v.Subject.Context, "/", v.ID)
		if old, ok := w.given[id]; ok && (!old.equal(v.Definition) || previous.byID.first(v.Subject.Context, v.ID) == nil) {
			w.t.Fatalf("id %s was given to %+v, and again to %+v", id, old, v)
		}
		w.given[id] = v.Definition
		if _, err := w.Source(v); err != nil {
			w.t.Fatalf("%+v has lost a reference: %v", v, err)
		}
	}
}

func (w workload) decide(subject Subject) (records []Record, err error) {
	permanent := pick(w.random, false, true)
	switch w.random.IntN(14) {
	case 0, 1, 2:
		_, records, err = w.DeleteVersion(subject, pick(w.random, Latest, Latest, 1, 2, 3), permanent)
	case 3, 4, 5:
		_, records, err = w.DeleteSubject(subject, permanent)
	case 6:
		return w.SetConfig(pick(w.random, subject, subject.Scope()), Config{Level: pick(w.random, None, None, Backward)})
	case 7:
		return w.SetMode(subject, pick(w.random, ReadWrite, ReadWrite, Import), true)
	case 8:
		_, records, err = w.DeleteConfig(subject)
	case 9:
		return w.DeleteContext(subject.Context)
	default:
		r := newRequest(subject.String(), fmt.Sprintf("%b", w.random.IntN(30)))
		if subject.Name == "b" && w.random.IntN(4) == 0 {
			r.References = []Reference{{"r", pick(w.random, "a", ":.c:a"), Latest}}
		}
		if w.Mode(subject) == Import {
			r.ID, r.Version = w.HighestID(subject.Context)+3, int32(w.random.IntN(6))
		}
		_, records, err = w.Register(r)
	}
	return records, err
}
