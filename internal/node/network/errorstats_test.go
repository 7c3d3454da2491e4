package network

import (
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

func TestErrorStats(t *testing.T) {
	produce := &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{
		{Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: 6}, {}, {ErrorCode: 6}, {ErrorCode: -1}, {ErrorCode: 9999}}},
	}}
	fetch := &wire.FetchResponse{ErrorCode: 70, Topics: []wire.FetchTopic{{Partitions: []wire.FetchPartition{{ErrorCode: 1}, {}}}}}
	heartbeat := &kmsg.HeartbeatResponse{ErrorCode: 27}
	var s ErrorStats
	count := func() {
		s.count(produce.Key(), produce)
		s.count(heartbeat.Key(), heartbeat)
		s.countFetch(fetch)
	}
	count() // not counted
	if s.countFetch(fetch) == 0 || s.countFetch(new(wire.FetchResponse)) != 0 {
		t.Error("before Enable, it does not tell which response has an error")
	}
	s.Enable()
	count()
	for key, want := range map[kmsg.Key]map[int16]int64{
		kmsg.Produce: {6: 2, -1: 2}, kmsg.Fetch: {70: 1, 1: 1}, kmsg.Heartbeat: {27: 1}, kmsg.Metadata: {},
	} {
		if got := maps.Collect(s.Counts(int16(key))); !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", key.Name(), got, want)
		}
	}
	if n := testing.AllocsPerRun(100, count); n != 0 {
		t.Errorf("%v allocations for three responses", n)
	}
}

func TestEveryResponseHasErrorCodesThatAreFound(t *testing.T) {
	var s ErrorStats
	s.Enable()
	for key := range int16(maxKey) {
		if _, ok := wire.Supported(key); ok {
			s.count(key, kmsg.ResponseForKey(key))
		}
	}
	for typ, layout := range s.codes.layouts.Range {
		if l := layout.(*errorLayout); len(l.codes)+len(l.arrays) == 0 {
			t.Errorf("no error code found in %v", typ)
		}
	}
}
