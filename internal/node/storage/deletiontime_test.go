package storage

import (
	"testing"
	"time"
)

func TestStartWithAFastClockKeepsProducers(t *testing.T) {
	e := newEnv(t, nil)
	e.append(spec{id: 1})
	e.reopen(true)
	e.clock.Advance(30 * 24 * time.Hour)
	for i, deletion := range []time.Time{time.UnixMilli(0), e.clock.Now()} {
		if err := e.log.Close(); err != nil {
			t.Fatal(err)
		}
		o := e.options()
		o.DeletionTime = func() time.Time { return deletion }
		var err error
		if e.log, err = openLocal(o); err != nil {
			t.Fatal(err)
		}
		if got := e.log.Producers().Count(); got != 1-i {
			t.Errorf("%d producers at deletion time %v", got, deletion)
		}
	}
}
