package copier

import (
	"sync"
	"time"
)

// fetchesPerSecond is how finely a throttled link spreads its bytes.
const fetchesPerSecond = 8

// throttle limits the bytes that one broker fetches through a link. The zero value has no limit.
type throttle struct {
	mu   sync.Mutex
	rate int64   // bytes per second
	debt float64 // bytes fetched ahead of the rate; negative for a small credit
	at   time.Time
}

func (t *throttle) setRate(bytesPerSecond int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rate = bytesPerSecond; t.rate == 0 {
		t.debt = 0
	}
}

// charge counts fetched bytes, and returns how long to wait before the next fetch.
func (t *throttle) charge(now time.Time, bytes int) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rate == 0 {
		return 0
	}
	rate := float64(t.rate)
	t.debt, t.at = max(t.debt-rate*max(now.Sub(t.at).Seconds(), 0), -rate/fetchesPerSecond)+float64(bytes), now
	return time.Duration(max(t.debt, 0) / rate * float64(time.Second))
}

// limit returns size, or less if one response of that size would take too much of the rate.
func (t *throttle) limit(size int32, roundTrip time.Duration) int32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rate == 0 {
		return size
	}
	share := float64(t.rate) * max(1.0/fetchesPerSecond, 2*roundTrip.Seconds())
	return int32(max(min(share, float64(size)), 1))
}
