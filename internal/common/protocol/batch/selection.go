package batch

// maxCopied bounds the memory in which a selection copies records. It holds a batch of any client's default size.
const maxCopied = 1 << 20

// selection is what a Filter has decided about the records of one entry. The new batch cannot begin before the last decision,
// so the records that stay are copied. If they exceed maxCopied, the entry is decompressed a second time instead.
type selection struct {
	keep []bool // by record

	// Of the records that stay:
	count       int
	first, last int64 // offsets
	rising      bool  // each offset is above the one before
	tombstone   bool
	copies      []recordCopy // of all, if there are count of them
	fields      []byte       // their encoded keys, values and headers
}

type recordCopy struct {
	offset, timestamp int64
	end               int // in fields
}

// recordCopyLen is the size of a recordCopy.
const recordCopyLen = 24

func (s *selection) reset() {
	*s = selection{keep: s.keep[:0], rising: true, copies: s.copies[:0], fields: s.fields[:0]}
}

func (s *selection) skip() { s.keep = append(s.keep, false) }

func (s *selection) add(r *Record) {
	size := len(r.Key) + len(r.Value) + len(r.Headers.raw)
	if len(s.copies) == s.count && len(s.fields)+s.count*recordCopyLen+size <= maxCopied {
		fields := appendField(appendField(s.fields, r.Key), r.Value)
		s.fields = append(appendVarint(fields, r.Headers.count), r.Headers.raw...)
		s.copies = append(s.copies, recordCopy{r.Offset, r.Timestamp, len(s.fields)})
	}
	if s.count == 0 {
		s.first = r.Offset
	} else if r.Offset <= s.last {
		s.rising = false
	}
	s.keep, s.count, s.last = append(s.keep, true), s.count+1, r.Offset
	s.tombstone = s.tombstone || r.Value == nil
}

// writeTo appends the records that stay of e. Their offsets must rise from w's base offset.
func (s *selection) writeTo(w *Builder, e Entry, buf *Buffers) error {
	base := w.opts.BaseOffset
	if len(s.copies) == s.count {
		at := 0
		for _, c := range s.copies {
			w.begin(int32(c.offset-base), c.timestamp, c.end-at)
			w.write(s.fields[at:c.end])
			at = c.end
		}
		return nil
	}
	i := 0
	for r, err := range e.Records(buf) {
		if err != nil {
			return err
		}
		if s.keep[i] {
			w.copyRecord(int32(r.Offset-base), r.Timestamp, &r)
		}
		i++
	}
	return nil
}
