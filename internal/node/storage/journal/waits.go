package journal

import "time"

// Waits returns the number of calls of Sync and SyncApart, and how long they have taken in all. It does not block.
func (j *Journal) Waits() (count int64, total time.Duration) {
	return j.waits.Load(), time.Duration(j.waited.Load())
}

func (j *Journal) countWait(began time.Time) {
	j.waited.Add(int64(j.o.Clock.Now().Sub(began)))
	j.waits.Add(1)
}
