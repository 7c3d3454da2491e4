package api

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
)

func TestRushOfLargeResponsesLetsOtherWorkRun(t *testing.T) {
	const crowd = 1000
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var p pacer
	var served atomic.Int64
	var clients sync.WaitGroup
	rush := make(chan struct{})
	for range crowd {
		clients.Go(func() {
			<-rush
			p.wait(10 * rowsPerRound) // more than a round is served too
			served.Add(1)
		})
	}
	close(rush)
	var longest int64
	for before := int64(0); before < crowd; {
		runtime.Gosched()
		after := served.Load()
		longest, before = max(longest, after-before), after
	}
	clients.Wait()
	if longest > 20 {
		t.Errorf("other work waited for %d responses in a row", longest)
	}
}

func TestOnlyLargeMetadataResponsesWaitForTheirRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, 1)
		m := &Metadata{Images: r.images, Clock: clock.System{}}
		m.pace.wait(1)
		if !m.pace.queued.TryAcquire(m.pace.rows) {
			t.Fatal("a finished wait has kept its rows")
		}
		if got := r.describeTopic(m, 12, kmsg.MetadataRequestTopic{Topic: new("t")}); got.ErrorCode != 0 {
			t.Errorf("the small request has the error %d", got.ErrorCode)
		}

		large := &kmsg.MetadataRequest{Version: 12}
		for range minPacedRows / rowsPerTopic {
			large.Topics = append(large.Topics, kmsg.MetadataRequestTopic{Topic: new("new")})
		}
		responses := make(chan wire.Response, 1)
		go func() { responses <- m.Handle(t.Context(), r.call(), large) }()
		synctest.Wait()
		if len(responses) > 0 {
			t.Error("the large request did not wait")
		}
		r.addLedTopic("new")
		m.pace.queued.Release(m.pace.rows)
		got := (<-responses).(wire.Message).Response.(*kmsg.MetadataResponse)
		if got.Topics[0].ErrorCode != 0 {
			t.Errorf("the response describes the cluster before its wait: %+v", got.Topics[0])
		}
	})
}

func TestRowsOfAllTopicsAreCounted(t *testing.T) {
	img := newRig(t, 3, 1).images.Image()
	named := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}
	for _, req := range []*kmsg.MetadataRequest{{Version: 12}, named} {
		if got := countRows(img, req); got != 3+rowsPerTopic {
			t.Errorf("%d rows for the topics %v", got, req.Topics)
		}
	}
}
