package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"

	"weir/internal/common/protocol/batch"
)

// Replicas store the same batches byte for byte, unless compaction has treated them differently. So damaged batches can be
// overwritten with another replica's. That discards nothing intact, needs no space, and can be repeated after a crash.

// ErrNoFit means that another replica's batches are intact, but are not what was stored in the damaged place.
var ErrNoFit = errors.New("the other replica's batches do not fit in place of the damaged ones")

// ErrSourceDamaged means that another replica has served a damaged batch.
var ErrSourceDamaged = errors.New("the other replica has no intact batch")

// maxPatch bounds the bytes of one patch, which is held in memory.
const maxPatch = 64 << 20

// Damage is the first damaged place in a segment. Its Offset is the first one that cannot be read.
type Damage struct {
	*CorruptError
	scan *Scan
}

// Patch is the repair of a damaged place.
type Patch struct {
	Pos       int64  // in the segment's log file
	Damaged   []byte // what is stored there
	From, End int64  // the offsets that it restores

	right []byte
	scan  *Scan
}

// Source returns committed batches of another replica from an offset on. The last one may be cut.
type Source func(offset int64) ([]byte, error)

// Plan makes a patch from the batches of source. They must have the leader epochs that this log has at their offsets,
// and fill exactly the space up to the next intact batch or the segment's end. No intact batch may lie within it.
// Errors: ErrNoFit, ErrSourceDamaged, ErrChanged, those of source.
func (d *Damage) Plan(source Source) (*Patch, error) {
	s := d.scan
	v, i, err := s.locate()
	if err != nil {
		return nil, err
	}
	from := batchPlace{s.pos, s.next}
	if s.pos == v.end(i) && s.last.from >= v.logStart {
		from = s.last // a last batch whose base offset has fallen into a gap looks like a lost end
	}
	p := planner{Patch: Patch{Pos: from.pos, scan: s}, size: v.end(i), limit: v.nextOffset(i), committed: v.hw}
	for next := max(from.from, v.logStart); ; {
		raw, err := source(next)
		if err != nil {
			return nil, err
		}
		for first := true; ; first = false {
			e, rest, err := batch.NextEntry(raw)
			if errors.Is(err, batch.ErrShort) && !first {
				break
			}
			if err != nil || !e.CheckCRC() || e.LastOffset() < next {
				return nil, fmt.Errorf("%w at offset %d", ErrSourceDamaged, next)
			}
			switch done, err := p.take(e); {
			case err != nil:
				return nil, err
			case done && p.coversIntactBatch():
				return nil, ErrNoFit
			case done:
				return &p.Patch, nil
			}
			raw, next = rest, e.LastOffset()+1
			if next == p.limit { // no later batch could fit, and an idle partition may never get one
				return nil, ErrNoFit
			}
		}
	}
}

// planner lays another replica's batches over the stored bytes.
type planner struct {
	Patch
	size, limit int64 // the position and the offset at which the segment ends
	committed   int64
	equal       int // batches before the first difference
}

// take compares the next batch with what is stored in its place, and reports whether the patch is complete.
func (p *planner) take(e batch.Entry) (done bool, err error) {
	const offsetLen = 8
	pos, n, last := p.Pos+int64(len(p.right)), int64(e.Len()), e.LastOffset()
	if pos == p.size && len(p.right) > 0 && e.HeaderOffset() >= p.limit {
		return true, nil
	}
	if pos+n > p.size || last >= p.limit || len(p.right) > maxPatch || !p.sameHistory(e) {
		return false, ErrNoFit
	}
	stored, err := p.scan.seg.ReadRaw(pos, min(n+offsetLen, p.size-pos))
	if err != nil {
		return false, p.scan.classify("repair", err)
	}
	stored, after := stored[:n], stored[n:]
	if bytes.Equal(stored, e) {
		if len(p.right) > 0 {
			return true, nil
		}
		// A damaged base offset can put the blame on the batch before it, but on no earlier one.
		if p.Pos, p.equal = pos+n, p.equal+1; p.equal > 1 {
			return false, ErrNoFit
		}
		return false, nil
	}
	if isAnotherBatch(stored, e) {
		return false, ErrNoFit
	}
	if len(p.right) == 0 {
		p.From = e.HeaderOffset()
	}
	p.Damaged, p.right, p.End = append(p.Damaged, stored...), append(p.right, e...), last+1
	if len(after) == offsetLen {
		return int64(binary.BigEndian.Uint64(after)) == p.End, nil
	}
	return len(after) == 0 && p.End == p.limit, nil
}

// coversIntactBatch reports whether the patch would replace an intact batch with other records. Batches that were compacted
// differently can add up to the same length. The stored lengths may be damaged, so it tries every position.
func (p *planner) coversIntactBatch() bool {
	const crcFrom, crcTo = 12, 21 // these bytes hold the CRC in every format
	for at := 0; at+crcTo <= len(p.Damaged); at++ {
		stored, right := p.Damaged[at:], p.right[at:]
		offset, length := int64(binary.BigEndian.Uint64(stored)), int(binary.BigEndian.Uint32(stored[8:]))
		if offset < p.scan.seg.BaseOffset() || offset >= p.limit || length == 0 || length > len(stored) {
			continue
		}
		// With equal CRCs it is the same batch, or part of a record's value.
		if !bytes.Equal(stored[crcFrom:crcTo], right[crcFrom:crcTo]) && isAnotherBatch(stored, right) {
			return true
		}
	}
	return false
}

// isAnotherBatch reports whether stored begins with an intact batch whose records right does not begin with.
func isAnotherBatch(stored, right []byte) bool {
	const magicAt = 16 // the CRC covers nothing before it
	own, _, err := batch.NextEntry(stored)
	return err == nil && own.CheckCRC() && !bytes.HasPrefix(right[magicAt:], own[magicAt:])
}

// sameHistory reports whether this log held the same records at the batch's offsets. One leader writes an offset once.
func (p *planner) sameHistory(e batch.Entry) bool {
	if epoch, known := p.scan.l.epochs.History().At(e.LastOffset()); known {
		return epoch == e.LeaderEpoch()
	}
	return e.LastOffset() < p.committed
}

// Apply durably overwrites the damaged bytes. Errors: ErrChanged, *DiskError.
func (p *Patch) Apply() error {
	s := p.scan
	s.l.flushMu.Lock() // keeps truncation and compaction away
	defer s.l.flushMu.Unlock()
	if _, _, err := s.locate(); err != nil {
		return err
	}
	err := s.seg.Overwrite(p.Pos, p.right)
	if err == nil {
		err = s.seg.Flush()
	}
	if errors.Is(err, fs.ErrClosed) { // retention does not wait for flushMu
		return ErrChanged
	}
	if err == nil {
		if p.Pos < s.pos { // the scan has taken that batch for intact
			s.pos, s.next, s.indexes, s.txns = p.Pos, s.last.from, nil, txnScan{from: s.last.from}
		}
		s.l.mu.Lock()
		defer s.l.mu.Unlock()
		s.l.finishRepairLocked()
	}
	return diskError(s.l.Dir(), "repair", err)
}
