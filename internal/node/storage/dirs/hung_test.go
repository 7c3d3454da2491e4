package dirs

import (
	"testing"

	"weir/internal/node/storage/checkpoint"
)

func TestFaultyDiskIsHungUntilItFinishesACheckpoint(t *testing.T) {
	d := newNode(t).start().Dirs()[0]
	for fault := range 2 {
		d.SetFaulty(true)
		if !d.Hung() {
			t.Errorf("fault %d: not hung before a checkpoint", fault)
		}
		noError(t, d.refresh(checkpoint.HighWatermarkFile))
		d.SetFaulty(true)
		if d.Hung() || !d.Stalled() {
			t.Errorf("fault %d, after a checkpoint: hung %t, stalled %t", fault, d.Hung(), d.Stalled())
		}
		d.SetFaulty(false)
	}
}
