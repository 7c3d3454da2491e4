package storage

import (
	"testing"
	"time"

	"weir/internal/common/config"
	"weir/internal/node/storage/segment"
)

func keepAnHour(c *config.Topic) { c.RetentionMs = time.Hour.Milliseconds() }

// commitSegment adds a segment with one committed record.
func (e *env) commitSegment(timestamp time.Time) {
	e.t.Helper()
	e.append(spec{ts: timestamp.UnixMilli()})
	if err := e.log.Roll(); err != nil {
		e.t.Fatal(err)
	}
	e.log.SetHighWatermark(e.log.LogEnd())
}

// retainInDoubt waits, runs retention with a guarded time at which nothing is old, and returns the log start.
func (e *env) retainInDoubt(wait time.Duration) int64 {
	e.t.Helper()
	e.clock.Advance(wait)
	if _, err := e.log.Retain(time.UnixMilli(0)); err != nil {
		e.t.Fatal(err)
	}
	return e.log.LogStart()
}

func TestBusyLogExpiresWhileTheClockIsInDoubt(t *testing.T) {
	e := newEnv(t, keepAnHour)
	const runsPerHour = 12
	for range 5 * runsPerHour {
		e.commitSegment(start.AddDate(0, -1, 0)) // old by the wall clock from the beginning
		end := e.log.LogEnd()
		kept := end - e.retainInDoubt(time.Hour/runsPerHour)
		if kept < min(end, runsPerHour) || kept > 2*runsPerHour+1 {
			t.Fatalf("%d of %d records are kept, want those of one to two hours", kept, end)
		}
	}
}

func TestLongHeldRecordsStayUntilTheirTimestampsExpire(t *testing.T) {
	e := newEnv(t, keepAnHour)
	e.commitSegment(start.Add(2 * time.Hour))
	e.retainInDoubt(0)
	for want := range int64(2) {
		if got := e.retainInDoubt(2 * time.Hour); got != want {
			t.Fatalf("the log starts at %d, want %d", got, want)
		}
	}
}

func TestReusedOffsetsDoNotInheritAnAge(t *testing.T) {
	e := newEnv(t, keepAnHour)
	e.commitSegment(start)
	e.commitSegment(start)
	e.retainInDoubt(0)
	e.clock.Advance(2 * time.Hour)
	if _, err := e.log.Truncate(1); err != nil {
		t.Fatal(err)
	}
	e.commitSegment(start)
	if got := e.retainInDoubt(0); got != 1 {
		t.Fatalf("the log starts at %d, want 1", got)
	}
}

func TestSegmentIsHeldLongOnlyOnceItsLastRecordIs(t *testing.T) {
	e := newEnv(t, keepAnHour)
	e.append(spec{ts: monthAgo.UnixMilli()})
	e.retainInDoubt(0)
	e.clock.Advance(2 * time.Hour)
	e.commitSegment(monthAgo)
	// So it looks after the wall clock has jumped ahead.
	check(t, e.fs.SetModTime(segment.Path(testDir, 0, segment.ExtLog, ""), monthAgo))
	if e.retainInDoubt(0) != 0 {
		t.Fatal("a record that has just arrived is deleted by a clock that is in doubt")
	}
	if got := e.retainInDoubt(2 * time.Hour); got != 2 {
		t.Fatalf("the log starts at %d, want 2", got)
	}
}
