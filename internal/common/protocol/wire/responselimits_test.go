package wire

import (
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLayoutsMatchEveryResponseVersion(t *testing.T) {
	for api := range APIs() {
		for version := api.Versions.Min; version <= api.Versions.Max; version++ {
			empty, full := kmsg.ResponseForKey(api.Key), kmsg.ResponseForKey(api.Key)
			populate(reflect.ValueOf(full).Elem())
			for _, res := range []kmsg.Response{empty, full} {
				res.SetVersion(version)
				body := res.AppendTo(nil)
				if err := CheckResponse(res, body, 1<<20); err != nil {
					t.Error(err)
				}
				if len(body) > 0 && CheckResponse(res, body[:len(body)-1], 1<<20) == nil {
					t.Errorf("%s v%d: the last byte is not needed", api.Name, version)
				}
			}
		}
	}
}

func TestResponseOfEmptyEntriesIsRefused(t *testing.T) {
	res := &kmsg.MetadataResponse{Version: 12, Topics: make([]kmsg.MetadataResponseTopic, 20_000)}
	if err := CheckResponse(res, res.AppendTo(nil), 1<<20); err == nil || !strings.Contains(err.Error(), "more than 1 MiB") {
		t.Fatalf("got %v", err)
	}
}

func FuzzCheckResponse(f *testing.F) {
	seed := kmsg.NewPtrFetchResponse()
	populate(reflect.ValueOf(seed).Elem())
	seed.Version = 12
	f.Add(seed.AppendTo(nil))
	f.Fuzz(func(t *testing.T, body []byte) {
		const limit = 4 << 10
		res := &kmsg.FetchResponse{Version: 12}
		if CheckResponse(res, body, limit) == nil && res.ReadFrom(body) == nil && len(res.Topics)*int(reflect.TypeFor[kmsg.FetchResponseTopic]().Size()) > limit {
			t.Fatalf("%d topics passed", len(res.Topics))
		}
	})
}
