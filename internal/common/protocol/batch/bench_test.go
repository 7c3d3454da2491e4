package batch

import (
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"weir/internal/common/protocol/batch/compress"
)

// jsonBatches returns batches of 64 KiB of JSON records of about 185 bytes, and their mean length before compression. They
// are many, so that the processor cannot learn their branches.
func jsonBatches(c Codec) (batches []Batch, rawLen int64) {
	const count = 32
	r := rand.New(rand.NewPCG(1, 2))
	kinds := []string{"view", "click", "search", "purchase"}
	o := NewOptions()
	o.Codec = c
	w := NewBuilder(o)
	for range count {
		for w.Reset(o); w.RawLen() < 64<<10-200; {
			value := fmt.Appendf(nil, `{"id":"%016x%016x","user":%d,"time":%d,"event":"%s","path":"/products/%d","price":%.2f,"address":"10.%d.%d.%d"}`,
				r.Uint64(), r.Uint64(), r.IntN(1e6), nowMs+r.Int64N(1e5), kinds[r.IntN(len(kinds))], r.IntN(1e5), 500*r.Float64(),
				r.IntN(256), r.IntN(256), r.IntN(256))
			w.Append(nowMs, fmt.Appendf(nil, "user-%d", r.IntN(500_000)), value, nil)
		}
		rawLen += int64(w.RawLen())
		batches = append(batches, w.Build())
	}
	return batches, rawLen / count
}

// benchmarkJSON times work on one batch for each codec. Rates count bytes before compression.
func benchmarkJSON(b *testing.B, work func(Batch) error) {
	for c := Gzip; c <= Zstd; c++ {
		b.Run(c.String(), func(b *testing.B) {
			batches, rawLen := jsonBatches(c)
			b.SetBytes(rawLen)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if err := work(batches[i%len(batches)]); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkJSONFloor only decompresses: no check of the records can cost less.
func BenchmarkJSONFloor(b *testing.B) {
	var r compress.Reader
	out := make([]byte, 2*windowLen)
	benchmarkJSON(b, func(batch Batch) error {
		err := r.Reset(batch.Codec(), batch.RecordBytes(), false)
		for r.Strict(); err == nil; {
			_, err = r.Read(out)
		}
		if err == io.EOF {
			return nil
		}
		return err
	})
}

func BenchmarkJSONValidate(b *testing.B) {
	var pool Pool
	p := benchPolicy()
	benchmarkJSON(b, func(batch Batch) error {
		buf := pool.Get()
		defer pool.Put(buf)
		_, err := Validate(batch, p, buf)
		return err
	})
}

// BenchmarkJSONFilter keeps a third of the records.
func BenchmarkJSONFilter(b *testing.B) {
	var buf Buffers
	f := Filter{Keep: func(r *Record) bool { return r.Offset%3 == 0 }}
	benchmarkJSON(b, func(batch Batch) error {
		_, err := f.Apply(Entry(batch), &buf)
		return err
	})
}
