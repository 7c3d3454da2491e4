package segment

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
)

// Mark describes a segment up to the end of a batch, so that Recover can begin there. The zero Mark is the start.
// It is stored with encoding/binary, so a change of its fields changes a file format.
type Mark struct {
	Base int64
	Pos  int64 // after the batch
	Next int64 // the offset after the batch

	LastPos      int64
	LastChecksum uint32 // unlike the batch's own CRC, it covers the offset and the leader epoch

	Offsets, Times  IndexMark
	AbortedBytes    int64
	AbortedChecksum uint32
	Largest         TimestampOffset
	SinceIndex      int64
}

// IndexMark is the length and the last entry of an index.
type IndexMark struct{ Entries, Key, Value int64 }

func (m IndexMark) view() *view { return &view{disk: int(m.Entries), last: pair{m.Key, m.Value}} }

func (v *view) mark(k kind) IndexMark {
	return IndexMark{Entries: int64(v.entries(k)), Key: v.last.key, Value: v.last.value}
}

// PrepareMark reads what MarkEnd needs, so that no append has to wait for that.
func (s *Segment) PrepareMark() error {
	if _, _, _, err := s.loadForAppend(); err != nil {
		return err
	}
	_, err := s.txns.load()
	return err
}

// MarkEnd describes the present end, at offset next, unless an index is known to be damaged. It follows PrepareMark,
// and SealMark completes its result.
func (s *Segment) MarkEnd(next int64) (Mark, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	txns := s.txns.summary.Load()
	m := Mark{
		Base: s.base, Pos: s.Size(), Next: next,
		Offsets: s.offsets.view.Load().mark(offsetEntry), Times: s.times.view.Load().mark(timeEntry),
		AbortedBytes: txns.size, AbortedChecksum: txns.checksum(),
		Largest: *s.largest.Load(), SinceIndex: s.mu.sinceIndex,
	}
	return m, txns.broken == "" && !s.IndexBypassed()
}

// SealMark reads the batch before a mark and notes it there. It reports false if no intact batch ends at the mark.
func (s *Segment) SealMark(m *Mark) (bool, error) {
	last, found, err := s.Position(m.Next - 1)
	if err != nil || !found {
		return false, err
	}
	m.LastPos = last.Pos
	m.LastChecksum, found, err = s.checksumLast(*m)
	return found, err
}

func (s *Segment) checksumLast(m Mark) (sum uint32, intact bool, err error) {
	for e, err := range s.Batches(m.LastPos, m.Pos) {
		if err != nil {
			return 0, false, err
		}
		intact = e.Pos+int64(e.Len()) == m.Pos && e.LastOffset()+1 == m.Next && e.CheckCRC()
		sum = crc32.ChecksumIEEE(e.Entry)
	}
	return sum, intact, nil
}

// Matches reports whether the files still have the batch and the index entries that a mark describes.
func (s *Segment) Matches(m Mark) (bool, error) {
	matches, err := s.compareMark(m)
	if errors.As(err, new(*CorruptError)) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrUnexpectedEOF) {
		return false, nil
	}
	return matches, err
}

func (s *Segment) compareMark(m Mark) (bool, error) {
	sum, intact, err := s.checksumLast(m)
	if err != nil || !intact || sum != m.LastChecksum {
		return false, err
	}
	if found, err := s.offsets.has(m.Offsets); !found {
		return false, err
	}
	if found, err := s.times.has(m.Times); !found {
		return false, err
	}
	txns, err := s.txns.summarizeUpTo(m.AbortedBytes)
	if err != nil {
		return false, err
	}
	return txns.size == m.AbortedBytes && txns.checksum() == m.AbortedChecksum, nil
}

// has reports whether the file has the last entry of a mark in its place.
func (x *sparse) has(m IndexMark) (bool, error) {
	if m.Entries == 0 {
		return true, nil
	}
	v := m.view()
	last, err := x.get(v, v.disk-1)
	return err == nil && last == v.last, err
}

func (s txnSummary) checksum() uint32 {
	var sums []byte
	for _, b := range s.blocks {
		sums = binary.BigEndian.AppendUint32(sums, b.crc)
	}
	return crc32.Update(s.tail.crc, crc32.IEEETable, sums)
}
