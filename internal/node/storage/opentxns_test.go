package storage

import (
	"math"
	"testing"
)

func TestMirroredTransactionInTheHeadStaysOpen(t *testing.T) {
	e := newTieredEnv(t)
	e.offload(0, 2)
	_, err := e.log.Truncate(4)
	check(t, err)
	e.stop()
	o := e.options()
	o.Config = topicConfig()
	e.log, err = Open(o)
	check(t, err)
	e.log.SetCopiedEnd(math.MaxInt64) // before Start
	if e.attach(); e.log.Offsets().LastStable != 1 {
		t.Fatalf("with its record in remote storage: %+v", e.log.Offsets())
	}
	e.settle()
	_, err = e.log.SetLogStart(2)
	if check(t, err); e.log.Offsets().LastStable != 4 {
		t.Errorf("after the deletion: %+v", e.log.Offsets())
	}
}
