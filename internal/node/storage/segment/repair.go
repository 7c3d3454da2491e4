package segment

import (
	"errors"
	"io"
	"io/fs"

	"weir/internal/common/base/vfs"
)

// IndexCheck compares the offset index and the time index with the batches, which Add must get in order from the first on.
type IndexCheck struct {
	seg            *Segment
	offsets, times []byte // the entries that are not confirmed yet
	entered        bool   // the batch that the first of offsets leads to has been seen
	err            error
}

// CheckIndexes reads both indexes. Batches that are appended later need not be added.
func (s *Segment) CheckIndexes() (*IndexCheck, error) {
	c := &IndexCheck{seg: s}
	var offsetsErr, timesErr error
	c.offsets, offsetsErr = s.offsets.readAll()
	c.times, timesErr = s.times.readAll()
	for _, err := range []error{offsetsErr, timesErr} {
		if errors.As(err, new(*CorruptIndexError)) {
			c.err = err
		} else if err != nil {
			return nil, err
		}
	}
	return c, nil
}

// readAll returns the encoded entries.
func (x *sparse) readAll() ([]byte, error) {
	if err := x.check(false, 1); err != nil {
		return nil, err
	}
	v, err := x.load()
	if err != nil {
		return nil, err
	}
	f, err := x.h.acquire(false)
	if err != nil {
		return nil, err
	}
	defer f.Release()
	all := make([]byte, v.disk*x.kind.size(), v.entries(x.kind)*x.kind.size())
	if err = x.readDisk(f.File(), all, 0); errors.Is(err, io.ErrUnexpectedEOF) {
		err = x.corrupt("the file is shorter than it was")
	}
	return append(all, v.tail...), err
}

// Add takes the next batch.
func (c *IndexCheck) Add(e Entry) {
	s, last := c.seg, e.LastOffset()
	if c.err == nil && len(c.offsets) > 0 {
		// Old versions of Apache Kafka name the last offset of a whole append, which may be in a later batch.
		entry := offsetEntry.decode(c.offsets, s.base)
		c.entered = c.entered || entry.value == e.Pos
		if c.entered && entry.key == last {
			c.offsets, c.entered = c.offsets[offsetEntry.size():], false
		}
	}
	if c.err == nil && len(c.times) > 0 {
		if entry := timeEntry.decode(c.times, s.base); entry.value <= last {
			c.times = c.times[timeEntry.size():]
			if entry.key != e.MaxTimestamp() {
				c.err = s.times.corrupt("offset %d does not have timestamp %d", entry.value, entry.key)
			}
		}
	}
}

// Result returns a *CorruptIndexError if an entry does not match the batches, or a lookup has found that before.
func (c *IndexCheck) Result() error {
	s := c.seg
	switch {
	case c.err != nil:
		return c.err
	case len(c.offsets) > 0:
		entry := offsetEntry.decode(c.offsets, s.base)
		return s.offsets.corrupt("no batch with offset %d follows position %d", entry.key, entry.value)
	case len(c.times) > 0:
		return s.times.corrupt("offset %d is beyond the log file", timeEntry.decode(c.times, s.base).value)
	case s.IndexBypassed():
		return s.offsets.corrupt("it or the time index misled a lookup")
	}
	return nil
}

// Indexes are a segment's offset index and time index, rebuilt in memory.
type Indexes struct {
	seg            *Segment
	base, from     int64 // the offset and the position that the entries are relative to
	offsets, times view
	largest        TimestampOffset
	sinceIndex     int64
}

// NewIndexes returns empty indexes, to which all batches must be added in order.
func (s *Segment) NewIndexes() *Indexes { return s.NewSuffixIndexes(s.base, 0) }

// NewSuffixIndexes is NewIndexes for a copy of the segment from a position on, which gets another base offset. They must not be
// installed.
func (s *Segment) NewSuffixIndexes(base, from int64) *Indexes {
	return &Indexes{
		seg: s, base: base, from: from, offsets: view{last: offsetEntry.none(base)}, times: view{last: timeEntry.none(base)},
		largest: TimestampOffset{Timestamp: -1, Offset: base},
	}
}

// Encode returns the contents of the two index files, and the largest timestamp or -1.
func (x *Indexes) Encode() (offsets, times []byte, largest int64) {
	x.addLargest()
	return x.offsets.tail, x.times.tail, x.largest.Timestamp
}

// EncodeAborted returns the contents of a transaction index.
func EncodeAborted(txns []AbortedTxn) (raw []byte) {
	for _, t := range txns {
		raw = appendTxn(raw, t)
	}
	return raw
}

// Add takes the next batch.
func (x *Indexes) Add(e Entry) {
	if ts := e.MaxTimestamp(); ts > x.largest.Timestamp {
		x.largest = TimestampOffset{Timestamp: ts, Offset: e.LastOffset()}
	}
	if x.sinceIndex > int64(x.seg.interval.Load()) {
		x.offsets.last = pair{e.LastOffset(), e.Pos - x.from}
		x.offsets.tail = offsetEntry.append(x.offsets.tail, x.offsets.last, x.base)
		x.addLargest()
		x.sinceIndex = 0
	}
	x.sinceIndex += int64(e.Len())
}

func (x *Indexes) addLargest() {
	if x.largest.Timestamp > x.times.last.key {
		x.times.last = pair{x.largest.Timestamp, x.largest.Offset}
		x.times.tail = timeEntry.append(x.times.tail, x.times.last, x.base)
	}
}

// Install replaces the segment's indexes. It calls switched when lookups use the new ones, before it rewrites the files: a
// lookup that began earlier may then fail. Nothing is synced; after a crash the files hold fewer entries at worst.
func (x *Indexes) Install(switched func()) error {
	s := x.seg
	s.mu.Lock()
	defer s.mu.Unlock()
	x.addLargest()
	s.offsets.view.Store(&x.offsets)
	s.times.view.Store(&x.times)
	s.largest.Store(&x.largest)
	s.first.Store(nil)
	s.hidden.Store(nil)
	s.mu.sinceIndex = x.sinceIndex
	switched()
	for _, index := range []*sparse{&s.offsets, &s.times} {
		// The open file may have been removed.
		if err := errors.Join(index.h.close(), index.h.truncate(0)); err != nil {
			return err
		}
	}
	s.bypassed.Store(false)
	return errors.Join(s.offsets.spill(0), s.times.spill(0))
}

// ReplaceAborted durably replaces the transaction index.
func (s *Segment) ReplaceAborted(txns []AbortedTxn) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var raw []byte
	var summary txnSummary
	for _, t := range txns {
		raw = appendTxn(raw, t)
		summary = summary.with(raw[len(raw)-txnLen:])
	}
	x := &s.txns
	if err := x.h.at(func(path string) error { return vfs.WriteFileAtomic(s.fs, path, raw) }); err != nil {
		return err
	}
	x.h.writes.forget()
	defer x.summary.Store(&summary) // once readers no longer get the old file
	return x.h.close()
}

// ReadRaw returns n bytes from a position on, whatever they are; zeros where the file has been cut.
func (s *Segment) ReadRaw(pos, n int64) ([]byte, error) {
	f, err := s.log.acquire(false)
	if err != nil {
		return nil, err
	}
	defer f.Release()
	raw := make([]byte, n)
	s.beforeRead(f.File(), pos, pos+n)
	if _, err := f.File().ReadAt(raw, pos); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return raw, nil
}

// Overwrite replaces damaged bytes with those that were written there. Nothing is synced: call Flush.
func (s *Segment) Overwrite(pos int64, right []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		return &fs.PathError{Op: "overwrite", Path: s.log.pathNow(), Err: fs.ErrClosed}
	}
	if pos+int64(len(right)) > s.size.Load() {
		return &UsageError{File: s.log.pathNow(), Reason: "the bytes to overwrite are beyond the end"}
	}
	defer s.first.Store(nil) // both may have been read from the damaged bytes
	defer s.hidden.Store(nil)
	defer s.forgetIntact()
	s.log.writes.forget() // they may include the damaged bytes, and the caller's scan checks the others
	return s.keepAgeLocked(func() error { return s.log.writeAt(right, pos, false) })
}
