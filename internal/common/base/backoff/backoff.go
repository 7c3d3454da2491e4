// Package backoff computes delays that double after each failure. It has no clock, so cores can use it as well as runtimes.
package backoff

// Delay is an exponential backoff in any unit, such as time.Duration or milliseconds. The zero value has seen no failure.
type Delay[T ~int | ~int64] struct{ last T }

// Next returns first, and on each later call twice as much as before, but at least first and at most limit.
func (d *Delay[T]) Next(first, limit T) T {
	if d.last > limit/2 { // doubling could overflow
		d.last = limit
	} else {
		d.last = min(max(2*d.last, first), limit)
	}
	return d.last
}

// Last returns the latest result of Next, or zero after Reset.
func (d *Delay[T]) Last() T { return d.last }

// Reset starts again from the first delay.
func (d *Delay[T]) Reset() { d.last = 0 }

// Jitter shortens a delay by up to the given share of it, so that callers that failed together do not retry together.
func Jitter[T ~int64](delay T, share float64, rand interface{ Float64() float64 }) T {
	return T(float64(delay) * (1 - share*rand.Float64()))
}
