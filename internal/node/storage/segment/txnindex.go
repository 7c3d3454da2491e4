package segment

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"sort"
	"sync/atomic"

	"weir/internal/common/base/vfs"
)

// AbortedTxn is an entry of the transaction index: an aborted transaction whose marker stands in the segment.
type AbortedTxn struct {
	ProducerID       int64
	FirstOffset      int64 // of the transaction's first record
	LastOffset       int64 // of its abort marker
	LastStableOffset int64 // when the marker was appended
}

// Stable returns the offset below which no transaction begins that a later entry lists. Apache Kafka's followers store a
// LastStableOffset beyond the marker if the same append began another transaction.
func (t AbortedTxn) Stable() int64 { return min(t.LastStableOffset, t.LastOffset+1) }

const (
	txnLen      = 34
	txnVersion  = 0
	txnBlockLen = smallBuffer / txnLen * txnLen
)

func appendTxn(dst []byte, t AbortedTxn) []byte {
	dst = binary.BigEndian.AppendUint16(dst, txnVersion)
	for _, v := range [...]int64{t.ProducerID, t.FirstOffset, t.LastOffset, t.LastStableOffset} {
		dst = binary.BigEndian.AppendUint64(dst, uint64(v))
	}
	return dst
}

func decodeTxn(b []byte) (t AbortedTxn, version int16) {
	at := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[i:])) }
	return AbortedTxn{ProducerID: at(2), FirstOffset: at(10), LastOffset: at(18), LastStableOffset: at(26)},
		int16(binary.BigEndian.Uint16(b))
}

// txnIndex is the .txnindex file. Entries are rare and are written at once.
type txnIndex struct {
	unlisted bool // see Options.NoTxnIndex
	h        handle
	summary  atomic.Pointer[txnSummary] // nil until the file was read; then replaced under Segment.mu
}

// txnSummary describes the entries as this process first read or wrote them. The file has no checksum, so this is what shows
// a later change. It is immutable.
type txnSummary struct {
	size   int64      // bytes of whole entries
	blocks []txnBlock // the full ones
	tail   txnBlock   // the rest
	last   AbortedTxn // zero if size is 0
	broken string     // if set, why no entry can be used until ReplaceAborted
}

// txnBlock describes up to txnBlockLen bytes of entries.
type txnBlock struct {
	lastOffset int64
	crc        uint32
}

// with returns the summary after one more encoded entry.
func (s txnSummary) with(entry []byte) txnSummary {
	s.last, _ = decodeTxn(entry)
	s.tail = txnBlock{lastOffset: s.last.LastOffset, crc: crc32.Update(s.tail.crc, crc32.IEEETable, entry)}
	if s.size += txnLen; s.size%txnBlockLen == 0 {
		s.blocks, s.tail = append(s.blocks, s.tail), txnBlock{}
	}
	return s
}

// refusal returns why an encoded entry cannot follow those of a summary, or "".
func (x *txnIndex) refusal(before *txnSummary, entry []byte) string {
	switch t, version := decodeTxn(entry); {
	case version != txnVersion:
		return fmt.Sprintf("entry at %d has unknown version %d", before.size, version)
	case t.LastOffset < x.h.seg.base:
		return fmt.Sprintf("entry at %d ends at offset %d, below the base offset %d", before.size, t.LastOffset, x.h.seg.base)
	case t.ProducerID < 0, t.FirstOffset < 0, t.LastStableOffset < 0, t.FirstOffset > t.LastOffset, !x.h.seg.inRange(t.LastOffset),
		before.size > 0 && t.LastOffset <= before.last.LastOffset:
		return fmt.Sprintf("entry at %d is impossible: %+v", before.size, t)
	}
	return ""
}

func (x *txnIndex) corrupt(reason string) error {
	return &CorruptIndexError{File: x.h.pathNow(), Reason: reason}
}

// load reads the file once.
func (x *txnIndex) load() (*txnSummary, error) {
	if s := x.summary.Load(); s != nil {
		return s, nil
	}
	s, err := x.summarize()
	if err == nil {
		x.summary.CompareAndSwap(nil, s)
	}
	if s := x.summary.Load(); s != nil { // another caller may have been faster, and changed the file since
		return s, nil
	}
	return nil, err
}

func (x *txnIndex) summarize() (*txnSummary, error) {
	info, err := x.h.stat()
	if errors.Is(err, fs.ErrNotExist) {
		return &txnSummary{}, nil
	}
	if err != nil {
		return nil, err
	}
	return x.summarizeUpTo(info.Size())
}

func (x *txnIndex) summarizeUpTo(size int64) (*txnSummary, error) {
	s := &txnSummary{}
	err := x.readBlocks(0, size/txnLen*txnLen, func(block []byte, _ int) (bool, error) {
		for ; len(block) > 0; block = block[txnLen:] {
			if reason := x.refusal(s, block); reason != "" {
				return false, x.corrupt(reason)
			}
			*s = s.with(block[:txnLen])
		}
		return true, nil
	})
	if bad, ok := errors.AsType[*CorruptIndexError](err); ok {
		return &txnSummary{broken: bad.Reason}, nil
	}
	return s, err
}

// readBlocks passes the blocks from number first up to position end to visit, until that returns false.
func (x *txnIndex) readBlocks(first int, end int64, visit func(block []byte, number int) (bool, error)) error {
	if int64(first)*txnBlockLen >= end {
		return nil
	}
	f, err := x.h.acquire(false)
	if errors.Is(err, fs.ErrNotExist) {
		return x.corrupt("the file is missing")
	}
	if err != nil {
		return err
	}
	defer f.Release()
	p := x.h.seg.buffers.getSmall()
	defer x.h.seg.buffers.putSmall(p)
	for i := first; int64(i)*txnBlockLen < end; i++ {
		pos := int64(i) * txnBlockLen
		block := (*p)[:min(txnBlockLen, end-pos)]
		_, err := (vfs.Region{File: f, Off: pos, N: int64(len(block))}).ReadAt(block, 0)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return x.corrupt("the file is shorter than it was")
		}
		if err != nil {
			return fmt.Errorf("%s at %d: %w", x.h.pathNow(), pos, err)
		}
		if more, err := visit(block, i); err != nil || !more {
			return err
		}
	}
	return nil
}

// each passes the entries to visit in order, until that returns false. It may skip those whose marker lies below offset.
func (x *txnIndex) each(s *txnSummary, offset int64, visit func(AbortedTxn) bool) error {
	if s.broken != "" {
		return x.corrupt(s.broken)
	}
	if s.last.LastOffset < offset {
		return nil
	}
	first := sort.Search(len(s.blocks), func(i int) bool { return s.blocks[i].lastOffset >= offset })
	return x.readBlocks(first, s.size, func(block []byte, number int) (bool, error) {
		want := s.tail
		if number < len(s.blocks) {
			want = s.blocks[number]
		}
		if crc32.ChecksumIEEE(block) != want.crc {
			return false, x.corrupt(fmt.Sprintf("the entries from position %d on have changed", number*txnBlockLen))
		}
		for ; len(block) > 0; block = block[txnLen:] {
			if t, _ := decodeTxn(block); !visit(t) {
				return false, nil
			}
		}
		return true, nil
	})
}

// AppendAborted adds an entry to the transaction index. Last offsets must rise: *UsageError. Called by the goroutine
// that appends, or by Recover's visit. A broken index takes no entry: its rebuild finds the marker.
func (s *Segment) AppendAborted(t AbortedTxn) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := &s.txns
	before, err := x.load()
	if err != nil || before.broken != "" {
		return err
	}
	if last := before.last.LastOffset; before.size > 0 && t.LastOffset <= last {
		return &UsageError{File: x.h.pathNow(), Reason: fmt.Sprintf("the last offset %d of the aborted transaction is not above %d of the one before", t.LastOffset, last)}
	}
	var buf [txnLen]byte
	entry := appendTxn(buf[:0], t)
	if err := x.h.writeAt(entry, before.size, true); err != nil {
		return err
	}
	after := before.with(entry)
	x.summary.Store(&after)
	return nil
}

// HasAborted reports whether the transaction index has any entry, usable or not.
func (s *Segment) HasAborted() (bool, error) {
	summary, err := s.txns.load()
	return err == nil && (summary.size > 0 || summary.broken != ""), err
}

// Aborted lists the aborted transactions that overlap the offsets from (inclusive) to upTo (exclusive). complete says
// that no later segment can hold more of them. *CorruptIndexError: an entry is impossible, or has changed on disk.
func (s *Segment) Aborted(from, upTo int64) (txns []AbortedTxn, complete bool, err error) {
	for {
		summary, err := s.txns.load()
		if err != nil {
			return nil, false, err
		}
		txns, complete = nil, false
		err = s.txns.each(summary, from, func(t AbortedTxn) bool {
			if t.LastOffset >= from && t.FirstOffset < upTo {
				txns = append(txns, t)
			}
			complete = t.Stable() >= upTo
			return !complete
		})
		if err == nil || s.txns.summary.Load() == summary { // otherwise a truncation or a rebuild may explain the error
			return txns, complete, err
		}
	}
}

// truncate drops the entries whose marker is at offset or later. A damaged index does not stop a truncation, but
// stays broken until it is rebuilt. Callers hold Segment.mu.
func (x *txnIndex) truncate(offset int64) error {
	before, err := x.load()
	if err != nil || before.size == 0 || before.last.LastOffset < offset {
		return err
	}
	var after txnSummary
	var buf [txnLen]byte
	err = x.each(before, 0, func(t AbortedTxn) bool {
		if t.LastOffset < offset {
			after = after.with(appendTxn(buf[:0], t))
		}
		return t.LastOffset < offset
	})
	if bad, ok := errors.AsType[*CorruptIndexError](err); ok {
		x.summary.Store(&txnSummary{broken: bad.Reason})
		return nil
	}
	if err != nil {
		return err
	}
	x.summary.Store(&after)
	return x.h.truncate(after.size)
}

// reset cuts the file, if there is one, to a size. Callers hold Segment.mu.
func (x *txnIndex) reset(size int64) error {
	kept, err := x.summarizeUpTo(size)
	if err != nil {
		return err
	}
	x.summary.Store(kept)
	info, err := x.h.stat()
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == size {
		return nil
	}
	if err != nil {
		return err
	}
	return x.h.truncate(size)
}

// check looks for entries that cannot be right.
func (x *txnIndex) check(deep bool) error {
	if x.unlisted && x.summary.CompareAndSwap(nil, &txnSummary{}) {
		return nil
	}
	info, err := x.h.stat()
	if errors.Is(err, fs.ErrNotExist) {
		x.summary.CompareAndSwap(nil, &txnSummary{})
		return nil
	}
	if err != nil {
		return err
	}
	if info.Size()%txnLen != 0 {
		return x.corrupt(fmt.Sprintf("its %d bytes are not a multiple of %d", info.Size(), txnLen))
	}
	if !deep {
		return nil
	}
	s, err := x.load()
	if err == nil && s.broken != "" {
		return x.corrupt(s.broken)
	}
	return err
}
