package api

import (
	"bytes"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/pace"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/network"
)

// produceBehindACheck sends a compressed batch while another check has the topic's only turn for a minute. The
// request goes to partition 0 and to any more.
func (r *rig) produceBehindACheck(ctx context.Context, acks int16, more ...int32) (errorCode int16) {
	pool := r.replica(0).Buffers()
	pool.Turns = pace.NewTurns(r.clock, 1)
	for _, p := range more {
		r.replica(p).Buffers().Turns = pool.Turns
	}
	var costly pace.Turn
	if err := costly.Take(ctx, pool.Turns, "t"); err != nil {
		r.Fatal(err)
	}
	time.AfterFunc(time.Minute, costly.End)
	o := batch.NewOptions()
	o.Codec = batch.Gzip
	b := batch.NewBuilder(o)
	b.Append(1000, nil, []byte("v"), nil)
	req, records := produceRequest(acks, append([]int32{0}, more...)...), b.Build()
	for i := range req.Topics[0].Partitions {
		req.Topics[0].Partitions[i].Records = bytes.Clone(records)
	}
	res := r.produce(ctx, req)
	if acks == 0 {
		return 0
	}
	return r.rows(res)[0].ErrorCode
}

func TestWaitingBatchLeavesWithItsProducerUnlessItNeedsNoResponse(t *testing.T) {
	for acks, want := range map[int16]struct {
		code int16
		end  int64
	}{-1: {kerr.RequestTimedOut.Code, 0}, 0: {0, 1}} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 1, 1)
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(30*time.Second, cancel)
			code := r.produceBehindACheck(ctx, acks)
			if end := r.replica(0).Log().LogEnd(); code != want.code || end != want.end {
				t.Errorf("acks=%d: got the code %d and %d records, want %+v", acks, code, end, want)
			}
		})
	}
}

func TestCheckAfterAWaitCountsAsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, 1)
		timer := network.StartWorkTimer(t.Context(), r.clock)
		code := r.produceBehindACheck(timer, 1)
		if work := timer.Stop(); code != 0 || work < time.Minute {
			t.Errorf("got the code %d, and the timer has stopped after %v", code, work)
		}
	})
}

func TestEndedRequestWaitsForOnlyOneOfItsPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 4, 1)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		began := time.Now()
		code := r.produceBehindACheck(ctx, -1, 1, 2, 3)
		if took := time.Since(began); code != kerr.RequestTimedOut.Code || took != time.Second {
			t.Errorf("got the code %d after %v", code, took)
		}
	})
}
