package batch

import (
	"math"
	"math/bits"
	"sync"
	"weak"

	"weir/internal/common/base/pace"
)

// A window never waits while it holds memory. If it needs more than is free, it gives back all that it has, waits for
// the sum, and inflates its source again up to where it was.

// share is the memory that a window has borrowed besides its Reader.
type share struct {
	buffer  int // the size that its buffer may reach, or 0 if windowLen is enough
	working int // for the inspection of a record
}

func (s share) total() int { return s.buffer + s.working }

func (s share) covers(other share) bool {
	return s.buffer >= other.buffer && s.working >= other.working
}

// scaleTo raises both parts alike, until they add up to a total that is no less than theirs.
func (s share) scaleTo(total int) share {
	buffer := int(int64(s.buffer) * int64(total) / int64(max(s.total(), 1)))
	return share{buffer: buffer, working: total - buffer}
}

// reserve borrows the memory for a record of that size and for its inspection. Bytes that were taken become invalid.
// After ErrNoMemory nothing has changed.
func (win *window) reserve(size, working int) error {
	needed := share{working: working}
	if size > windowLen {
		needed.buffer = size
	}
	if win.share.covers(needed) {
		return nil
	}
	readerBytes, most := 0, math.MaxInt
	if win.src != nil {
		readerBytes = win.src.Cost()
	}
	if win.pacer != nil && win.pool != nil && win.pool.MaxCheckBytes > 0 {
		most = win.pool.MaxCheckBytes
	}
	// The margins keep a series of growing records from starting again at each of them.
	wanted := share{max(win.share.buffer, roundUp(needed.buffer)), max(win.share.working, working+working/4)}
	switch {
	case readerBytes+needed.total() > most:
		return errNoMemory(readerBytes+needed.total(), most)
	case readerBytes+wanted.total() > most && win.src == nil: // the cost of the reader is not known yet
		return win.reopen(needed)
	case readerBytes+wanted.total() > most:
		return win.reopen(needed.scaleTo(most - readerBytes))
	case win.src == nil:
		return win.reopen(wanted)
	}
	isExtended := win.pool == nil || win.pool.Readers.Extend(win.src, wanted.total())
	if !isExtended {
		return win.reopen(wanted)
	}
	win.share = wanted
	return nil
}

// roundUp returns the power of two that holds size, but no more than a record can need.
func roundUp(size int) int {
	if size == 0 {
		return 0
	}
	return max(min(1<<bits.Len(uint(size-1)), MaxRecord), size)
}

func errNoMemory(needed, most int) error {
	const mib = 1 << 20
	err := invalid("the record is too large: checking it takes %d MiB of memory, and this broker has %d MiB for that",
		(needed+mib-1)/mib, most/mib)
	err.cause = ErrNoMemory
	return err
}

// retake returns the n bytes that were taken last once more, and reserves memory for their inspection.
func (win *window) retake(n, working int) ([]byte, error) {
	win.r -= n
	if err := win.reserve(n, working); err != nil {
		return nil, err
	}
	return win.take(n)
}

// reopen gives back the window's memory, waits for a new share, and returns to the first unread byte.
func (win *window) reopen(s share) error {
	from, position := win.source, win.read-(win.w-win.r)
	win.release()
	if err := win.open(from, s); err != nil {
		return errInflate(err)
	}
	err := win.skip(position, copier{})
	win.openedAt = win.pacer.Spent()
	return err
}

// giveWay lets those who wait for memory go before the rest of a costly batch. So that the batch gets on, it first
// works at least half as much as the return to its position costs.
func (win *window) giveWay() error {
	worked := win.pacer.Spent() - win.openedAt
	if worked < max(pace.CostlySteps, win.read/pace.BytesPerStep/2) || win.src == nil || !win.src.IsAwaited() {
		return nil
	}
	return win.reopen(win.share)
}

// grow enlarges a full buffer. It believes a record's length only when a MiB of it has arrived, but then takes the
// whole size at once, because smaller buffers on the way would double the memory.
func (win *window) grow() {
	size := win.share.buffer
	if len(win.buf) < keepWindow {
		size = min(2*len(win.buf), size)
	}
	bigger := new([]byte)
	isShared := size > keepWindow && win.pool != nil && win.pacer != nil // other callers may keep their last record
	if isShared {
		bigger = win.pool.spares.get(size)
	} else {
		*bigger = make([]byte, size)
	}
	copy(*bigger, win.buf)
	win.dropBuffer()
	win.buf = *bigger
	if isShared {
		win.large = bigger
	}
}

func (win *window) dropBuffer() {
	if win.large != nil {
		win.pool.spares.put(win.large)
	}
	win.buf, win.large = nil, nil
}

// spares remembers the last large buffer of each size until the collector frees it. Otherwise the garbage of earlier
// batches, which no budget counts, would lie beside the buffer of the next one.
type spares struct {
	mu     sync.Mutex
	bySize [32]weak.Pointer[[]byte] // by the size's number of bits
}

func (s *spares) get(size int) *[]byte {
	s.mu.Lock()
	slot := &s.bySize[bits.Len(uint(size))]
	buffer := slot.Value()
	*slot = weak.Pointer[[]byte]{}
	s.mu.Unlock()
	if buffer == nil || len(*buffer) != size {
		return new(make([]byte, size))
	}
	return buffer
}

func (s *spares) put(buffer *[]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bySize[bits.Len(uint(len(*buffer)))] = weak.Make(buffer)
}
