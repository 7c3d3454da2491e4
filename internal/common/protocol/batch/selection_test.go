package batch

import (
	"bytes"
	"testing"
)

// The records that stay are the same whether they were copied or, being too large for that, read again.
func TestFilterCopiesWithinItsLimit(t *testing.T) {
	var buf Buffers
	for _, c := range []struct {
		size   int
		copied bool
	}{{100, true}, {maxCopied / 2, false}, {2 * maxCopied, false}, {0, true}} {
		o := NewOptions()
		o.Codec, o.BaseOffset = Lz4, 10
		in, want := NewBuilder(o), NewBuilder(o)
		for i, size := range []int{1, 1, c.size, 1, c.size, 1, 1} {
			key, value, headers := []byte{byte(i)}, bytes.Repeat([]byte{byte(i)}, size), []Header{{Key: []byte("h")}}[:i/2%2]
			if in.Append(nowMs-int64(i), key, value, headers); i%2 == 0 {
				want.AppendAt(int32(i), nowMs-int64(i), key, value, headers)
			}
		}
		f := Filter{Keep: func(r *Record) bool { return r.Offset%2 == 0 }}
		got, err := f.Apply(Entry(in.Build()), &buf)
		if err != nil || got.Read != 7 || got.Kept != 4 || !bytes.Equal(got.Bytes, want.Build()) {
			t.Errorf("values of %d bytes: %d of %d records in %d bytes, %v", c.size, got.Kept, got.Read, len(got.Bytes), err)
		}
		if s := &buf.chosen; (len(s.copies) == s.count) != c.copied || len(s.fields) > maxCopied {
			t.Errorf("values of %d bytes: %d copies in %d bytes", c.size, len(s.copies), len(s.fields))
		}
	}
}

func TestFilterAllocatesByBatch(t *testing.T) {
	var buf Buffers
	b := benchBatch(Lz4, 1000)
	f := Filter{Keep: func(r *Record) bool { return r.Offset%2 == 0 }}
	if n := testing.AllocsPerRun(3, func() { f.Apply(Entry(b), &buf) }); n > 20 {
		t.Errorf("%v allocations for 1,000 records", n)
	}
}
