package storage

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/config"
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

// twoSegmentsWithoutRoom returns a committed log on a disk that, like a full XFS, creates no file until a segment is removed.
func twoSegmentsWithoutRoom(t *testing.T) *env {
	e, f := faulty(t, func(c *config.Topic) { c.RetentionMs = 1000 })
	e.append(spec{})
	check(t, e.log.Roll())
	e.append(spec{})
	e.log.SetHighWatermark(2)
	full := true
	f.Intercept = func(op errfs.Op, name string) error {
		full = full && (op != errfs.Remove || !strings.HasSuffix(name, ".log.deleted"))
		if full && op == errfs.Create {
			return syscall.ENOSPC
		}
		return nil
	}
	return e
}

func TestRetentionFreesADiskThatCreatesNoFile(t *testing.T) {
	e := twoSegmentsWithoutRoom(t)
	later := e.clock.Now().Add(24 * time.Hour)
	if n, err := e.log.Retain(later); n != 1 || !Transient(err) {
		t.Fatalf("%d closed segments removed: %v", n, err)
	}
	check(t, e.log.RunDeletes(later))
	if n, err := e.log.Retain(later); n != 1 || err != nil || e.log.Size() != 0 {
		t.Fatalf("%d segments removed, %d bytes left: %v", n, e.log.Size(), err)
	}
}

// A full follower falls behind its leader's log start.
func TestRestartFreesADiskThatCreatesNoFile(t *testing.T) {
	e := twoSegmentsWithoutRoom(t)
	check(t, e.log.RestartAt(9))
	e.append(spec{})
	e.reopen(false)
	same(t, "offsets", e.offsets(), seq(9, 10))
}
