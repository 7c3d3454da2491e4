// Package window sizes the fetches of a connection so that they fill a long link.
//
// A fetch names the offset at which the previous response ended, so the link is idle for one round trip between two
// responses, and TCP often loses another one or two when it starts again. A response that takes 19 round trips to arrive
// makes up for that. On a short link the configured size already does, and the size stays as it is.
//
// Sizes follow the measured rate. Connections that share a link therefore hold at most 1.5 s of its traffic together,
// however many they are. A Budget is the hard limit. The package has no clock and starts no goroutine.
package window

import (
	"sync"
	"time"
)

const (
	// longRoundTrip separates links within a site from those between sites.
	longRoundTrip = 4 * time.Millisecond
	// From this round trip on, Linux's default limit of 4 MiB in flight holds a connection below 200 MB/s.
	veryLongRoundTrip = 20 * time.Millisecond
	// roundTrips is how long a response should take to arrive, but never more than maxTransfer: the other partitions of
	// the connection wait for it.
	roundTrips = 19
	// urgentRoundTrips takes its place where writes may wait too.
	urgentRoundTrips = 9
	maxTransfer      = 1500 * time.Millisecond
	// maxGrowth bounds one step, because a small response that fits into the socket buffers overstates the rate.
	maxGrowth = 4
	// maxSize is below the default of fetch.max.bytes, beyond which no broker responds.
	maxSize = 48 << 20
	// maxQuiet is the number of small responses in a row after which a window returns its memory.
	maxQuiet = 16
	// remeasureEvery is the number of full responses after which the round trip is timed again. A busy process overstates it.
	remeasureEvery = 64
)

// Budget is the memory by which the windows of one node may grow, in total. It is safe for concurrent use.
// With a nil Budget no window grows.
type Budget struct {
	mu      sync.Mutex
	total   int64
	used    int64
	wanting int64 // windows that want a share, whether or not they have got it yet
}

// NewBudget returns a budget of so many bytes.
func NewBudget(bytes int64) *Budget { return &Budget{total: bytes} }

// grant replaces what a window holds with what it wants, up to an equal share.
func (b *Budget) grant(w *Window, wanted int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= w.extra
	if w.wanting {
		b.wanting--
	}
	if w.extra, w.wanting = 0, wanted > 0; w.wanting {
		b.wanting++
		w.extra = min(wanted, b.total-b.used, b.total/b.wanting)
		b.used += w.extra
	}
}

// Window is the fetch size of one connection. One goroutine uses it.
type Window struct {
	budget    *Budget
	floor     int64
	ceiling   int64
	extra     int64 // taken from the budget
	urgent    bool
	wanting   bool          // counted by the budget
	roundTrip time.Duration // the shortest exchange so far; 0 before the first
	timed     bool          // by SetRoundTrip: a fetch alone may have waited for records or for a disk
	full      int           // full responses since then
	quiet     int           // small responses in a row
}

// Open returns a window whose size starts at floor, and never falls below it.
func (b *Budget) Open(floor int32) *Window {
	return &Window{budget: b, floor: int64(floor), ceiling: maxSize}
}

// Limit keeps the size from growing beyond what the caller may ask for.
func (w *Window) Limit(size int32) { w.ceiling = min(int64(size), maxSize) }

// SetUrgent says whether writes may wait for a response. It is then kept shorter, which leaves more of the link idle.
func (w *Window) SetUrgent(urgent bool) { w.urgent = urgent }

// transferTime returns how long a response should take to arrive.
func (w *Window) transferTime() time.Duration {
	if w.urgent {
		return min(urgentRoundTrips*w.roundTrip, maxTransfer)
	}
	return min(roundTrips*w.roundTrip, maxTransfer)
}

// Close returns the window's memory to the budget, as after a failure. If it is used again, it starts from its floor.
func (w *Window) Close() { w.resize(0) }

// Size returns the number of bytes to ask for.
func (w *Window) Size() int32 { return int32(w.floor + w.extra) }

// Long reports whether the link is long and has needed larger fetches. More connections would use it better still, because
// the kernel limits the bytes in flight on each.
func (w *Window) Long() bool { return w.extra > 0 && w.roundTrip >= veryLongRoundTrip }

// WantsRoundTrip reports whether the caller should time a request without work, such as ApiVersions, for SetRoundTrip.
func (w *Window) WantsRoundTrip() bool {
	return w.budget != nil && w.roundTrip >= longRoundTrip && (!w.timed && w.full > 0 || w.full >= remeasureEvery)
}

// SetRoundTrip takes the duration of that request, or the round trip as the kernel has measured it.
func (w *Window) SetRoundTrip(d time.Duration) {
	w.noteExchange(d)
	w.timed, w.full = true, 0
}

func (w *Window) noteExchange(d time.Duration) {
	if d = max(d, 1); w.roundTrip == 0 || d < w.roundTrip {
		w.roundTrip = d
	}
}

// Observe takes the record bytes of a response, and the time since its request was sent.
func (w *Window) Observe(recordBytes int, elapsed time.Duration) {
	w.noteExchange(elapsed)
	bytes, size := int64(recordBytes), int64(w.Size())
	switch {
	case w.roundTrip < longRoundTrip:
		w.resize(0)
	case bytes >= size/2:
		w.quiet = 0
		w.full++
		if w.timed {
			transfer := max(elapsed-w.roundTrip, time.Millisecond)
			ideal := float64(bytes) * float64(w.transferTime()) / float64(transfer)
			w.resize(int64(min(ideal, float64(maxGrowth*size))))
		}
	case bytes >= size/8:
		w.quiet = 0
	default:
		if w.quiet++; w.quiet >= maxQuiet {
			w.quiet = 0
			w.resize(4 * bytes)
		}
	}
}

func (w *Window) resize(size int64) {
	if wanted := max(min(size, w.ceiling)-w.floor, 0); w.budget != nil && (wanted > 0 || w.wanting) {
		w.budget.grant(w, wanted)
	}
}
