package dumplog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"

	"weir/internal/node/storage/producer"
)

// txnEntry is the length of an entry of .txnindex: a version and four offsets or ids.
const txnEntry = 2 + 4*8

// txnIndex prints the aborted transactions of a segment. A segment without one has no such file.
func (d *dump) txnIndex(path string) error {
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for ; err == nil && len(b) >= txnEntry; b = b[txnEntry:] {
		number := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[2+8*i:])) }
		fmt.Fprintf(d.out, "version: %d producerId: %d firstOffset: %d lastOffset: %d lastStableOffset: %d\n",
			int16(binary.BigEndian.Uint16(b)), number(0), number(1), number(2), number(3))
	}
	return err
}

// producers prints a snapshot of what a partition knows about its producers.
func (d *dump) producers(path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return notThere(path, err)
	}
	list, err := producer.Decode(b)
	if err != nil {
		if flushed := d.out.Flush(); flushed != nil {
			return flushed
		}
		d.e.MarkFailed()
		d.e.Errorf("%v", err)
		return nil
	}
	for _, p := range list {
		fmt.Fprintf(d.out, "producerId: %d producerEpoch: %d coordinatorEpoch: %d currentTxnFirstOffset: %s lastTimestamp: %d",
			p.ID, p.Epoch, p.CoordinatorEpoch, optional(p.InTxn(), p.TxnStart), p.TimestampMs)
		if last, ok := p.Last(); ok {
			fmt.Fprintf(d.out, " firstSequence: %d lastSequence: %d lastOffset: %d offsetDelta: %d timestamp: %d",
				last.FirstSequence(), last.LastSequence, last.LastOffset, last.OffsetDelta, last.TimestampMs)
		}
		fmt.Fprintln(d.out)
	}
	return nil
}
