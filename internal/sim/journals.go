package sim

import (
	"time"

	"weir/internal/storage/journal"
)

// drawJournalPace makes some journals wrap all the time, some decline records, and some keep entries for a whole run.
func (n *node) drawJournalPace() journal.Pace {
	dice := n.w.random()
	return journal.Pace{
		Bytes: oneOf[int64](dice, 1<<10, 4<<10, 16<<10, 32<<10),
		Age:   oneOf(dice, 300*time.Millisecond, 2*time.Second, time.Minute),
	}
}
