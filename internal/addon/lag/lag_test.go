package lag

import (
	"log/slog"
	"math"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/aborted"
	"weir/internal/common/protocol/batch"
)

const (
	nowMs  = 1_800_000_000_000
	hourMs = 3_600_000
)

func TestMeasure(t *testing.T) {
	// waiting has 100 unread records of 1000 bytes.
	waiting := func(ageMs int64) Backlog {
		return Backlog{First: Record{10, nowMs - ageMs, true}, End: 110, BytesPerOffset: 1000}
	}
	keep := func(ms, bytes int64) Expiry { return Expiry{Known: true, Deletes: true, Ms: ms, Bytes: bytes} }
	unsized := waiting(hourMs)
	unsized.BytesPerOffset = 0
	overtaken, lost := waiting(hourMs), Deadline{0, Lost, Complete}
	overtaken.Start = 10
	hourOld, never := Age{hourMs, Complete}, Deadline{Quality: Complete}
	for name, c := range map[string]struct {
		backlog   Backlog
		retention Expiry
		age       Age
		deadline  Deadline
	}{
		"by time":       {waiting(hourMs), keep(3*hourMs, -1), hourOld, Deadline{2 * hourMs, ByTime, Complete}},
		"by size":       {waiting(hourMs), keep(9*hourMs, 400_000), hourOld, Deadline{3 * hourMs, BySize, Complete}},
		"time first":    {waiting(hourMs), keep(2*hourMs, 400_000), hourOld, Deadline{hourMs, ByTime, Complete}},
		"overdue":       {waiting(hourMs), keep(1, -1), hourOld, Deadline{0, ByTime, Complete}},
		"overfull":      {waiting(hourMs), keep(-1, 1), hourOld, Deadline{0, BySize, Complete}},
		"a new burst":   {waiting(1), keep(-1, 400_000), Age{1, Complete}, Deadline{30_000, BySize, Complete}},
		"no limits":     {waiting(hourMs), keep(-1, -1), hourOld, never},
		"huge limits":   {waiting(hourMs), keep(math.MaxInt64, math.MaxInt64), hourOld, never},
		"compacted":     {waiting(hourMs), Expiry{Known: true, Ms: 1, Bytes: 1}, hourOld, never},
		"no settings":   {waiting(hourMs), Expiry{}, hourOld, Deadline{}},
		"no size":       {unsized, keep(-1, 400_000), hourOld, Deadline{}},
		"only the time": {unsized, keep(3*hourMs, 400_000), hourOld, Deadline{2 * hourMs, ByTime, Partial}},
		"a fast clock":  {waiting(-1000), keep(-1, -1), Age{0, Complete}, never},
		"the future":    {waiting(-hourMs), keep(hourMs, -1), Age{}, Deadline{}},
		"no timestamp":  {waiting(nowMs + 1), keep(hourMs, 1), Age{}, Deadline{}},
		"in seconds":    {waiting(nowMs - nowMs/1000), keep(hourMs, -1), Age{}, Deadline{}},
		"not found":     {Backlog{First: Record{Offset: 9}, End: 10}, keep(hourMs, -1), Age{}, Deadline{}},
		"only markers":  {Backlog{First: Record{Offset: 10}, End: 10}, Expiry{}, Age{0, Complete}, never},
		"lost":          {overtaken, keep(3*hourMs, -1), Age{hourMs, Partial}, lost},
		"all lost":      {Backlog{Start: 10, First: Record{Offset: 10}, End: 10}, Expiry{}, Age{}, lost},
	} {
		if got := Measure(c.backlog, c.retention, nowMs); got != (Times{c.age, c.deadline}) {
			t.Errorf("%s: got %+v, want %+v and %+v", name, got, c.age, c.deadline)
		}
	}
}

func TestWorst(t *testing.T) {
	old := Times{Age{9000, Complete}, Deadline{7000, ByTime, Complete}}
	urgent := Times{Age{2000, Complete}, Deadline{1000, BySize, Complete}}
	due := Times{old.Age, Deadline{0, ByTime, Complete}}
	lost := Times{old.Age, Deadline{0, Lost, Complete}}
	for _, c := range []struct {
		parts []Times
		want  Times
	}{
		{nil, Times{}},
		{[]Times{due, lost, due}, lost},
		{[]Times{CaughtUp(), CaughtUp()}, CaughtUp()},
		{[]Times{CaughtUp(), {}}, Times{}},
		{[]Times{old, CaughtUp(), urgent}, Times{old.Age, urgent.Deadline}},
		{[]Times{{}, CaughtUp(), old}, Times{Age{9000, Partial}, Deadline{7000, ByTime, Partial}}},
		{[]Times{old, {}, CaughtUp()}, Times{Age{9000, Partial}, Deadline{7000, ByTime, Partial}}},
	} {
		if got := Worst(c.parts...); got != c.want {
			t.Errorf("%+v: got %+v, want %+v", c.parts, got, c.want)
		}
	}
}

// build returns a batch with a record for each timestamp. A timestamp of 0 leaves a gap, as compaction does.
func build(base int64, change func(*batch.Options), timestamps ...int64) []byte {
	o := batch.NewOptions()
	o.BaseOffset = base
	if change != nil {
		change(&o)
	}
	b := batch.NewBuilder(o)
	for i, ts := range timestamps {
		if ts != 0 {
			b.AppendAt(int32(i), ts, nil, make([]byte, 100), nil)
		}
	}
	return b.BuildUpTo(int32(len(timestamps) - 1))
}

func TestFindRecord(t *testing.T) {
	zstd, _ := batch.ParseCodec("zstd")
	slow := build(10, nil, 1000, 5000, 9000)
	packed := build(10, func(o *batch.Options) { o.Codec = zstd }, 1000, 5000, 9000)
	marker := build(9, func(o *batch.Options) { o.Control = true }, 1)
	stamped := build(10, func(o *batch.Options) { o.TimestampType, o.LogAppendMs = batch.LogAppendTime, 77 }, 1, 9000)
	garbled := append(packed[:batch.HeaderLen:batch.HeaderLen], make([]byte, len(packed)-batch.HeaderLen)...)
	cleaned := build(10, func(o *batch.Options) { o.DeleteHorizonMs = 99 }, 5)
	legacy := build(10, nil, 1000)
	legacy[16] = 1 // the magic
	for name, c := range map[string]struct {
		data []byte
		from int64
		want Record
	}{
		"nothing":            {nil, 10, Record{Offset: 10}},
		"the first record":   {slow, 10, Record{10, 1000, true}},
		"within a batch":     {slow, 11, Record{11, 5000, true}},
		"compressed":         {packed, 12, Record{12, 9000, true}},
		"a header":           {slow[:batch.HeaderLen], 10, Record{10, 1000, true}},
		"half a header":      {slow[:30], 10, Record{Offset: 10}},
		"a cut slow batch":   {slow[:100], 11, Record{Offset: 11}},
		"a cut quick batch":  {build(10, nil, 1000, 1100)[:100], 11, Record{11, 1000, true}},
		"the broker's time":  {stamped[:100], 11, Record{11, 77, true}},
		"only a marker":      {marker, 9, Record{Offset: 10}},
		"after a marker":     {append(marker, slow...), 9, Record{10, 1000, true}},
		"an emptied batch":   {build(10, nil, 0, 0), 10, Record{Offset: 12}},
		"a compacted record": {build(10, nil, 1000, 0, 1100), 11, Record{12, 1100, true}},
		"a compacted tail":   {build(10, nil, 1000, 0), 11, Record{Offset: 12}},
		"a delete horizon":   {cleaned, 10, Record{10, 5, true}},
		"garbled records":    {garbled, 11, Record{11, -1, true}},
		"an old format":      {legacy, 10, Record{10, -1, true}},
	} {
		if got := FindRecord(Batches{Data: c.data}, c.from, nil); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestFindRecordSkipsAbortedRecords(t *testing.T) {
	data := func(offset, producer int64) []byte {
		return build(offset, func(o *batch.Options) { o.ProducerID, o.Transactional = producer, true }, 1000+offset)
	}
	marker := func(offset, producer int64) []byte {
		return build(offset, func(o *batch.Options) { o.ProducerID, o.Control = producer, true }, 1)
	}
	first, second := aborted.Txn{ProducerID: 7, FirstOffset: 3}, aborted.Txn{ProducerID: 7, FirstOffset: 12}
	mixed := slices.Concat(data(10, 7), data(11, 8))
	twice := slices.Concat(data(10, 7), marker(11, 7), data(12, 7), marker(13, 7))
	header := twice[:batch.HeaderLen]
	for name, c := range map[string]struct {
		read Batches
		want Record
	}{
		"both aborted":       {Batches{Data: twice, Aborted: []aborted.Txn{second, first}}, Record{Offset: 14}},
		"the next commits":   {Batches{Data: twice, Aborted: []aborted.Txn{first}}, Record{12, 1012, true}},
		"a later one aborts": {Batches{Data: twice, Aborted: []aborted.Txn{second}}, Record{10, 1010, true}},
		"only a header":      {Batches{Data: header, Aborted: []aborted.Txn{first}}, Record{Offset: 11}},
		"another producer":   {Batches{Data: mixed, Aborted: []aborted.Txn{first}}, Record{11, 1011, true}},
	} {
		if got := FindRecord(c.read, 10, nil); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

// buildSized returns a batch whose records have those sizes, and the timestamps 1000, 2000 and so on.
func buildSized(codec batch.Codec, sizes ...int) []byte {
	o := batch.NewOptions()
	o.Codec = codec
	b := batch.NewBuilder(o)
	for i, size := range sizes {
		b.Append(int64(i+1)*1000, nil, make([]byte, size), nil)
	}
	return b.Build()
}

func TestFindRecordHoldsNoRecord(t *testing.T) {
	const large = maxInflatedBytes/2 + 1
	for _, codec := range []batch.Codec{batch.Gzip, batch.Snappy, batch.Lz4, batch.Zstd} {
		data := buildSized(codec, large, 10, large, 10)
		for from, want := range map[int64]int64{1: 2000, 2: 3000, 3: 3000} { // the last lies too deep
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			got := FindRecord(Batches{Data: data}, from, nil)
			runtime.ReadMemStats(&after)
			if got != (Record{from, want, true}) {
				t.Errorf("%s from %d: got %+v, want the timestamp %d", codec, from, got, want)
			}
			if allocated := after.TotalAlloc - before.TotalAlloc; allocated >= large {
				t.Errorf("%s from %d: %d bytes were allocated", codec, from, allocated)
			}
		}
	}
}

func TestFindRecordWaitsForThePool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pool batch.Pool
		pool.Readers.SetBudget(limit.NewSet(time.Now, slog.New(slog.DiscardHandler)), "decompression", 1)
		data := buildSized(batch.Gzip, 10, 10)
		found := make(chan Record, 1)
		for range batch.Batch(data).Records(pool.Get()) {
			go func() { found <- FindRecord(Batches{Data: data}, 1, &pool) }()
			synctest.Wait()
			if len(found) > 0 {
				t.Error("the search did not wait for memory")
			}
			break
		}
		if got := <-found; got != (Record{1, 2000, true}) {
			t.Errorf("got %+v", got)
		}
	})
}
