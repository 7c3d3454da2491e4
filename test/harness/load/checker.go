package load

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The kinds of violation.
var (
	errLost      = errors.New("lost record")
	errRepeated  = errors.New("repeated record")
	errReordered = errors.New("reordered record")
	errMoved     = errors.New("moved record")
	errInvented  = errors.New("invented record")
	errCorrupted = errors.New("corrupted record")
	errAborted   = errors.New("visible record of an open or aborted transaction")
	errPartial   = errors.New("partial transaction")
)

// Report sums up what a reader has got.
type Report struct {
	Next       Counts // one past the last number
	Deliveries int64  // records, including those that a group got again
	Removed    int64  // records that compaction or retention took
	OffsetSums Counts // of the records that Read was asked for, to compare a copy with its mirror
}

// checker compares one read from the start of a topic with the history.
type checker struct {
	*history
	Report
	view      View
	goal      Counts          // the numbers that the read must reach; nil if it has no end
	positions Counts          // by partition: the next offset
	hasValue  map[[2]int]bool // by partition and key: the last record was no tombstone
}

func newChecker(h *history, v View, goal Counts) *checker {
	return &checker{
		history: h, view: v, goal: goal, positions: make(Counts, h.Partitions), hasValue: map[[2]int]bool{},
		Report: Report{Next: make(Counts, len(h.offsets)), OffsetSums: make(Counts, len(h.offsets))},
	}
}

// check takes the next record or transaction marker of a partition.
func (c *checker) check(r *kgo.Record, now time.Time) error {
	if r.Attrs.IsControl() {
		return c.advance(r)
	}
	id, ok := parseLabel(r)
	if !ok || !c.wasSent(id) || id.partition != int(r.Partition) {
		return fmt.Errorf("%w: %.40q", errInvented, r.Value)
	}
	if !haveSameContent(r, c.makeRecord(id)) {
		return fmt.Errorf("%w: %v has the key %q, the value %q and the headers %q", errCorrupted, id, r.Key, r.Value, r.Headers)
	}
	if err := c.checkTransaction(id); err != nil {
		return err
	}
	c.Deliveries++
	i := c.index(id)
	if again := c.view.Group != "" && r.Offset < c.positions[r.Partition] && int64(id.number) < c.Next[i]; !again {
		if err := errors.Join(c.checkOrder(id, r.Offset, now), c.advance(r)); err != nil {
			return err
		}
		c.Next[i] = max(c.Next[i], int64(id.number)+1)
	}
	if c.Compacted {
		c.hasValue[[2]int{id.partition, id.key()}] = r.Value != nil
	}
	if c.goal != nil && int64(id.number) < c.goal[i] {
		c.OffsetSums[i] += r.Offset
	}
	if c.view.Copy != "" {
		return nil
	}
	err := c.place(id, r.Offset)
	c.require(id)
	return err
}

func (c *checker) checkTransaction(id recordID) error {
	switch r := c.roundOf(id); r.outcome {
	case uncommitted:
		return fmt.Errorf("%w: %v", errAborted, id)
	case missed:
		return fmt.Errorf("%w: %v is visible", errPartial, id)
	case inDoubt:
		r.outcome = seen
		for p := range int(c.Partitions) {
			c.require(recordID{p, id.writer, (id.number/c.Batch+1)*c.Batch - 1})
		}
	}
	return nil
}

// checkOrder requires a writer's numbers to rise, and a reason for each that is left out.
func (c *checker) checkOrder(id recordID, offset int64, now time.Time) error {
	if c.Writers[id.writer].Plain {
		return nil
	}
	next := int(c.Next[c.index(id)])
	if id.number < next {
		kind := errRepeated
		if c.offsetOf(id) == noOffset {
			kind = errReordered
		}
		return fmt.Errorf("%w: %v follows record %d", kind, id, next-1)
	}
	for absent := (recordID{id.partition, id.writer, next}); absent.number < id.number; absent.number++ {
		if kind := c.checkAbsence(absent, now); kind != nil {
			if c.offsetOf(id) == offset && c.offsetOf(absent) > offset {
				kind = errReordered
			}
			return fmt.Errorf("%w: %v is missing before record %d", kind, absent, id.number)
		}
	}
	return nil
}

// checkAbsence returns the kind of violation if a record must not be missing.
func (c *checker) checkAbsence(id recordID, now time.Time) error {
	switch r := c.roundOf(id); {
	case r.outcome == uncommitted, r.outcome == missed:
	case c.mayBeRemoved(id, now):
		c.Removed++
	case r.outcome == inDoubt:
		r.outcome = missed
	case r.outcome == seen:
		return errPartial
	case !c.Writers[id.writer].MayFail, c.offsetOf(id) != noOffset:
		return errLost
	}
	return nil
}

func (c *checker) mayBeRemoved(id recordID, now time.Time) bool {
	if c.Retention > 0 && now.Sub(c.roundOf(id).began) >= c.Retention {
		return true
	}
	return c.Compacted && (c.isSuperseded(id) || id.isTombstone() && !c.hasValue[[2]int{id.partition, id.key()}])
}

// advance moves past a record's offset. Only cleanup and transactions may leave gaps.
func (c *checker) advance(r *kgo.Record) error {
	from := c.positions[r.Partition]
	if r.Offset < from {
		return fmt.Errorf("%w: the offset before was %d", errRepeated, from-1)
	}
	c.positions[r.Partition] = r.Offset + 1
	if c.view.Copy != "" || c.Compacted || c.Retention > 0 {
		return nil
	}
	for offset := from; offset < r.Offset; offset++ {
		if id, ok := c.ownerOf(int(r.Partition), offset); !c.hasTransactions() || ok && c.roundOf(id).outcome == noTransaction {
			return fmt.Errorf("%w: offset %d is missing", errLost, offset)
		}
	}
	return nil
}

// checkEnd returns an error until the read has reached its goal and the given offsets.
func (c *checker) checkEnd(ends Counts) error {
	if err := c.Next.Reaches(c.goal); err != nil {
		return fmt.Errorf("%w: by number, %w", errLost, err)
	}
	if err := c.positions.Reaches(ends); err != nil {
		return fmt.Errorf("%w: by offset, %w", errLost, err)
	}
	return nil
}
