package api

import (
	"testing"
	"testing/synctest"

	"weir/internal/common/protocol/wire"
)

func TestOnlyAFollowerThatCatchesUpIsToldTheArrival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, 1, 2)
		isTold := func(replica int32, offset int64) bool {
			req := fetchQuery{order: all(1), at: map[int32]int64{0: offset}}.request()
			req.ReplicaID = replica
			res := r.fetcher().Handle(t.Context(), r.call(), req).(*wire.FetchResponse)
			defer res.Release()
			p := rows(res)[0]
			if p.Size() == 0 {
				t.Fatalf("replica %d gets no records at %d: %+v", replica, offset, p)
			}
			return p.Arrival != wire.Arrival{}
		}
		r.append(0)
		r.append(0)
		if isTold(2, 1) {
			t.Error("a follower that is in sync is told")
		}
		if !isTold(2, 0) {
			t.Error("a follower below the high watermark is not told")
		}
		if isTold(-1, 0) {
			t.Error("a consumer is told")
		}
	})
}
