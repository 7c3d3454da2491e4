package drain

import (
	"maps"
	"slices"
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

func replay(t *testing.T, recs ...records.Versioned) *image.Image {
	d := image.NewDelta(image.New())
	for _, v := range recs {
		if err := d.Replay(v); err != nil {
			t.Fatal(err)
		}
	}
	return d.Image()
}

func storeConfig(key string, value *string) records.Versioned {
	return image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, value)
}

func TestDrainsSurviveASnapshot(t *testing.T) {
	manual := new(string(Manual))
	img := replay(t, storeConfig("weir.drain.3", manual), storeConfig("weir.drain.4", manual),
		storeConfig("weir.drain.4", nil), storeConfig("weir.drain.05", manual), storeConfig("weir.drain.-1", manual))
	loaded := replay(t, slices.Collect(img.Records)...)
	if got := Describe(loaded, nil).Drained; !maps.Equal(got, map[int32]Origin{3: Manual}) || !loaded.Equal(img) {
		t.Errorf("got the drains %v", got)
	}
	others := replay(t, storeConfig("weir.drain.05", manual), storeConfig("weir.drain.-1", manual))
	configs := img.Configs(image.ResourceBroker, "")
	if img.Equal(others) || !maps.Equal(configs, others.Configs(image.ResourceBroker, "")) {
		t.Errorf("only the keys without a broker's id are configs, but got %v", configs)
	}
}

func TestRejoiningSurvivesASnapshotAndIsNoConfig(t *testing.T) {
	img := replay(t, storeConfig("weir.rejoining.3", new("true")))
	loaded := replay(t, slices.Collect(img.Records)...)
	if !loaded.IsRejoining(3) || loaded.IsDrained(3) || !loaded.Equal(img) || loaded.Equal(replay(t)) {
		t.Errorf("rejoining: %t, drained: %t", loaded.IsRejoining(3), loaded.IsDrained(3))
	}
	if configs := loaded.Configs(image.ResourceBroker, ""); len(configs) > 0 {
		t.Errorf("got the configs %v", configs)
	}
}

func TestReassignmentGetsTheReplicasThatItWaitsFor(t *testing.T) {
	type ids = []int32
	img := replay(t, storeConfig(image.DrainKey(3), new(string(Manual))))
	for name, c := range map[string]struct {
		adding, removing ids
		isDrained        bool
	}{
		"no move":              {nil, nil, true},
		"a move to it":         {ids{3}, ids{2}, false},
		"a move away from it":  {ids{4}, ids{3}, true},
		"a move of another":    {ids{4}, ids{2}, true},
		"fewer replicas":       {nil, ids{2}, false},
		"fewer without it":     {nil, ids{3}, true},
		"a narrowed move":      {ids{4}, ids{4}, false},
		"it no longer arrives": {ids{3}, ids{3}, true},
	} {
		p := &image.Partition{Replicas: ids{1, 2, 3, 4}, Adding: c.adding, Removing: c.removing}
		if got := ListIn(img, p); slices.Equal(got, ids{3}) != c.isDrained {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
