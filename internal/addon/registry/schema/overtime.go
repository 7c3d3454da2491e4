package schema

import "time"

// The time for costly patterns. It grows with the data, so that many small records get no more than a large one.
const (
	baseOvertime    = time.Second
	overtimePerByte = 10 * time.Microsecond
)

// Overtime bounds the time that records spend in patterns whose cost is not known in advance. The records of a batch
// share one. Without a clock there is no such time.
type Overtime struct {
	Clock   Clock
	balance time.Duration
}

// Clock tells the time.
type Clock interface{ Now() time.Time }

// Earn adds the time for a record of that size.
func (o *Overtime) Earn(bytes int) { o.balance += time.Duration(bytes) * overtimePerByte }

// Spend takes the time of a match.
func (o *Overtime) Spend(elapsed time.Duration) { o.balance -= elapsed }

// Left returns the time that remains, which may be negative.
func (o *Overtime) Left() time.Duration {
	if o.Clock == nil {
		return 0
	}
	return baseOvertime + o.balance
}
