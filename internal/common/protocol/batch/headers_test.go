package batch

import (
	"runtime"
	"testing"
)

func TestManyHeadersTakeNoMoreThanTheirRecord(t *testing.T) {
	const headers = 500_000 // two bytes each
	b := NewBuilder(NewOptions())
	b.Append(1, []byte("keep"), nil, make([]Header, headers))
	b.Append(1, []byte("drop"), nil, nil)
	in := Entry(b.Build())
	f := Filter{Keep: func(r *Record) bool { return string(r.Key) == "keep" }}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	out, err := f.Apply(in, nil)
	runtime.ReadMemStats(&after)
	if err != nil || out.Kept != 1 || len(out.Bytes) < 2*headers {
		t.Fatalf("kept %d records in %d bytes: %v", out.Kept, len(out.Bytes), err)
	}
	if n := after.TotalAlloc - before.TotalAlloc; n > 4*uint64(len(in)) {
		t.Errorf("compacting %d bytes allocated %d", len(in), n)
	}
}
