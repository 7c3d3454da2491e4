package sharestate

import (
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/sorted"
)

func TestStateBatchesAreBoundedSoThatASnapshotFits(t *testing.T) {
	w, k := newWorld(t, 0), Key{Group: string(make([]byte, math.MaxInt16))}
	w.expect(Request{OpInitialize, Update{Key: k}}, nil)
	batches := make([]Batch, MaxBatches+1)
	for i := range batches {
		batches[i] = Batch{First: int64(2 * i), Last: int64(2 * i), State: Acknowledged}
	}
	w.expect(Request{OpWrite, Update{Key: k, Batches: batches}}, kerr.UnknownServerError)
	w.expect(Request{OpWrite, Update{Key: k, Batches: batches[:MaxBatches]}}, nil)
	if key, value := w.log[1].Append(nil); w.log[1].Kind != KindSnapshot || len(key)+len(value) > 1<<20 {
		t.Errorf("a record of kind %d takes %d bytes", w.log[1].Kind, len(key)+len(value))
	}
	w.expect(Request{OpWrite, Update{Key: k, Batches: batches[MaxBatches:]}}, kerr.UnknownServerError)
	w.expect(Request{OpWrite, Update{Key: k, StartOffset: 1, Batches: batches[MaxBatches:]}}, nil)
}

func TestMergeAtTheHighestOffset(t *testing.T) {
	got := merge([]Batch{{5, math.MaxInt64, Available, 1}}, []Batch{{math.MaxInt64, math.MaxInt64, Archived, 1}}, math.MinInt64)
	if want := []Batch{{5, math.MaxInt64 - 1, Available, 1}, {math.MaxInt64, math.MaxInt64, Archived, 1}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func FuzzParseRecord(f *testing.F) {
	for _, kind := range []Kind{KindSnapshot, KindUpdate, KindTombstone} {
		r := Record{Kind: kind, Key: Key{Group: "g"}, Value: Value{StartOffset: 2, Batches: []Batch{{1, 9, Available, 1}, {3, 4, Archived, 1}}}}
		key, value := r.Append(nil)
		f.Add(key, value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		r, ok, _ := ParseRecord(0, key, value)
		if !ok {
			return
		}
		key, value = r.Append(nil)
		if again, _, err := ParseRecord(0, key, value); err != nil || !reflect.DeepEqual(again, r) {
			t.Fatalf("%+v was read back as %+v: %v", r, again, err)
		}
		for _, e := range sorted.All(NewState().Apply([]Record{r, r}).entries) {
			if !disjoint(e.Batches) {
				t.Fatalf("loaded %v", e.Batches)
			}
		}
	})
}
