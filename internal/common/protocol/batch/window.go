package batch

import (
	"errors"
	"io"

	"weir/internal/common/base/pace"
	"weir/internal/common/protocol/batch/compress"
)

const (
	// windowLen is how much inflated data is looked at at once.
	windowLen = 64 << 10
	// keepWindow is how large a buffer may stay with Buffers that have no pool.
	keepWindow = 1 << 20
)

// window reads compressed records as a stream through a small buffer. loan.go has the memory for larger records.
type window struct {
	src    *compress.Reader // between open and release
	source source
	read   int // bytes that src has yielded
	buf    []byte
	r, w   int // buf[r:w] is unread

	pool   *Pool            // nil: no limit
	client string           // for whom the pool is charged
	own    *compress.Reader // used without a pool
	share  share            // what the pool has lent with src
	large  *[]byte          // buf, if it may become a spare of the pool

	// These are set only while a produced batch is checked.
	pacer     *pace.Pacer
	inspector Inspector // nil unless it needs whole records
	openedAt  int       // the pacer's steps when src was ready
}

// source is what a window reads.
type source struct {
	codec     Codec
	data      []byte
	brokenLz4 bool
	isStrict  bool // see compress.Reader.Strict
}

func (win *window) reset(c Codec, src []byte, brokenLz4 bool) error {
	return win.open(source{codec: c, data: src, brokenLz4: brokenLz4}, share{})
}

// open starts at the beginning of a source. It may wait for memory.
func (win *window) open(from source, s share) (err error) {
	if win.pool != nil {
		win.src, err = win.pool.Readers.OpenWith(win.client, from.codec, from.data, from.brokenLz4, s.total())
	} else {
		if win.own == nil {
			win.own = new(compress.Reader)
		}
		win.src, err = win.own, win.own.Reset(from.codec, from.data, from.brokenLz4)
	}
	if err != nil {
		return err
	}
	if from.isStrict {
		win.src.Strict()
	}
	if win.buf == nil {
		win.buf = make([]byte, windowLen)
	}
	win.source, win.share, win.openedAt = from, s, win.pacer.Spent()
	return nil
}

// release lets go of the source and of a buffer that is too large to keep.
func (win *window) release() {
	if len(win.buf) > keepWindow || win.pool != nil && len(win.buf) > windowLen {
		win.dropBuffer()
	}
	switch {
	case win.src == nil:
	case win.pool != nil:
		win.pool.Readers.Close(win.src)
	default:
		win.src.Release()
	}
	win.src, win.source, win.share = nil, source{}, share{}
	win.read, win.r, win.w = 0, 0, 0
}

// fill reads more bytes behind the unread ones. io.EOF: there are none.
func (win *window) fill() error {
	if win.r > 0 {
		win.w = copy(win.buf, win.buf[win.r:win.w])
		win.r = 0
	}
	if win.w == len(win.buf) {
		win.grow()
	}
	for range 100 {
		n, err := win.src.Read(win.buf[win.w:min(win.w+windowLen, len(win.buf))])
		win.w += n
		win.read += n
		if n > 0 {
			win.pacer.Spend(n / pace.BytesPerStep)
			return nil
		}
		if err != nil {
			return err
		}
	}
	return io.ErrNoProgress
}

// need makes at least n unread bytes available. More than windowLen must have been reserved.
func (win *window) need(n int) error {
	for win.w-win.r < n {
		if err := win.fill(); err != nil {
			return streamErr(err)
		}
	}
	return nil
}

// take returns the next n bytes; they live until the next call.
func (win *window) take(n int) ([]byte, error) {
	if n > windowLen {
		if err := win.reserve(n, 0); err != nil {
			return nil, err
		}
	}
	if err := win.need(n); err != nil {
		return nil, err
	}
	b := win.buf[win.r : win.r+n : win.r+n]
	win.r += n
	return b, nil
}

// skip passes over n bytes without holding them; to gets them piece by piece.
func (win *window) skip(n int, to copier) error {
	for {
		piece := win.buf[win.r:min(win.w, win.r+n)]
		if err := to.write(piece); err != nil {
			return err
		}
		win.r += len(piece)
		if n -= len(piece); n == 0 {
			return nil
		}
		win.r, win.w = 0, 0
		if err := win.fill(); err != nil {
			return streamErr(err)
		}
	}
}

// varint reads one zigzag varint of at most most bytes, and says how many it took.
func (win *window) varint(most int) (int64, int, error) {
	for {
		v, n := varlong(win.buf[win.r:win.w])
		switch {
		case n > most || n < 0 || n == 0 && win.w-win.r >= most:
			return 0, 0, errStructure()
		case n > 0:
			win.r += n
			return v, n, nil
		}
		if err := win.fill(); err != nil {
			return 0, 0, streamErr(err)
		}
	}
}

// recordLen reads the length that a record starts with.
func (win *window) recordLen() (int, error) {
	size, _, err := win.varint(5)
	if err != nil {
		return 0, err
	}
	if size < minRecordLen-1 {
		return 0, errStructure()
	}
	if size > MaxRecord {
		return 0, invalid("Invalid record size: %d bytes are more than the %d that one record may inflate to", size, MaxRecord)
	}
	return int(size), nil
}

// ensureEnd checks that nothing follows the last record.
func (win *window) ensureEnd() error {
	if win.r < win.w {
		return errRemaining()
	}
	switch err := win.fill(); {
	case err == nil:
		return errRemaining()
	case errors.Is(err, io.EOF):
		return nil
	default:
		return errInflate(err)
	}
}

// streamErr turns an early end into what Kafka calls it; other errors are damage inside the compressed data.
func streamErr(err error) error {
	if errors.Is(err, io.EOF) {
		return errPremature()
	}
	return errInflate(err)
}

// skim reads one record of the given length without holding key, value or headers, for records larger than the window.
// buf.rec and buf.schemaHeaders get only their beginnings. The record is copied as it passes.
func (buf *Buffers) skim(size int, to copier) (keyLen, valueLen int, err error) {
	if buf.heads == nil {
		buf.heads = new(heads)
	}
	s, rec := skimmer{win: &buf.win, left: size}, &buf.rec
	*rec, buf.schemaHeaders = Record{}, SchemaHeaders{}
	s.skip(1)
	rec.TimestampDelta = s.varint(10)
	rec.OffsetDelta = int32(s.varint(5))
	if s.err == nil {
		to.begin(rec, s.left)
		s.to = to
	}
	rec.Key, keyLen = s.field(&buf.heads.key)
	rec.Value, valueLen = s.field(&buf.heads.value)
	headers := s.varint(5)
	if s.err == nil && (headers < 0 || headers > int64(s.left)) {
		s.err = invalid("Found invalid number of record headers %d", headers)
	}
	for i := int64(0); i < headers && s.err == nil; i++ {
		name, _ := s.field(&buf.heads.name)
		if name == nil && s.err == nil {
			s.err = invalid("Invalid negative header key size %d", -1)
		}
		s.header(name, buf.heads, &buf.schemaHeaders)
	}
	if s.err == nil && s.left != 0 {
		s.err = invalid("Invalid record size: expected to read %d bytes in record payload, but instead read %d", size, size-s.left)
	}
	return keyLen, valueLen, s.err
}

// skimmer reads within one record; the first error stays.
type skimmer struct {
	win  *window
	left int
	err  error
	to   copier // gets what is passed over
}

// copier writes records to a new batch that are never held whole. The zero value copies nothing.
type copier struct {
	out   *Builder
	from  Batch
	fixed bool // all records get the timestamp ms
	ms    int64
	limit int // of out's length in bytes; 0: none
}

// errGrown says that the new batch has become longer than the limit.
var errGrown = errors.New("batch: the new batch is too large")

// begin writes the beginning of a record of which the deltas are known and rest bytes are to come.
func (c *copier) begin(r *Record, rest int) {
	if c.out == nil {
		return
	}
	ts := c.ms
	if !c.fixed {
		c.from.place(r)
		ts = r.Timestamp
	}
	c.out.begin(c.out.last+1, ts, rest)
}

func (c *copier) write(piece []byte) error {
	if c.out == nil {
		return nil
	}
	c.out.write(piece)
	if c.limit > 0 && c.out.Len() > c.limit {
		return errGrown
	}
	return nil
}

func (s *skimmer) skip(n int) {
	if s.err != nil {
		return
	}
	if n > s.left {
		s.err = errStructure()
		return
	}
	s.left -= n
	s.err = s.win.skip(n, s.to)
}

func (s *skimmer) varint(most int) int64 {
	if s.err != nil {
		return 0
	}
	v, n, err := s.win.varint(most)
	if err == nil && n > s.left {
		err = errStructure()
	}
	s.left -= n
	if err == nil {
		err = s.to.write(s.win.buf[s.win.r-n : s.win.r])
	}
	s.err = err
	return v
}
