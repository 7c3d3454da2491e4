package track

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/mirror"
)

// Both logs may have been compacted, each at its own time, so a record that one of them lacks proves nothing by itself.
// The logs have diverged if they have different records at one offset, or if the source lacks a key's last value in the tail and
// has no later record of that key. The second rule may need the rest of the source's log, which is then read twice.

const (
	// firstSpan is the number of offsets with which a tail begins. It grows by spanGrowth until it is long enough.
	firstSpan  = 16
	spanGrowth = 4
	// minBatches is more than the five batches that a producer may send again, to the same offsets of another history.
	minBatches = 8
	// Limits of a tail in which compaction has left nothing to compare.
	maxDigests   = 1 << 16
	maxTailBytes = 64 << 20
)

// digest stands for one record.
type digest struct {
	offset   int64
	sum, key uint64
	producer int64 // of a transaction, or -1
	kind     recordKind
	// needed is set for the last committed value of a key, which compaction keeps until there is a later one.
	needed bool
}

type recordKind uint8

const (
	keyless recordKind = iota // or a control record that ends no transaction
	value
	tombstone
	commit
	abort
)

func digestOf(e batch.Entry, r *batch.Record, h *xxh3.Hasher) digest {
	d := digest{offset: r.Offset, key: xxh3.Hash(r.Key), producer: batch.NoProducerID}
	number := func(n int64) {
		var b [8]byte
		binary.BigEndian.PutUint64(b[:], uint64(n))
		_, _ = h.Write(b[:]) // a hash cannot fail
	}
	field := func(b []byte) {
		if b == nil {
			number(-1)
		}
		number(int64(len(b)))
		_, _ = h.Write(b)
	}
	h.Reset()
	number(r.Timestamp)
	field(r.Key)
	field(r.Value)
	for header := range r.Headers.All {
		field(header.Key)
		field(header.Value)
	}
	b, isBatch := e.Batch()
	if isBatch && b.HasProducerID() {
		number(b.ProducerID())
		number(int64(b.ProducerEpoch()))
		if b.IsTransactional() {
			d.producer = b.ProducerID()
		}
	}
	d.sum, d.kind = h.Sum64(), kindOf(r, isBatch && b.IsControl())
	return d
}

func kindOf(r *batch.Record, control bool) recordKind {
	if control {
		switch t, err := records.ControlType(r.Key); {
		case err == nil && t == records.ControlCommit:
			return commit
		case err == nil && t == records.ControlAbort:
			return abort
		}
	}
	switch {
	case control || r.Key == nil:
		return keyless
	case r.Value == nil:
		return tombstone
	}
	return value
}

// Tail collects the end of the destination's log. The zero value is empty.
type Tail struct {
	digests []digest
	batches int
	bytes   int64
	stampMs int64
	cut     bool // older digests were dropped
	hasher  xxh3.Hasher
}

// Add takes the next entry of the log.
func (t *Tail) Add(e batch.Entry, buf *batch.Buffers) error {
	if err := checkCRC(e); err != nil {
		return err
	}
	empty := true
	for r, err := range e.Records(buf) {
		if err != nil {
			return err
		}
		if len(t.digests) == 2*maxDigests {
			t.digests, t.cut = slices.Delete(t.digests, 0, maxDigests), true
		}
		t.digests, empty = append(t.digests, digestOf(e, &r, &t.hasher)), false
	}
	if t.bytes += int64(e.Len()); !empty {
		t.batches, t.stampMs = t.batches+1, e.MaxTimestamp()
	}
	return nil
}

// markNeeded finds the last committed value of each key. Records of open transactions count only as later ones.
func markNeeded(digests []digest) {
	outcomes, later := map[int64]recordKind{}, map[uint64]bool{}
	for i := len(digests) - 1; i >= 0; i-- {
		switch d := &digests[i]; {
		case d.kind == commit || d.kind == abort:
			outcomes[d.producer] = d.kind
		case d.kind != keyless && (d.producer < 0 || outcomes[d.producer] != abort):
			d.needed = d.kind == value && !later[d.key] && (d.producer < 0 || outcomes[d.producer] == commit)
			later[d.key] = true
		}
	}
}

// comparison is a pass over the source's log, from the start of a tail.
type comparison struct {
	ours       []digest // from the cursor on
	cursor     int64
	canGrow    bool
	matchedEnd int64            // after the last record that both have; 0 without one
	missing    map[uint64]int64 // offsets of needed records that the source lacks, by key
	anchor     fingerprint
}

func (p *Partition) tailFloor(log Log) int64 {
	return min(max(log.Start, p.floor), log.End)
}

// tailStart stays in the local log until that has proved too short, so that a mirror seldom depends on its remote store.
func (p *Partition) tailStart(log Log) int64 {
	from := max(log.End-p.span, p.tailFloor(log))
	if !p.remote {
		from = min(max(from, log.LocalStart), log.End)
	}
	return from
}

// Compare takes the result of ReadLocal.
func (p *Partition) Compare(log Log, query Query, t *Tail) {
	if log.isEmpty() { // retention has just emptied it
		p.unverify()
		return
	}
	canGrow := query.Offset > p.tailFloor(log) && len(t.digests) < maxDigests && t.bytes < maxTailBytes
	if canGrow && t.batches < minBatches {
		p.growSpan(log)
		return
	}
	from := min(query.Offset, log.End-1)
	if t.cut {
		from = max(from, t.digests[0].offset)
	}
	markNeeded(t.digests)
	ours := slices.DeleteFunc(t.digests, func(d digest) bool { return d.offset < from })
	p.phase, p.compare = comparing, &comparison{ours: ours, cursor: from, canGrow: canGrow, missing: map[uint64]int64{}}
	if t.batches > 0 && p.anchorAt != log.End { // otherwise NoteAppend has judged that timestamp
		p.history.lastStampMs = t.stampMs
	}
}

func (p *Partition) growSpan(log Log) {
	if !p.remote && log.End-p.span <= log.LocalStart {
		p.phase, p.compare, p.remote = reading, nil, true
		return
	}
	p.phase, p.compare, p.span = reading, nil, min(p.span, log.End/spanGrowth+1)*spanGrowth
}

// compareWith advances the comparison over the entries of a response.
func (p *Partition) compareWith(now time.Time, log Log, got entries, buf *batch.Buffers) error {
	c, hasher := p.compare, new(xxh3.Hasher)
	for e := range each(got.bytes) {
		differs, err := c.add(e, p.settings.Accepted, hasher, buf)
		if err != nil {
			return err
		}
		if differs != never {
			p.differed = differs
			p.Stop(differsAt(differs))
			return nil
		}
		if c.cursor < log.End {
			continue
		}
		if c.anchor.size == 0 {
			c.anchor = fingerprintOf(e)
		}
		if c.matchedEnd == 0 && c.canGrow {
			p.growSpan(log)
			return nil
		}
		if c.matchedEnd <= p.differed { // compaction has removed the evidence, but not the difference
			p.Stop(differsAt(p.differed))
			return nil
		}
		if len(c.missing) == 0 {
			p.setAnchor(c.anchor, log.End)
			p.phase, p.compare = anchoring, nil
			return nil
		}
	}
	if c.cursor >= p.sourceEnd {
		p.Stop(p.explainMissing(now, log))
	}
	return nil
}

func differsAt(offset int64) mirror.Problem {
	return mirror.Problem{Cause: mirror.Diverged, Message: fmt.Sprintf(
		"the source has another record at offset %d: it has lost records, or the topic was created again", offset)}
}

// add compares one entry of the source. It returns the offset of a record that differs, or never.
func (c *comparison) add(e batch.Entry, accepted int64, h *xxh3.Hasher, buf *batch.Buffers) (int64, error) {
	if err := checkCRC(e); err != nil {
		return never, err
	}
	for r, err := range e.Records(buf) {
		if err != nil {
			return never, err
		}
		if r.Offset < c.cursor {
			continue
		}
		c.advanceTo(r.Offset, accepted)
		theirs := digestOf(e, &r, h)
		if theirs.kind == value || theirs.kind == tombstone {
			delete(c.missing, theirs.key)
		}
		if len(c.ours) > 0 && c.ours[0].offset == r.Offset {
			if c.ours[0].sum != theirs.sum {
				return r.Offset, nil
			}
			c.ours, c.matchedEnd = c.ours[1:], r.Offset+1
		}
	}
	c.cursor = e.LastOffset() + 1
	c.advanceTo(c.cursor, accepted)
	return never, nil
}

// advanceTo notes that the source lacks our remaining records below offset.
func (c *comparison) advanceTo(offset, accepted int64) {
	for ; len(c.ours) > 0 && c.ours[0].offset < offset; c.ours = c.ours[1:] {
		if d := c.ours[0]; d.needed && d.offset >= accepted {
			c.missing[d.key] = d.offset
		}
	}
}

// explainMissing returns why the source has no record of a key that the log has.
func (p *Partition) explainMissing(now time.Time, log Log) mirror.Problem {
	if p.sourceEnd > log.End && p.isLate(now, log, log.End, p.history.lastStampMs) {
		return p.missedDeletions(log.End)
	}
	first := log.End
	for _, offset := range p.compare.missing {
		first = min(first, offset)
	}
	return mirror.Problem{Cause: mirror.Diverged, Message: fmt.Sprintf(
		"the source has neither the record at offset %d nor a later one with its key: it has lost records, or the topic was created again", first)}
}
