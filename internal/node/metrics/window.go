package metrics

import (
	"sync"
	"time"
)

// Quantiles, rates and averages cover about windowLength.
const (
	windowLength = time.Minute
	windowStep   = 10 * time.Second
)

// window turns totals since the start into recent ones. It keeps what earlier scrapes have read, so it costs nothing
// between scrapes; when scrapes are more than windowLength apart, it reaches back to the previous one.
type window[T any] struct {
	mu       sync.Mutex
	readings []reading[T] // oldest first, at least windowStep apart
}

type reading[T any] struct {
	at    time.Time
	value T
}

func newWindow[T any](start time.Time, value T) *window[T] {
	return &window[T]{readings: []reading[T]{{start, value}}}
}

// advance reads the current value, and returns it with the one at the window's start and the time between them.
// read is called under the lock, so that concurrent scrapes store their readings in order.
func (w *window[T]) advance(now time.Time, read func() T) (first, last T, length time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	last = read()
	for len(w.readings) > 1 && now.Sub(w.readings[0].at) > windowLength && now.Sub(w.readings[1].at) >= windowStep {
		w.readings = w.readings[1:]
	}
	if now.Sub(w.readings[len(w.readings)-1].at) >= windowStep {
		w.readings = append(w.readings, reading[T]{now, last})
	}
	return w.readings[0].value, last, max(now.Sub(w.readings[0].at), time.Millisecond)
}
