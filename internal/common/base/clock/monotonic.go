package clock

import "time"

// origin ties the monotonic clock to the wall clock as it read when the process started.
var origin = time.Now()

// steady returns t with the wall reading that it would have if the wall clock had not been set since origin.
func steady(t time.Time) time.Time { return origin.Add(t.Sub(origin)) }

// Millis returns t in monotonic milliseconds, for timers that keep their times as numbers. Unlike t.UnixMilli it
// ignores steps of the wall clock, so it is no timestamp: never store or send it.
func Millis(t time.Time) int64 { return steady(t).UnixMilli() }

// Nanos is Millis in nanoseconds.
func Nanos(t time.Time) int64 { return steady(t).UnixNano() }

// FromMillis is the inverse of Millis. The result is for comparison with Clock.Now.
func FromMillis(ms int64) time.Time { return steady(time.UnixMilli(ms)) }
