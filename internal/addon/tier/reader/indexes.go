package reader

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sort"

	"weir/internal/addon/tier"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/segment"
)

// The sizes of the entries of Kafka's indexes.
const (
	offsetEntryLen = 8
	timeEntryLen   = 12
	abortEntryLen  = 34
)

func int32At(b []byte, i int) int64 { return int64(int32(binary.BigEndian.Uint32(b[i:]))) }
func int64At(b []byte, i int) int64 { return int64(binary.BigEndian.Uint64(b[i:])) }

// peekOffset returns the offset field of the batch with which b begins.
func peekOffset(b []byte) (int64, bool) {
	if _, _, err := batch.EntryLen(b); err != nil {
		return 0, false
	}
	return int64At(b, 0), true
}

// mark is a position at which a piece begins. No batch before it has the mark's offset or a later one.
type mark struct {
	offset   int64
	position int64
	// hint means that only the offset index says so, and that offset is the last of a batch in the piece. Otherwise a verified
	// batch ends here, just below offset.
	hint bool
	need int64 // the size of the first batch, if that is larger than a piece
}

// marks divide a segment into pieces. Offsets and positions rise, and the first is the segment's start.
type marks []mark

// parseMarks takes a hint about every pieceSize bytes from an offset index. With an error it returns those before the bad entry.
// In a chunked log it takes the last one before each multiple of pieceSize; see chunks.go.
func parseMarks(s *tier.Segment, index []byte, pieceSize int64, chunked bool) (marks, error) {
	m := marks{{offset: s.StartOffset}}
	before := mark{offset: s.StartOffset - 1, position: -1}
	for at := 0; at+offsetEntryLen <= len(index); at += offsetEntryLen {
		e := mark{offset: s.StartOffset + int32At(index, at), position: int32At(index, at+4), hint: true}
		if e.offset == s.StartOffset && e.position == 0 { // unused space
			continue
		}
		if e.offset <= before.offset || e.position <= before.position || e.offset > s.EndOffset || e.position >= s.Size {
			return m, fmt.Errorf("entry %d is impossible: offset %d at position %d", at/offsetEntryLen, e.offset, e.position)
		}
		last := m[len(m)-1]
		due := e.position >= last.position+pieceSize
		if next := at + offsetEntryLen; chunked {
			due = e.position > last.position && next+offsetEntryLen <= len(index) &&
				int32At(index, next+4)+peekLen > roundUp(e.position+peekLen, pieceSize)
		}
		if due && e.offset > last.offset {
			m = append(m, e)
		}
		before = e
	}
	return m, nil
}

// floor returns the number of the mark from which to read an offset of the segment.
func (m marks) floor(offset int64) int {
	return max(sort.Search(len(m), func(i int) bool { return m[i].offset > offset })-1, 0)
}

// at returns the number of the first mark at or after a position.
func (m marks) at(position int64) int {
	return sort.Search(len(m), func(i int) bool { return m[i].position >= position })
}

// learn returns the marks after the piece from a position on has been verified: its end replaces those that contradict it.
func (m marks) learn(position int64, p *piece, segmentSize int64) marks {
	from := m.at(position + 1)
	to := from
	for to < len(m) && (m[to].position <= p.end || m[to].offset <= p.next) {
		if m[to].position == p.end && m[to].offset == p.next && !m[to].hint {
			return slices.Delete(m, from, to)
		}
		to++
	}
	if p.end == segmentSize || m[from-1].offset >= p.next {
		return slices.Delete(m, from, to)
	}
	return slices.Replace(m, from, to, mark{offset: p.next, position: p.end})
}

// timeIndex is the used part of a time index. Its entries rise, but only the batches can confirm one.
type timeIndex []byte

// parseTimes returns the entries up to the first that is unused or impossible.
func parseTimes(s *tier.Segment, index []byte) timeIndex {
	timestamp, offset, at := int64(-1), int64(0), 0
	for ; at+timeEntryLen <= len(index); at += timeEntryLen {
		t, o := int64At(index, at), int32At(index, at+8)
		if t <= timestamp || o < offset || s.StartOffset+o > s.EndOffset {
			break
		}
		timestamp, offset = t, o
	}
	return index[:at]
}

// below returns the last entry with a lower timestamp: up to its relative offset no record has a later one.
func (x timeIndex) below(timestamp int64) (largest, offset int64, ok bool) {
	n := sort.Search(len(x)/timeEntryLen, func(i int) bool { return int64At(x, i*timeEntryLen) >= timestamp })
	if n == 0 {
		return 0, 0, false
	}
	at := (n - 1) * timeEntryLen
	return int64At(x, at), int32At(x, at+8), true
}

// parseAborts decodes a transaction index.
func parseAborts(s *tier.Segment, index []byte) ([]segment.AbortedTxn, error) {
	if len(index)%abortEntryLen != 0 {
		return nil, errors.New("it ends inside an entry")
	}
	list := make([]segment.AbortedTxn, 0, len(index)/abortEntryLen)
	last := s.StartOffset - 1
	for b := range slices.Chunk(index, abortEntryLen) {
		t := segment.AbortedTxn{ProducerID: int64At(b, 2), FirstOffset: int64At(b, 10), LastOffset: int64At(b, 18), LastStableOffset: int64At(b, 26)}
		if version := binary.BigEndian.Uint16(b); version != 0 || t.ProducerID < 0 || t.FirstOffset < 0 || t.LastStableOffset < 0 ||
			t.FirstOffset > t.LastOffset || t.LastOffset <= last || t.LastOffset > s.EndOffset {
			return nil, fmt.Errorf("entry %d is impossible: version %d, %+v", len(list), version, t)
		}
		list, last = append(list, t), t.LastOffset
	}
	return list, nil
}

func compareMarker(t segment.AbortedTxn, offset int64) int { return cmp.Compare(t.LastOffset, offset) }
