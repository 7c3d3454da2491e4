package storage

import (
	"syscall"
	"testing"
	"time"

	"weir/internal/base/vfs/errfs"
	"weir/internal/config"
)

func TestRetentionEmptiesALogOnAFullDisk(t *testing.T) {
	e, f := faulty(t, func(c *config.Topic) { c.RetentionMs = 1000 })
	e.append(spec{})
	e.append(spec{})
	e.log.SetHighWatermark(2)
	f.Set(errfs.Rule{Op: errfs.Write, Err: syscall.ENOSPC})
	later := e.clock.Now().Add(24 * time.Hour)
	if n, err := e.log.Retain(later); n != 1 || err != nil {
		t.Fatalf("%d segments removed: %v", n, err)
	}
	if err := e.log.RunDeletes(later); err != nil {
		t.Fatal(err)
	}
	f.Set()
	e.append(spec{})
	e.reopen(false)
	same(t, "offsets", e.offsets(), seq(2, 3))
}
