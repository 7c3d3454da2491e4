package load

import (
	"fmt"
	"slices"
	"time"
)

// Counts has a number for each partition. With several writers, it has all partitions of the first, then of the second, and so on.
type Counts []int64

// Sum adds the numbers.
func (c Counts) Sum() (sum int64) {
	for _, n := range c {
		sum += n
	}
	return sum
}

// Reaches returns an error unless every number is at least the wanted one.
func (c Counts) Reaches(want Counts) error {
	for i := range want {
		if c[i] < want[i] {
			return fmt.Errorf("the partitions are at %v, want %v", c, want)
		}
	}
	return nil
}

// outcome is what is known about a round's transaction.
type outcome int

const (
	noTransaction outcome = iota
	uncommitted           // open or aborted: no commit was requested
	inDoubt               // the commit has failed, or has no response yet
	seen                  // in doubt, and a reader got one of its records
	missed                // in doubt, and a reader passed one of its records
	committed
)

type round struct {
	began   time.Time
	outcome outcome
}

const noOffset = -1

// history is all that writers and readers have learned about one topic. It takes 16 bytes for a record, because a long run has millions.
type history struct {
	*Config
	rounds  [][]round // by writer
	offsets [][]int64 // by index and number
	owners  [][]int64 // by partition and offset: a code for the writer and the number, or 0

	acked    Counts // by index: one past the last acknowledged number; in a transaction, the commit acknowledges
	numAcked Counts // by writer
	required Counts // like acked, but includes what was read
	ends     Counts // by partition: one past the offset of the last required record
}

func newHistory(c *Config) *history {
	n := len(c.Writers) * int(c.Partitions)
	return &history{
		Config: c, rounds: make([][]round, len(c.Writers)), offsets: make([][]int64, n), owners: make([][]int64, c.Partitions),
		acked: make(Counts, n), numAcked: make(Counts, len(c.Writers)), required: make(Counts, n), ends: make(Counts, c.Partitions),
	}
}

// index returns the position of a record's writer and partition in Counts.
func (h *history) index(id recordID) int { return id.writer*int(h.Partitions) + id.partition }

func (h *history) roundOf(id recordID) *round { return &h.rounds[id.writer][id.number/h.Batch] }

func (h *history) offsetOf(id recordID) int64 { return h.offsets[h.index(id)][id.number] }

func (h *history) wasSent(id recordID) bool {
	return id.partition < int(h.Partitions) && id.writer < len(h.Writers) && id.number < len(h.offsets[h.index(id)])
}

// ownerOf returns the record that was acknowledged or read at an offset.
func (h *history) ownerOf(partition int, offset int64) (id recordID, ok bool) {
	if offset >= int64(len(h.owners[partition])) || h.owners[partition][offset] == 0 {
		return id, false
	}
	code := int(h.owners[partition][offset] - 1)
	return recordID{partition, code % len(h.Writers), code / len(h.Writers)}, true
}

// beginRound returns a writer's next records, ordered by partition.
func (h *history) beginRound(writer int, now time.Time) (ids []recordID) {
	for p := range int(h.Partitions) {
		for i := range h.Batch {
			id := recordID{p, writer, len(h.rounds[writer])*h.Batch + i}
			h.offsets[h.index(id)] = append(h.offsets[h.index(id)], noOffset)
			ids = append(ids, id)
		}
	}
	r := round{began: now}
	if h.Writers[writer].isTransactional() {
		r.outcome = uncommitted
	}
	h.rounds[writer] = append(h.rounds[writer], r)
	return ids
}

// place notes the offset at which a record was acknowledged or read.
func (h *history) place(id recordID, offset int64) error {
	w, want := h.Writers[id.writer], h.offsetOf(id)
	if len(h.Writers) == 1 && !w.MayFail && !w.isTransactional() { // nothing else takes up offsets, and no number is left out
		want = int64(id.number)
	}
	if offset < 0 || !w.Plain && want != noOffset && want != offset {
		return fmt.Errorf("%w: %v is at offset %d, want %d", errMoved, id, offset, want)
	}
	if other, ok := h.ownerOf(id.partition, offset); ok && other != id {
		return fmt.Errorf("%w: %v was at offset %d, which now has %v", errLost, other, offset, id)
	}
	if more := int(offset) + 1 - len(h.owners[id.partition]); more > 0 {
		h.owners[id.partition] = append(h.owners[id.partition], make([]int64, more)...)
	}
	h.owners[id.partition][offset] = int64(id.number*len(h.Writers)+id.writer) + 1
	h.offsets[h.index(id)][id.number] = offset
	return nil
}

// acknowledge notes a successful produce.
func (h *history) acknowledge(id recordID, offset int64) error {
	err := h.place(id, offset)
	if err == nil && h.roundOf(id).outcome == noTransaction {
		h.countAck(id)
	}
	return err
}

// commit notes the successful commit of a round.
func (h *history) commit(ids []recordID) {
	h.roundOf(ids[0]).outcome = committed
	for _, id := range ids {
		h.countAck(id)
	}
}

func (h *history) countAck(id recordID) {
	h.numAcked[id.writer]++
	h.acked[h.index(id)] = max(h.acked[h.index(id)], int64(id.number)+1)
	h.require(id)
}

// require makes later reads of the whole topic go at least as far as a record.
func (h *history) require(id recordID) {
	h.required[h.index(id)] = max(h.required[h.index(id)], int64(id.number)+1)
	h.ends[id.partition] = max(h.ends[id.partition], h.offsetOf(id)+1)
}

// isSuperseded reports whether a later record with the same key may be in the log.
func (h *history) isSuperseded(id recordID) bool {
	for writer := range h.Writers {
		other := recordID{id.partition, writer, id.key()}
		if writer == id.writer {
			other.number = id.number + id.keyPeriod()
		}
		for ; h.wasSent(other); other.number += id.keyPeriod() {
			later := h.offsetOf(other) == noOffset || h.offsetOf(other) > h.offsetOf(id)
			if later && !slices.Contains([]outcome{uncommitted, missed}, h.roundOf(other).outcome) {
				return true
			}
		}
	}
	return false
}
