package restoreplan

import "time"

// Pacer spreads bytes over time. It is not safe for concurrent use.
type Pacer struct {
	BytesPerSecond float64   // 0 for no limit
	due            time.Time // when all charged bytes are within the rate
}

// Charge counts bytes. A negative number takes back a part of an estimate.
func (p *Pacer) Charge(now time.Time, size int64) {
	if p.BytesPerSecond == 0 {
		return
	}
	const maxCredit = 100 * time.Millisecond // makes up for waking late
	if earliest := now.Add(-maxCredit); size > 0 && p.due.Before(earliest) {
		p.due = earliest
	}
	p.due = p.due.Add(time.Duration(float64(size) / p.BytesPerSecond * float64(time.Second)))
}

// Delay returns how long the next bytes must wait.
func (p *Pacer) Delay(now time.Time) time.Duration { return max(p.due.Sub(now), 0) }
