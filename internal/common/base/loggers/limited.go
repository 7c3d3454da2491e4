package loggers

import (
	"sync"
	"time"
)

// Limiter bounds the lines that clients can make a node log. It is safe for concurrent use.
type Limiter struct {
	burst, perSecond float64

	mu      sync.Mutex
	used    float64
	last    time.Time
	dropped int
}

// NewLimiter returns a Limiter that admits burst lines at once, and perSecond lines after that.
func NewLimiter(burst, perSecond float64) *Limiter {
	return &Limiter{burst: burst, perSecond: perSecond}
}

// Admit reports whether a line may be logged now, and if so, how many were dropped since the last one.
func (l *Limiter) Admit(now time.Time) (dropped int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.After(l.last) {
		l.used, l.last = max(0, l.used-now.Sub(l.last).Seconds()*l.perSecond), now
	}
	if l.used+1 > l.burst {
		l.dropped++
		return 0, false
	}
	l.used++
	dropped, l.dropped = l.dropped, 0
	return dropped, true
}
