package batch

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/test/harness/testseed"
)

// records reads a batch whole.
func recordsOf(t *testing.T, b Batch) (out []Record) {
	t.Helper()
	for r, err := range b.Records(nil) {
		if err != nil {
			t.Fatal(err)
		}
		c := r
		c.Key, c.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
		c.Headers.raw = bytes.Clone(r.Headers.raw)
		out = append(out, c)
	}
	return out
}

// Records larger than the window are the same after they were compressed anew.
func TestLargeRecordsRecompressed(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	noise := func(n int) []byte {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(r.IntN(20))
		}
		return b
	}
	values := [][]byte{noise(10), noise(3 * windowLen), nil, {}, noise(windowLen), noise(windowLen - 30), noise(2<<20 + 7)}
	codecs := []Codec{None, Gzip, Snappy, Lz4, Zstd}
	for i, from := range codecs {
		next := codecs[(i+1)%len(codecs)]
		for _, to := range testseed.Scale([]Codec{next}, codecs) {
			if from == to {
				continue
			}
			o := NewOptions()
			o.Codec = from
			in := NewBuilder(o)
			for i, v := range values {
				in.Append(1000+int64(i)*70_000, []byte{byte(i)}, v, []Header{{Key: []byte("h"), Value: v}, {Key: v}})
			}
			b := in.Build()
			c, err := Validate(b, &Policy{BeforeMaxMs: math.MaxInt64, AfterMaxMs: math.MaxInt64, Target: Target{Recompress: true, Codec: to, Level: LevelDefault}}, nil)
			if err != nil {
				t.Fatalf("%v to %v: %v", from, to, err)
			}
			if c.Batch.Codec() != to || !c.Batch.CheckCRC() || c.MaxTimestamp != 1000+6*70_000 || c.OffsetDeltaOfMaxTimestamp != 6 {
				t.Fatalf("%v to %v: %+v", from, to, c)
			}
			want, got := recordsOf(t, b), recordsOf(t, c.Batch)
			for i := range want {
				w, g := want[i], got[i]
				same := w.Timestamp == g.Timestamp && w.Offset == g.Offset && bytes.Equal(w.Key, g.Key) && bytes.Equal(w.Value, g.Value) && (w.Value == nil) == (g.Value == nil)
				same = same && g.Headers.Len() == 2 && bytes.Equal(w.Headers.raw, g.Headers.raw)
				if !same {
					t.Fatalf("%v to %v: record %d differs", from, to, i)
				}
			}
		}
	}
}

// A few bytes that inflate to one record of 64 MiB cost no such memory, whatever they are compressed to, and are refused
// as soon as what is to be stored is larger than the topic allows.
func TestLargeRecordCostsNoMemory(t *testing.T) {
	for _, from := range []Codec{Gzip, Zstd, Lz4, Snappy} {
		o := NewOptions()
		o.Codec = from
		in := NewBuilder(o)
		in.Append(1, []byte("k"), make([]byte, 64<<20), nil)
		b := in.Build()
		for _, to := range []Codec{None, Gzip, Snappy, Lz4, Zstd} {
			p := Policy{BeforeMaxMs: math.MaxInt64, AfterMaxMs: math.MaxInt64, MaxBatch: 10 << 20, Target: Target{Recompress: true, Codec: to, Level: LevelDefault}}
			buf := new(Buffers)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := Validate(b, &p, buf)
			runtime.ReadMemStats(&after)
			var bad *InvalidRecordError
			if to == None && (!errors.As(err, &bad) || bad.Code != kerr.MessageTooLarge.Code) || to != None && err != nil {
				t.Errorf("%v to %v: %v", from, to, err)
			}
			if used := (after.TotalAlloc - before.TotalAlloc) / mib; used > 64 {
				t.Errorf("%v to %v: %d MiB were allocated", from, to, used)
			}
		}
	}
}
