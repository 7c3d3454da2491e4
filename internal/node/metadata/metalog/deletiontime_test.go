package metalog

import (
	"testing"
	"time"
)

func TestSnapshotsAgeByTheDeletionTime(t *testing.T) {
	var deletion time.Time
	n := open(t, newDisk(t), func(o *Options) {
		o.Limits.RetentionMs, deletion = 60_000, o.Clock.Now()
		o.DeletionTime = func() time.Time { return deletion }
	})
	n.poll()
	for _, topic := range []string{"a", "b"} {
		n.append(1, topic)
		n.poll()
		n.snapshot()
	}
	for _, want := range []int{2, 1} {
		n.clock.Advance(time.Hour)
		if n.poll(); len(n.snapshots) != want {
			t.Fatalf("snapshots %v, want %d", n.snapshots, want)
		}
		deletion = n.clock.Now()
	}
}
