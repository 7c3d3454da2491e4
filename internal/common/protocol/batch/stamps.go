package batch

import "iter"

// Stamp is a record without its content.
type Stamp struct {
	Offset    int64
	Timestamp int64
	// Inflates is how many bytes have to be decompressed to get past the record.
	Inflates int
}

// Stamps iterates like Records, but never holds a compressed record. It yields each before it inflates the content.
func (b Batch) Stamps(buf *Buffers) iter.Seq2[Stamp, error] {
	return func(yield func(Stamp, error) bool) {
		if b.Codec() == None || b.Count() <= 0 {
			for r, err := range b.Records(buf) {
				if !yield(Stamp{Offset: r.Offset, Timestamp: r.Timestamp}, err) {
					return
				}
			}
			return
		}
		if err := b.streamStamps(&buf.win, yield); err != nil {
			yield(Stamp{}, err)
		}
	}
}

func (b Batch) streamStamps(win *window, yield func(Stamp, error) bool) error {
	defer win.release()
	if err := win.reset(b.Codec(), b.RecordBytes(), false); err != nil {
		return errInflate(err)
	}
	for range b.Count() {
		size, err := win.recordLen()
		if err != nil {
			return err
		}
		s := skimmer{win: win, left: size}
		s.skip(1) // the attributes
		var r Record
		r.TimestampDelta = s.varint(10)
		r.OffsetDelta = int32(s.varint(5))
		if s.err != nil {
			return s.err
		}
		b.place(&r)
		if !yield(Stamp{Offset: r.Offset, Timestamp: r.Timestamp, Inflates: size}, nil) {
			return nil
		}
		if err := win.skip(s.left, copier{}); err != nil {
			return err
		}
	}
	return win.ensureEnd()
}
