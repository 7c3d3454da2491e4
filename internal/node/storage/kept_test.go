package storage

import (
	"bytes"
	"testing"

	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/segment"
)

const tooLargeToKeep = 70 << 10

// wantSameAfterPowerCut checks that the journal restores the first segment byte for byte.
func (e *journaledEnv) wantSameAfterPowerCut(want []byte) {
	e.t.Helper()
	e.wantAfterPowerCut(e.log.LogEnd())
	if !bytes.Equal(e.content(firstFile(segment.ExtLog)), want) {
		e.t.Error("the segment differs after a power cut")
	}
}

func TestRoundReadsBackOnlyWhatWasNotKept(t *testing.T) {
	crowd := func(e *journaledEnv, appends int) {
		for range appends {
			e.journal.Keep(make([]byte, 1<<10))
		}
	}
	for name, c := range map[string]struct {
		change    func(*journaledEnv)
		readsBack bool
	}{
		"small appends": {change: func(*journaledEnv) {}},
		"after a round": {change: func(e *journaledEnv) { e.offer() }},
		"beside others": {change: func(e *journaledEnv) { crowd(e, 2000) }},
		"in a crowd":    {change: func(e *journaledEnv) { crowd(e, 2050) }, readsBack: true},
		"a large append": {readsBack: true, change: func(e *journaledEnv) {
			e.appendUnsynced(spec{size: tooLargeToKeep})
		}},
		"at the ring's end": {change: func(e *journaledEnv) {
			e.offer()
			crowd(e, 2046)
		}},
		"many appends": {readsBack: true, change: func(e *journaledEnv) {
			for range maxKeptAppends {
				e.appendUnsynced(spec{})
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBypassFS(t, nil)
			b.e.appendUnsynced(spec{size: 10})
			c.change(b.e)
			b.e.appendUnsynced(spec{size: 5000})
			before := b.reads
			if !b.e.offer() {
				t.Fatal("the round declines the log")
			}
			if hasRead := b.reads > before; hasRead != c.readsBack {
				t.Errorf("the round has read %d bytes", b.reads-before)
			}
			b.e.wantSameAfterPowerCut(b.e.content(firstFile(segment.ExtLog)))
		})
	}
}

func TestKeptCopyOutlastsDamageToTheCache(t *testing.T) {
	e := newJournaledEnv(t, nil)
	e.appendUnsynced(spec{})
	want := e.content(firstFile(segment.ExtLog))
	e.flipBit(firstFile(segment.ExtLog), 8*len(want)-1)
	if !e.offer() {
		t.Fatal("the round declines the log")
	}
	e.wantSameAfterPowerCut(want)
}

func TestRoundIgnoresKeptCopiesThatWereTruncated(t *testing.T) {
	e := newJournaledEnv(t, nil)
	e.append(spec{})
	e.appendUnsynced(spec{ts: 1000})
	check(t, e.log.DropFrom(1))
	e.appendUnsynced(spec{ts: 2000})
	if !e.offer() {
		t.Fatal("the round declines the log")
	}
	e.wantSameAfterPowerCut(e.content(firstFile(segment.ExtLog)))
}

// An append is kept before it is published, so a round can meet copies that its view does not show.
func TestRoundTakesNoKeptCopyBeyondItsView(t *testing.T) {
	e := newJournaledEnv(t, nil)
	e.appendUnsynced(spec{})
	v, want := e.log.view.Load(), e.content(firstFile(segment.ExtLog))
	e.appendUnsynced(spec{})
	var tail journal.Tail
	isFilled := (*journaledLog)(e.log).copyKept(&tail, v, 0)
	if !isFilled || !bytes.Equal(tail.Bytes, want) {
		t.Errorf("the tail has %d bytes, want %d", len(tail.Bytes), len(want))
	}
}
