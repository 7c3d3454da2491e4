package batch

import (
	"encoding/binary"
	"math"
)

// MaxSpan is how many offsets one batch may cover.
const MaxSpan = math.MaxInt32

// runBytes is about how much of a run of plain messages goes into one batch.
const runBytes = 16 << 10

// maxReframed keeps a batch that compresses worse than its entry within the length that its header can state.
const maxReframed = 1 << 30

// AppendEmpty appends to dst a batch without records, producer or timestamp that covers span offsets from base on.
func AppendEmpty(dst []byte, base int64, span, leaderEpoch int32) []byte {
	dst = append(dst, make([]byte, HeaderLen)...)
	b := Batch(dst[len(dst)-HeaderLen:])
	b.SetBaseOffset(base)
	binary.BigEndian.PutUint32(b[offLength:], HeaderLen-OverheadLen)
	b.SetLeaderEpoch(leaderEpoch)
	b[offMagic] = 2
	binary.BigEndian.PutUint32(b[offLastOffsetDelta:], uint32(span-1))
	for i := offBaseTimestamp; i < offCount; i++ { // each of these fields is -1
		b[i] = 0xff
	}
	b.setCRC()
	return dst
}

// Reframe returns a new v2 batch with the records of the first entry of set, from offset from on. They keep their offsets,
// timestamps, producer and sequence numbers. If the entry is a plain message, like ones after it join the batch. rest is what
// follows the entries that were used. The entry must end at or above from. CRCs are checked; errors are those of Entry.Records.
func Reframe(set []byte, from int64, buf *Buffers) (b Batch, rest []byte, err error) {
	first, rest, err := NextEntry(set)
	if err != nil {
		return nil, set, err
	}
	f := reframer{buf: buf, from: from, last: -1, options: reframeOptions(first)}
	if v2, ok := first.Batch(); ok {
		f.start(max(from, v2.BaseOffset()))
	}
	if err := f.add(first); err != nil {
		return nil, set, err
	}
	end := first.LastOffset()
	for len(set)-len(rest) < runBytes {
		e, after, err := NextEntry(rest)
		if err != nil || !continuesRun(first, e) || e.LastOffset() <= end || e.LastOffset()-first.LastOffset() >= MaxSpan {
			break // the next call reports what is wrong with it
		}
		if err := f.add(e); err != nil {
			return nil, set, err
		}
		end, rest = e.LastOffset(), after
	}
	if f.out == nil {
		f.start(end)
	}
	if end-f.options.BaseOffset >= MaxSpan {
		return nil, set, &CorruptError{Offset: end, Reason: "the entry covers too many offsets"}
	}
	return f.out.BuildUpTo(int32(end - f.options.BaseOffset)), rest, nil
}

func reframeOptions(e Entry) Options {
	if b, ok := e.Batch(); ok {
		o := b.options()
		if b.HasDeleteHorizon() {
			o.DeleteHorizonMs = b.BaseTimestamp()
		}
		return o
	}
	o := NewOptions()
	o.Codec = e.Codec()
	if e.TimestampType() == LogAppendTime {
		o.TimestampType, o.LogAppendMs = LogAppendTime, e.MaxTimestamp()
	}
	return o
}

// continuesRun reports whether two plain messages can share a batch, which has only one append time.
func continuesRun(first, e Entry) bool {
	return first.Magic() < 2 && e.Magic() == first.Magic() && first.Codec() == None && e.Codec() == None &&
		e.TimestampType() == first.TimestampType() && (e.TimestampType() != LogAppendTime || e.MaxTimestamp() == first.MaxTimestamp())
}

// reframer builds the batch of one call of Reframe.
type reframer struct {
	buf        *Buffers
	options    Options
	from, last int64
	out        *Builder // nil until the base offset is known
}

func (f *reframer) start(base int64) {
	o := &f.options
	if o.BaseSequence != NoSequence {
		o.BaseSequence = AddSequence(o.BaseSequence, int32(base-o.BaseOffset))
	}
	o.BaseOffset = base
	if !o.Codec.Valid() { // reading the records fails
		o.Codec = None
	}
	f.out = f.buf.builder(*o)
}

func (f *reframer) add(e Entry) error {
	if !e.CheckCRC() {
		return &CorruptError{Offset: e.LastOffset(), Reason: "stored CRC does not match the bytes"}
	}
	for r, err := range e.Records(f.buf) {
		if err != nil {
			return err
		}
		if r.Offset <= f.last || r.Offset > e.LastOffset() {
			return &CorruptError{Offset: e.LastOffset(), Reason: "offsets of the records do not rise within the entry"}
		}
		if f.last = r.Offset; r.Offset < f.from {
			continue
		}
		if f.out == nil {
			f.start(r.Offset)
		}
		delta := r.Offset - f.options.BaseOffset
		if delta < 0 || delta >= MaxSpan {
			return &CorruptError{Offset: e.LastOffset(), Reason: "a record lies outside the offsets that one batch can cover"}
		}
		if f.out.Len() > maxReframed {
			return invalid("The entry at offset %d takes more than %d bytes as a batch", e.LastOffset(), maxReframed)
		}
		f.out.copyRecord(int32(delta), r.Timestamp, &r)
	}
	return nil
}
