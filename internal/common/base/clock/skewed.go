package clock

import (
	"sync/atomic"
	"time"
	"unsafe"
)

// Skewed is a clock for tests whose wall reading can be stepped, as NTP or an operator steps a machine's.
type Skewed struct {
	Clock
	skew atomic.Int64
}

// StepWall moves the wall reading by d, in whole seconds. Timers and differences between times are not affected.
func (s *Skewed) StepWall(d time.Duration) { s.skew.Add(int64(d)) }

// Now implements Clock.
func (s *Skewed) Now() time.Time { return Skew(s.Clock.Now(), time.Duration(s.skew.Load())) }

// Skew returns the instant t as a machine reads it whose wall clock is ahead by d, in whole seconds. It is for tests.
// Package time compares by the monotonic reading only when both sides have one, so pass a time that has none through
// Skew(t, 0) before comparing it with the result.
func Skew(t time.Time, d time.Duration) time.Time {
	t = steady(t)
	want := t.Add(d.Truncate(time.Second)).UnixNano()
	// Package time has no way to move one reading alone. Its first word holds the wall seconds above 30 bits of nanoseconds.
	*(*uint64)(unsafe.Pointer(&t)) += uint64(d/time.Second) << 30 //nolint:forbidigo // only tests call it, and the layout is checked below
	if t.UnixNano() != want {
		panic("BUG: clock.Skew does not match the layout of time.Time")
	}
	return t
}
