package batch

import (
	"bytes"
	"errors"
	"math"
	"strings"
	"testing"
)

func reframeAll(t *testing.T, set []byte, from int64) (out []byte) {
	t.Helper()
	for len(set) > 0 {
		e, rest, err := NextEntry(set)
		if err == nil && e.LastOffset() >= from {
			var b Batch
			b, rest, err = Reframe(set, from, new(Buffers))
			out = append(out, b...)
		}
		if err != nil {
			t.Fatal(err)
		}
		set = rest
	}
	return out
}

func TestReframeKeepsTheRecordsOfEveryFormat(t *testing.T) {
	for name, set := range goldenFiles(t) {
		want := dump(t, set, nil)
		first, _, _ := NextEntry(set)
		base, err := first.BaseOffset(nil)
		if err != nil {
			t.Fatal(err)
		}
		whole := reframeAll(t, set, 0)
		if got := dump(t, whole, nil); got != want || Entry(whole).Magic() != 2 || Batch(whole).Codec() != first.Codec() {
			t.Errorf("%s: got\n%swant\n%s", name, got, want)
		}
		_, want, _ = strings.Cut(want, "\n")
		if got := dump(t, reframeAll(t, set, base+1), nil); got != want {
			t.Errorf("%s without its first offset: got\n%swant\n%s", name, got, want)
		}
	}
}

func TestReframeKeepsSequencesAndHorizon(t *testing.T) {
	o := NewOptions()
	o.BaseOffset, o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional, o.DeleteHorizonMs = 10, 7, 3, math.MaxInt32, true, 99
	w := NewBuilder(o)
	w.AppendAt(0, 5, []byte("a"), nil, nil)
	w.AppendAt(3, 6, []byte("b"), nil, nil)
	old := w.BuildUpTo(5)
	for from, count := range map[int64]int32{12: 1, 14: 0} {
		b, rest, err := Reframe(old, from, new(Buffers))
		if err != nil || len(rest) > 0 {
			t.Fatal(err)
		}
		if b.BaseOffset() != from || b.LastOffset() != 15 || b.Count() != count || b.LastSequence() != old.LastSequence() ||
			b.Attributes() != old.Attributes() || b.BaseTimestamp() != 99 || b.ProducerID() != 7 || b.ProducerEpoch() != 3 {
			t.Errorf("from %d: %x", from, b)
		}
	}
}

func TestReframeJoinsOnlyMessagesOfOneAppendTime(t *testing.T) {
	var set []byte
	for i, ms := range []int64{5, 5, 6} {
		o := NewOptions()
		o.BaseOffset, o.TimestampType, o.LogAppendMs = int64(2*i), LogAppendTime, ms
		w := NewBuilder(o)
		w.Append(1, nil, []byte("v"), nil)
		var err error
		if set, err = DownConvert(set, w.Build(), 1, nil); err != nil {
			t.Fatal(err)
		}
	}
	out := reframeAll(t, set, 0)
	if b, _, _ := Next(out); b.Count() != 2 || b.TimestampType() != LogAppendTime || dump(t, out, nil) != dump(t, set, nil) {
		t.Errorf("got\n%s", dump(t, out, nil))
	}
	set[len(set)/3*2-1] ^= 1
	if _, _, err := Reframe(set, 0, new(Buffers)); !errors.As(err, new(*CorruptError)) {
		t.Errorf("a damaged second message: %v", err)
	}
}

func TestAppendEmptyIsWhatTheBuilderMakes(t *testing.T) {
	o := NewOptions()
	o.BaseOffset, o.LeaderEpoch = 1<<40, 3
	if got, want := AppendEmpty([]byte{1}, 1<<40, MaxSpan, 3), NewBuilder(o).BuildUpTo(MaxSpan-1); !bytes.Equal(got[1:], want) {
		t.Errorf("got %x, want %x", got[1:], want)
	}
}

func FuzzReframe(f *testing.F) {
	seed(f, func(b []byte) { f.Add(b, uint8(1)) })
	f.Fuzz(func(t *testing.T, set []byte, back uint8) {
		set = fixCRC(set)
		e, _, err := NextEntry(set)
		if err != nil || e.LastOffset() < 0 {
			return
		}
		from := max(e.LastOffset()-int64(back), 0)
		b, rest, err := Reframe(set, from, new(Buffers))
		if err != nil {
			return
		}
		if len(rest) >= len(set) || b.BaseOffset() < from || b.LastOffset() < max(e.LastOffset(), b.BaseOffset()) {
			t.Fatalf("from %d: offsets %d to %d", from, b.BaseOffset(), b.LastOffset())
		}
		dump(t, b, nil) // fails on what cannot be read
	})
}
