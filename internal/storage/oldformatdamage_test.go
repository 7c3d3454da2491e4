package storage

import (
	"testing"

	"weir/internal/config"
	"weir/internal/storage/producer"
	"weir/internal/storage/segment"
)

// The repair mends such damage, so the rewrite after a kill must not take it for a page that the kernel has dropped.
func TestDamagedOldMessageDoesNotFailTheSyncAfterAKill(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 10 })
	_, err := e.log.Append(oldMessage(0, 1), Append{Origin: producer.OriginReplication})
	check(t, err)
	size := len(e.content(firstFile(segment.ExtLog)))
	for range 5 {
		e.append(spec{})
	}
	end := e.log.LogEnd()
	check(t, e.log.view.Load().active().WriteOut())
	e.log.Abandon()
	e.flipBit(firstFile(segment.ExtLog), 8*(size-1))
	o := e.options()
	o.Evidence.Intact = true
	l, err := openLocal(o)
	check(t, err)
	check(t, l.Flush(-1))
	if l.RecoveryPoint() != end {
		t.Errorf("the recovery point is %d, want %d", l.RecoveryPoint(), end)
	}
}
