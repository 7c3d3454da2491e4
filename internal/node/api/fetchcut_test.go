package api

import (
	"testing"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/replication/partition"
)

func TestFetchLeavesOutALargeCutBatch(t *testing.T) {
	const limit = 512 << 10 // all batches fit into one segment
	for name, c := range map[string]struct {
		sizesKiB []int
		minBytes int32
		whole    int // batches in the response; 0 if it reaches the limit
	}{
		"the second is cut":        {sizesKiB: []int{256, 256}, whole: 1},
		"mixed sizes":              {sizesKiB: []int{150, 1, 150, 450}, whole: 3},
		"nothing is cut":           {sizesKiB: []int{150, 150}, whole: 2},
		"a small part":             {sizesKiB: []int{250, 250, 250}},
		"min bytes needs the part": {sizesKiB: []int{256, 256}, minBytes: limit},
	} {
		t.Run(name, func(t *testing.T) {
			r, want := newRig(t, 1, 1), 0
			for i, size := range c.sizesKiB {
				b := batch.NewBuilder(batch.NewOptions())
				b.Append(1000, nil, make([]byte, size<<10), nil)
				raw := b.Build()
				if _, err := r.replica(0).AppendAsLeader(partition.AppendRequest{Records: raw, Version: 9, Acks: partition.AcksLeader}); err != nil {
					t.Fatal(err)
				}
				if i < c.whole {
					want += len(raw)
				}
			}
			if c.whole == 0 {
				want = limit
			}
			req := fetchQuery{minBytes: c.minBytes, order: all(1)}.request()
			req.Topics[0].Partitions[0].PartitionMaxBytes = limit
			res := r.fetcher().Handle(t.Context(), r.call(), req).(*wire.FetchResponse)
			defer res.Release()
			if p := rows(res)[0]; p.Size() != int64(want) {
				t.Errorf("got %d bytes, want %d", p.Size(), want)
			}
		})
	}
}
