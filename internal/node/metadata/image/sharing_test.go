package image

import (
	"math/rand/v2"
	"slices"
	"testing"

	"weir/internal/common/protocol/records"
)

// A loader that is offered current and outdated images publishes what it would publish alone, and changes none of them.
func TestSharedTopicsChangeNothing(t *testing.T) {
	s := &story{r: rand.New(rand.NewPCG(1, 2))}
	base := manyPartitions(t, 3, 2)
	sharing, alone := NewLoader(base), NewLoader(base)
	offered := []*Image{base, base}
	for range 500 {
		last := offered[len(offered)-1]
		sharing.ShareTopics(offered[len(offered)-1-s.r.IntN(2)])
		batch := []records.Versioned{s.next(last)}
		at := Provenance{Offset: last.Offset + 1}
		for _, l := range []*Loader{sharing, alone} {
			if err := l.Replay(batch, at); err != nil {
				t.Fatal(err)
			}
		}
		d := NewDelta(last)
		replayAll(t, d, batch...)
		offered = append(offered, d.Apply(at))
		if s.r.IntN(3) > 0 {
			continue
		}
		got, gotDelta, ok := sharing.Publish()
		want, wantDelta, _ := alone.Publish()
		if !ok {
			continue
		}
		if !got.Equal(want) || !d.Image().Equal(want) {
			t.Fatalf("the images differ at offset %d", at.Offset)
		}
		if !slices.Equal(gotDelta.ChangedTopics(), wantDelta.ChangedTopics()) {
			t.Fatalf("the deltas differ at offset %d", at.Offset)
		}
	}
}
