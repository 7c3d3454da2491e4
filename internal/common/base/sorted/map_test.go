package sorted

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"

	"weir/internal/common/base/rng"
)

type pair struct {
	name   string
	number int
}

func (a pair) compare(b pair) int {
	return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.number, b.number))
}

func compareIDs(a, b ID) int { return bytes.Compare(a[:], b[:]) }

// keyType describes one type of key to the tests.
type keyType[K comparable] struct {
	empty   Map[K, int]
	key     func(int) K
	compare func(a, b K) int
}

const keySpace = 600 // enough for three levels

func TestMap(t *testing.T) {
	t.Run("string", keyType[string]{key: strconv.Itoa, compare: cmp.Compare[string]}.run)
	t.Run("int", keyType[int]{key: func(i int) int { return i - 50 }, compare: cmp.Compare[int]}.run)
	t.Run("int32", keyType[int32]{key: func(i int) int32 { return int32(i - 50) }, compare: cmp.Compare[int32]}.run)
	t.Run("id", keyType[ID]{key: func(i int) ID { return ID{0: byte(i), 15: byte(i >> 8)} }, compare: compareIDs}.run)
	t.Run("struct", keyType[pair]{New[pair, int](pair.compare), func(i int) pair { return pair{strconv.Itoa(i % 7), i} }, pair.compare}.run)
}

func (k keyType[K]) run(t *testing.T) {
	for seed := range 3 {
		t.Run("every version equals a plain map, seed "+strconv.Itoa(seed), func(t *testing.T) { k.checkVersions(t, rng.New(uint64(seed))) })
	}
	t.Run("reading does not allocate", k.checkAllocations)
	t.Run("goroutines derive from one map", k.checkSharing)
}

func (k keyType[K]) checkVersions(t *testing.T, r *rng.Source) {
	versions, models := []Map[K, int]{k.empty}, []map[K]int{{}}
	for range 60 {
		parent := max(0, len(versions)-1-r.IntN(3))
		m, model := k.mutate(t, r, versions[parent], maps.Clone(models[parent]))
		if got, want := Equal(m, versions[parent]), maps.Equal(model, models[parent]); got != want {
			t.Fatalf("Equal = %v, want %v", got, want)
		}
		versions, models = append(versions, m), append(models, model)
	}
	for i, m := range versions {
		k.checkContents(t, m, models[i], k.key(r.IntN(keySpace)))
	}
}

func (k keyType[K]) mutate(t *testing.T, r *rng.Source, m Map[K, int], model map[K]int) (Map[K, int], map[K]int) {
	d, deletions, drafted := new(Draft), r.IntN(5), r.IntN(3)
	for range 1 << r.IntN(12) {
		key, value, deletes := k.key(r.IntN(keySpace)), r.IntN(1000), r.IntN(4) < deletions
		old, _ := m.Get(key)
		switch inDraft := r.IntN(2) < drafted; {
		case inDraft && deletes:
			old = Remove(d, &m, key)
		case inDraft:
			old = Put(d, &m, key, value)
		case deletes:
			m = m.Delete(key)
		default:
			m = m.Set(key, value)
		}
		if old != model[key] {
			t.Fatalf("%v had the value %d, want %d", key, old, model[key])
		}
		if model[key] = value; deletes {
			delete(model, key)
		}
	}
	return m, model
}

func (k keyType[K]) checkContents(t *testing.T, m Map[K, int], model map[K]int, start K) {
	keys := slices.SortedFunc(maps.Keys(model), k.compare)
	if m.Len() != len(keys) || !slices.Equal(Keys(m), keys) || !maps.Equal(maps.Collect(All(m)), model) {
		t.Fatalf("%d entries %v, want %v", m.Len(), maps.Collect(All(m)), model)
	}
	if got := slices.Collect(Values(m)); !slices.EqualFunc(got, keys, func(value int, key K) bool { return value == model[key] }) {
		t.Fatalf("Values = %v, want those of %v", got, model)
	}
	for i := range keySpace {
		want, present := model[k.key(i)]
		if got, ok := m.Get(k.key(i)); got != want || ok != present {
			t.Fatalf("Get(%v) = %d, %v, want %d, %v", k.key(i), got, ok, want, present)
		}
	}
	if len(keys) == 0 && m != k.empty {
		t.Fatal("an emptied map differs from the empty one")
	}
	if key, value, ok := First(m); ok != (len(keys) > 0) || ok && (key != keys[0] || value != model[key]) {
		t.Fatalf("First = %v, %d, %v in %v", key, value, ok, model)
	}
	const limit = 2*pageSize + 1
	var got []K
	for key := range From(m, start) {
		if got = append(got, key); len(got) == limit {
			break
		}
	}
	at, _ := slices.BinarySearchFunc(keys, start, k.compare)
	if want := keys[at:min(at+limit, len(keys))]; !slices.Equal(got, want) {
		t.Fatalf("From(%v) = %v, want %v", start, got, want)
	}
}

func (k keyType[K]) fill() Map[K, int] {
	m := k.empty
	for i := range keySpace {
		m = m.Set(k.key(i), i)
	}
	return m
}

func (k keyType[K]) checkAllocations(t *testing.T) {
	m, present, missing := k.fill(), k.key(keySpace-1), k.key(keySpace)
	allocations := testing.AllocsPerRun(10, func() {
		sum, _ := m.Get(present)
		m.Get(missing)
		First(m)
		for _, value := range From(m, present) {
			sum += value
		}
		for value := range Values(m) {
			sum += value
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func (k keyType[K]) checkSharing(t *testing.T) {
	shared := k.fill()
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			own, d := shared, new(Draft)
			for key, value := range All(shared) {
				shared.Set(key, -1)
				if old := Remove(d, &own, key); old != value {
					t.Errorf("%v had the value %d, want %d", key, old, value)
				}
			}
		})
	}
	wg.Wait()
	if !Equal(shared, k.fill()) {
		t.Error("the shared map has changed")
	}
}

func TestNilPointerIsAValue(t *testing.T) {
	if value, ok := (Map[string, *int]{}).Set("a", nil).Get("a"); value != nil || !ok {
		t.Errorf("Get = %v, %v", value, ok)
	}
}

func TestAddCountKeepsPositiveCounters(t *testing.T) {
	var m Map[string, int]
	for _, p := range []pair{{"a", 2}, {"a", 1}, {"b", 1}, {"b", -1}, {"c", -1}} {
		m = AddCount(m, p.name, p.number)
	}
	if got := maps.Collect(All(m)); !maps.Equal(got, map[string]int{"a": 3}) {
		t.Errorf("counters %v", got)
	}
}
