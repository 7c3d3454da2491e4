package batch

import (
	"cmp"
	"context"
	"errors"

	"weir/internal/common/base/pace"
)

// smallRecord is the size up to which an Inspector's memory is not counted. It is then about that of the window, and a
// topic has only a few checks at a time.
const smallRecord = 8 << 10

func (p *Policy) needsWhole() bool { return p.Inspector != nil && p.Inspector.NeedsWhole() }

// beginCheck waits for the topic's turn. It comes before any memory is taken, so a topic's backlog holds none.
// Unless it fails, endCheck must follow.
func (buf *Buffers) beginCheck(p *Policy) error {
	var turns *pace.Turns
	if buf.win.pool != nil {
		turns = buf.win.pool.Turns
	}
	if err := buf.turn.Take(cmp.Or(p.Wanted, context.Background()), turns, p.Topic); err != nil {
		return err
	}
	buf.win.pacer = &buf.turn.Pacer
	if p.needsWhole() {
		buf.turn.IsPolite = true
		buf.win.inspector = p.Inspector
		p.Inspector.SetPacer(buf.win.pacer)
	}
	return nil
}

// endCheck gives back the memory and the turn, so that neither is held while the batch waits for its disk.
func (buf *Buffers) endCheck() {
	buf.win.release()
	buf.win.pacer, buf.win.inspector = nil, nil
	buf.forgetRecord()
	buf.turn.End()
}

// forgetRecord lets the collector free a large buffer once the window has given it back.
func (buf *Buffers) forgetRecord() { buf.rec, buf.schemaHeaders = Record{}, SchemaHeaders{} }

// mayNeedMemory reports whether the inspector must be asked about a record of that size.
func (win *window) mayNeedMemory(size int) bool { return size > smallRecord && win.inspector != nil }

func (buf *Buffers) measure(r *Record) int {
	return buf.win.inspector.MemoryFor(r.Key, r.Value, buf.schemaHeaders.read(r.Headers))
}

// readWhole reads a compressed record into buf.rec, with the memory for its inspection. After ErrNoMemory the record is
// still unread.
func (buf *Buffers) readWhole(size int) error {
	body, err := buf.win.take(size)
	if err == nil {
		err = buf.parse(body)
	}
	if err != nil || !buf.win.mayNeedMemory(size) {
		return err
	}
	working := buf.measure(&buf.rec)
	buf.forgetRecord()
	body, err = buf.win.retake(size, working)
	if err != nil {
		return err
	}
	return buf.parse(body)
}

// inspectPlain shows the inspector a record that is not compressed, once there is memory for that.
func (v *validator) inspectPlain(buf *Buffers, r *Record) error {
	var err error
	if buf.win.mayNeedMemory(len(r.Key) + len(r.Value)) {
		err = buf.win.giveWay()
		if err == nil {
			err = buf.win.reserve(0, buf.measure(r))
		}
	}
	if errors.Is(err, ErrNoMemory) {
		v.p.Inspector.Reject(v.index, err.Error())
		return nil
	}
	if err != nil {
		return err
	}
	v.inspectWhole(r)
	return nil
}

func (v *validator) inspectWhole(r *Record) {
	if v.p.Inspector != nil {
		v.p.Inspector.Inspect(v.index, r.Key, r.Value, v.headers.read(r.Headers))
	}
}
