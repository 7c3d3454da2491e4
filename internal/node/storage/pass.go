package storage

import (
	"errors"
	"fmt"

	"weir/internal/node/storage/segment"
)

// maxUncheckedMarkers bounds the markers that a Pass holds in memory.
const maxUncheckedMarkers = 4096

// Pass is one reading of a compaction's segments, in order. It yields only verified batches, and compares their
// transactions with the indexes. It reads each batch at most twice, and most of them once.
type Pass struct {
	c    *Compaction
	from int64
	pace func(bytes int) error
	read int64 // the offset after the batches that were visited
	txns txnScan
}

// NewPass begins a pass over the batches that end at offset from or later. If there is damage below the log start, which
// is never repaired, it leaves out all that lies there. pace is called for every batch that is read; its error ends the pass.
func (c *Compaction) NewPass(from int64, pace func(bytes int) error) (*Pass, error) {
	p := &Pass{c: c, from: from, pace: pace}
	if v := c.view; from < v.logStart {
		err := p.drive(from, func(w *walk, visit visitor) error {
			w.skipped = func(int64) { p.from = v.logStart }
			return w.until(v, v.logStart, visit)
		}, func(*walk, segment.Entry) error { return nil })
		if err != nil {
			return nil, err
		}
	}
	p.txns = txnScan{from: p.from, next: p.from, deleted: c.l.producers.deletedCopiedEnd(c.view)}
	return p, nil
}

type visitor = func(segment.Entry) error

// drive runs a walk from an offset on. It returns the errors of pace and visit unchanged, and the walk's as Compaction.Error does.
func (p *Pass) drive(from int64, run func(*walk, visitor) error, visit func(*walk, segment.Entry) error) error {
	w, err := p.c.l.local.walkFrom(p.c.view, from)
	var own error
	w.skipped = func(next int64) {
		if next > from {
			own = fmt.Errorf("%w: it has new damage below its start", ErrCompactionAborted)
		}
	}
	if err == nil {
		err = run(w, func(e segment.Entry) error {
			if own == nil {
				own = p.pace(e.Len())
			}
			if own == nil {
				own = visit(w, e)
			}
			return own
		})
	}
	switch {
	case errors.Is(own, errStop):
		return nil
	case own != nil:
		return own
	}
	return p.c.Error(w.seg, w.offset(), err)
}

// Read visits the batches of the next segment. The entry is valid only during the call. It returns visit's error unchanged.
func (p *Pass) Read(seg *segment.Segment, visit func(segment.Entry) error) error {
	v := p.c.view
	end := v.nextOffset(v.floor(seg.BaseOffset()))
	if end <= p.from {
		return nil
	}
	finish := func(w *walk, visit visitor) error { return w.finishSegment(v, visit) }
	err := p.drive(max(p.from, seg.BaseOffset()), finish, func(w *walk, e segment.Entry) error {
		if err := p.follow(w, e); err != nil {
			return err
		}
		p.read = e.LastOffset() + 1
		return visit(e)
	})
	if err == nil {
		p.txns.next = max(p.txns.next, end) // nothing may look at this segment once it is replaced
	}
	return err
}

// follow takes a batch into the scan of transactions, unless Confirm has read it before.
func (p *Pass) follow(w *walk, e segment.Entry) error {
	if e.LastOffset() >= p.txns.next {
		p.txns.add(e.Entry, w.seg)
	}
	if len(p.txns.ended) < maxUncheckedMarkers {
		return nil
	}
	return p.check()
}

func (p *Pass) check() error {
	v, from := p.c.view, p.txns.from
	return p.c.Error(v.segments[v.floor(from)], from, p.c.l.local.checkAborted(v, &p.txns))
}

// Confirm returns an error unless the markers agree with Compaction.Aborted about every batch that was visited. It reads
// ahead to the markers of open transactions. Nothing may be deleted because of a batch before it is confirmed.
func (p *Pass) Confirm() error {
	v := p.c.view
	waiting := map[int64]bool{}
	for id, first := range p.txns.open {
		if first < p.read {
			waiting[id] = true
		}
	}
	if len(waiting) == 0 {
		return p.check()
	}
	toEnd := func(w *walk, visit visitor) error { return w.until(v, v.logEnd, visit) }
	err := p.drive(p.txns.next, toEnd, func(w *walk, e segment.Entry) error {
		if err := p.follow(w, e); err != nil {
			return err
		}
		if b, ok := e.Batch(); ok && b.IsControl() {
			if _, open := p.txns.open[b.ProducerID()]; !open {
				delete(waiting, b.ProducerID())
			}
		}
		if len(waiting) == 0 {
			return errStop
		}
		return nil
	})
	if err != nil {
		return err
	}
	if len(waiting) > 0 {
		p.txns.next = v.logEnd
		p.txns.giveUp(v.logEnd)
	}
	return p.check()
}
