package cleaner

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

const (
	benchRecords = 1_500_000
	benchKeys    = 500_000
)

// jsonBatches returns JSON records of about 185 bytes with random keys, in lz4 batches of 64 KiB, and their length before compression.
func jsonBatches() (batches []batch.Batch, rawLen int64) {
	r := rand.New(rand.NewPCG(1, 2))
	kinds := []string{"view", "click", "search", "purchase"}
	values := make([][]byte, 4096) // more than a batch holds, so they do not repeat within one
	for i := range values {
		values[i] = fmt.Appendf(nil, `{"id":"%016x%016x","user":%d,"time":%d,"event":"%s","path":"/products/%d","price":%.2f,"address":"10.%d.%d.%d"}`,
			r.Uint64(), r.Uint64(), r.IntN(1e6), start.UnixMilli()+r.Int64N(1e5), kinds[r.IntN(len(kinds))], r.IntN(1e5), 500*r.Float64(),
			r.IntN(256), r.IntN(256), r.IntN(256))
	}
	o := batch.NewOptions()
	o.Codec = batch.Lz4
	w := batch.NewBuilder(o)
	var key []byte
	for n := 0; n < benchRecords; {
		for w.Reset(o); w.RawLen() < 64<<10-200 && n < benchRecords; n++ {
			key = fmt.Appendf(key[:0], "user-%d", r.IntN(benchKeys))
			w.Append(start.UnixMilli(), key, values[n%len(values)], nil)
		}
		rawLen += int64(w.RawLen())
		batches = append(batches, w.Build())
	}
	return batches, rawLen
}

// BenchmarkCompactJSON is the first compaction of a log of small compressed records. Its floor reads each record once.
// Rates count bytes before compression.
func BenchmarkCompactJSON(b *testing.B) {
	batches, rawLen := jsonBatches()
	b.Run("floor", func(b *testing.B) {
		b.SetBytes(rawLen)
		var buf batch.Buffers
		for b.Loop() {
			for _, one := range batches {
				for _, err := range one.Records(&buf) {
					if err != nil {
						b.Fatal(err)
					}
				}
			}
		}
	})
	b.Run("run", func(b *testing.B) {
		b.SetBytes(rawLen)
		b.ReportAllocs()
		for range b.N {
			b.StopTimer()
			e := newEnv(b, func(t *config.Topic) { t.SegmentBytes, t.IndexIntervalBytes = 4<<20, 4096 })
			e.conf.DedupeBytes, e.conf.IOBufferBytes = 128<<20, 512<<10
			for _, one := range batches {
				if _, err := e.log.Append(one, storage.Append{Assign: true, Origin: producer.OriginReplication, TxnVersion: -1}); err != nil {
					b.Fatal(err)
				}
			}
			e.roll()
			b.StartTimer()
			e.clean()
		}
	})
}
