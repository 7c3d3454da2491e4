package track

import (
	"testing"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/mirror"
)

// valuesAt returns batches of one record each, from one offset to another.
func valuesAt(from, end int64, value string) (raw []byte) {
	for offset := from; offset < end; offset++ {
		o := batch.NewOptions()
		o.BaseOffset = offset
		b := batch.NewBuilder(o)
		b.Append(1000, nil, []byte(value), nil)
		raw = append(raw, b.Build()...)
	}
	return raw
}

func TestTailReachesIntoRemoteStorageOnlyIfTheLocalLogIsShort(t *testing.T) {
	const end = 100
	for _, c := range []struct{ localStart, wantFrom int64 }{{end - minBatches, end - minBatches}, {end - 1, end - firstSpan}, {end, end - firstSpan}} {
		log, buf := Log{LocalStart: c.localStart, Committed: end, End: end}, new(batch.Pool).Get()
		p := New(time.Second)
		query := p.Next(log)
		for ; query.Kind == ReadLocal; query = p.Next(log) {
			tail := new(Tail)
			for e := range each(valuesAt(query.Offset, end, "ours")) {
				if err := tail.Add(e, buf); err != nil {
					t.Fatal(err)
				}
			}
			p.Compare(log, query, tail)
		}
		if query.Kind != Fetch || query.Offset != c.wantFrom {
			t.Fatalf("with a local log from %d the comparison begins with %+v, want offset %d", c.localStart, query, c.wantFrom)
		}
		step, err := p.Receive(time.UnixMilli(2000), log, Response{Query: query, Records: valuesAt(query.Offset, end+1, "theirs"), HighWatermark: end + 1}, buf)
		if err != nil || step.Append != nil || p.StopReason().Cause != mirror.Diverged {
			t.Errorf("with a local log from %d another history gives %+v, %v and the stop %+v", c.localStart, step, err, p.StopReason())
		}
	}
}

func TestDivergenceOutlastsItsEvidence(t *testing.T) {
	log, buf, p := Log{Committed: 10, End: 10}, new(batch.Pool).Get(), New(time.Second)
	for _, c := range []struct {
		name string
		rest []byte
		want mirror.Cause
	}{
		{"other records", valuesAt(8, 11, "theirs"), mirror.Diverged},
		{"compacted away", valuesAt(10, 11, "theirs"), mirror.Diverged},
		{"the source has got its records back", valuesAt(8, 11, "ours"), ""},
	} {
		p.Configure(Settings{})
		tail := new(Tail)
		for e := range each(valuesAt(0, 10, "ours")) {
			tail.Add(e, buf)
		}
		p.Compare(log, p.Next(log), tail)
		_, err := p.Receive(time.UnixMilli(2000), log, Response{Query: p.Next(log), Records: append(valuesAt(0, 8, "ours"), c.rest...), HighWatermark: 11}, buf)
		if err != nil || p.StopReason().Cause != c.want {
			t.Errorf("%s: %v, and the stop %+v", c.name, err, p.StopReason())
		}
	}
}
