package wire

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFootprintCoversEveryEncoding(t *testing.T) {
	for api := range APIs() {
		for version := api.Versions.Min; version <= api.Versions.Max; version++ {
			empty, full := kmsg.ResponseForKey(api.Key), kmsg.ResponseForKey(api.Key)
			populate(reflect.ValueOf(full).Elem())
			for _, res := range []kmsg.Response{empty, full} {
				res.SetVersion(version)
				if estimate, size := PrepareResponse(res).Encoded, int64(len(res.AppendTo(nil))); estimate < size {
					t.Errorf("%s v%d takes %d bytes, more than the estimate of %d", api.Name, version, size, estimate)
				}
			}
		}
	}
}

func TestFootprintCountsUnusedCapacityButNotSharedArrays(t *testing.T) {
	array := make([]int64, 1000)
	for capacity, want := range map[int]int64{10: 80, 16: 128, 1000: 160} {
		part := array[:10:capacity]
		if got := PrepareResponse(&part).Decoded - int64(reflect.TypeOf(part).Size()); got != want {
			t.Errorf("10 of %d elements count as %d bytes, want %d", capacity, got, want)
		}
	}
}
