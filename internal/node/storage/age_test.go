package storage

import (
	"math"
	"slices"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/config"
	"weir/internal/node/storage/segment"
)

var monthAgo = start.AddDate(0, -1, 0)

// retainAfter waits, runs retention and returns the log start.
func (e *env) retainAfter(wait time.Duration) int64 {
	e.t.Helper()
	e.clock.Advance(wait)
	e.log.SetHighWatermark(e.log.LogEnd())
	_, err := e.log.Retain(e.clock.Now())
	check(e.t, err)
	return e.log.LogStart()
}

// wantExpiry requires the first record to go just after an hour from the start of the test.
func (e *env) wantExpiry() {
	e.t.Helper()
	if e.retainAfter(start.Add(time.Hour).Sub(e.clock.Now())) != 0 {
		e.t.Fatal("the record is deleted within its retention")
	}
	if e.retainAfter(time.Millisecond) == 0 {
		e.t.Fatal("the record outlasts its retention")
	}
}

func TestRetentionCountsFromTheArrival(t *testing.T) {
	for name, meanwhile := range map[string]func(*env){
		"nothing": func(*env) {},
		"restart": func(e *env) { e.reopen(true) },
		"crash": func(e *env) {
			e.reopen(false)
			check(e.t, e.log.Flush(-1)) // it rewrites the records
		},
		"torn tail": func(e *env) {
			e.damage(func(b []byte) []byte { return b[:len(b)-1] })
			check(e.t, e.fs.SetModTime(firstFile(segment.ExtLog), start))
			e.reopen(false)
		},
		"truncation": func(e *env) {
			_, err := e.log.Truncate(1)
			check(e.t, err)
		},
		"repair": func(e *env) {
			intact, err := e.fetch(0)
			check(e.t, err)
			e.flipBit(firstFile(segment.ExtLog), 8*(len(intact)/2-1))
			check(e.t, e.fs.SetModTime(firstFile(segment.ExtLog), start))
			damage, _ := e.examine(0)
			patch, err := damage.Plan(func(int64) ([]byte, error) { return intact, nil })
			check(e.t, err)
			check(e.t, patch.Apply())
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnv(t, keepAnHour)
			e.append(spec{ts: monthAgo.UnixMilli()})
			e.append(spec{ts: monthAgo.UnixMilli()})
			e.clock.Advance(30 * time.Minute)
			meanwhile(e)
			e.wantExpiry()
		})
	}
}

func TestLoweredRetentionPurgesOldTimestamps(t *testing.T) {
	e := newEnv(t, keepAnHour)
	e.append(spec{ts: monthAgo.UnixMilli()})
	e.cfg.RetentionMs = 1000
	if got := e.retainAfter(2 * time.Second); got != 1 {
		t.Errorf("the log starts at %d", got)
	}
}

func TestAppendsDoNotRenewTheRetentionForever(t *testing.T) {
	const perHour = 12
	for _, restarts := range []bool{false, true} {
		e := newEnv(t, keepAnHour)
		for i := range 5 * perHour {
			e.append(spec{ts: monthAgo.UnixMilli()})
			if restarts && i%(perHour/2) == 0 {
				e.reopen(true)
			}
			end := e.log.LogEnd()
			kept := end - e.retainAfter(time.Hour/perHour)
			if n := len(e.log.Local().Segments()); kept < min(end, perHour) || kept > 2*perHour+1 || n > 4 {
				t.Fatalf("restarts: %t: %d of %d records are kept in %d segments", restarts, kept, end, n)
			}
		}
	}
}

func TestPunctualRecordsDoNotRollTheSegment(t *testing.T) {
	e := newEnv(t, keepAnHour)
	for range 5 {
		e.append(spec{ts: e.clock.Now().UnixMilli()})
		e.retainAfter(time.Hour)
	}
	if n := len(e.log.Local().Segments()); n != 1 {
		t.Errorf("%d segments", n)
	}
}

func TestFileTimeInTheFutureDoesNotStopRetention(t *testing.T) {
	e := newEnv(t, keepAnHour)
	e.commitSegment(monthAgo)
	check(t, e.fs.SetModTime(firstFile(segment.ExtLog), start.AddDate(1, 0, 0)))
	e.retainAfter(0)
	e.wantExpiry()
}

func TestRemovedFileDoesNotShortenTheRetention(t *testing.T) {
	e := newEnv(t, keepAnHour)
	e.commitSegment(monthAgo)
	e.retainAfter(0)
	check(t, e.fs.Remove(firstFile(segment.ExtLog)))
	if e.retainAfter(time.Minute) != 0 {
		t.Error("the log start has risen, so the other replicas delete their records")
	}
}

func TestRemovedLastFileDoesNotShortenTheRetention(t *testing.T) {
	e := newEnv(t, keepAnHour)
	e.commitSegment(monthAgo)
	e.retainAfter(0)
	for _, s := range e.log.Local().Segments() {
		check(t, e.fs.Remove(segment.Path(testDir, s.BaseOffset(), segment.ExtLog, "")))
	}
	if e.retainAfter(time.Minute) != 0 {
		t.Error("the log start has risen, although no file tells when the records arrived")
	}
}

// catchUpWith appends what a log has beyond this one, as a follower does that catches up.
func (e *env) catchUpWith(source *Log) {
	e.t.Helper()
	for e.log.LogEnd() < source.LogEnd() {
		read, err := source.Read(e.log.LogEnd(), 1, source.LogEnd(), true)
		check(e.t, err)
		raw, err := read.Regions[0].AppendTo(nil)
		check(e.t, err)
		_, err = e.log.Append(raw, Append{LeaderEpoch: math.MaxInt32, Arrival: read.FindArrival()})
		check(e.t, err)
		read.Release()
	}
}

func TestCopyKeepsTheArrivalOfEachSegment(t *testing.T) {
	source, e := newEnv(t, keepAnHour), newEnv(t, keepAnHour)
	for range 2 {
		source.append(spec{ts: monthAgo.UnixMilli()})
		source.commitSegment(monthAgo)
		source.clock.Advance(20 * time.Minute)
	}
	e.clock.Advance(50 * time.Minute)
	e.catchUpWith(source.log)
	e.wantExpiry()
	if got, n := e.log.LogStart(), len(e.log.Local().Segments()); got != 2 || n != 1 {
		t.Errorf("the copy starts at %d, and has %d segments", got, n)
	}
}

func TestCopyIgnoresAnArrivalInTheFuture(t *testing.T) {
	source, e := newEnv(t, keepAnHour), newEnv(t, keepAnHour)
	source.clock.Advance(24 * time.Hour)
	source.commitSegment(monthAgo)
	e.catchUpWith(source.log)
	e.wantExpiry()
}

func TestLogWorksIfFileTimesCannotBeSet(t *testing.T) {
	source, e := newEnv(t, keepAnHour), newEnv(t, keepAnHour)
	source.commitSegment(monthAgo)
	source.commitSegment(monthAgo)
	refusing := errfs.Wrap(e.fs)
	refusing.Intercept = func(op errfs.Op, _ string) error {
		if op == errfs.ModTime {
			return syscall.EPERM
		}
		return nil
	}
	e.fs = refusing
	e.reopen(true)
	e.clock.Advance(time.Minute)
	e.catchUpWith(source.log)
	_, err := e.log.Truncate(1)
	check(t, err)
	if e.retainAfter(time.Hour) != 0 || e.retainAfter(time.Millisecond) != 1 {
		t.Error("the retention does not count from the copy")
	}
}

func TestLocalRetentionCountsFromTheArrival(t *testing.T) {
	e := newLocalRetentionEnv(t)
	e.commitSegment(monthAgo)
	e.commitSegment(monthAgo)
	e.clock.Advance(time.Minute)
	if u := e.upload(0); u.TimestampMs != monthAgo.UnixMilli() || u.ArrivedMs != start.UnixMilli() {
		t.Errorf("the upload is %+v", u.LocalSegment)
	}
	e.upload(1)
	check(t, e.fs.SetModTime(segment.Path(testDir, 1, segment.ExtLog, ""), start.AddDate(1, 0, 0)))
	e.retainAfter(59 * time.Minute)
	e.want(0, 0)
	e.retainAfter(time.Millisecond)
	e.want(0, 2) // a wrong clock does not fill the disk
}

func TestRetentionCountsFromATimestampAfterTheArrival(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.RetentionMs = (20 * time.Minute).Milliseconds() })
	e.commitSegment(start.Add(40 * time.Minute))
	e.wantExpiry()
}

func TestRecordsWithoutTimestampsExpireByTheirArrival(t *testing.T) {
	e := newEnv(t, keepAnHour)
	e.commitSegment(time.UnixMilli(-1))
	e.wantExpiry()
}

func TestRemovedFileTakesTheArrivalOfTheNextOne(t *testing.T) {
	e := newEnv(t, keepAnHour)
	e.commitSegment(monthAgo)
	e.commitSegment(monthAgo)
	e.retainAfter(0)
	check(t, e.fs.SetModTime(segment.Path(testDir, 1, segment.ExtLog, ""), start.Add(-30*time.Minute)))
	check(t, e.fs.Remove(firstFile(segment.ExtLog)))
	if e.retainAfter(30*time.Minute) != 0 || e.retainAfter(time.Millisecond) != 2 {
		t.Errorf("the log starts at %d", e.log.LogStart())
	}
}

func TestOnlyASegmentThatItsArrivalKeepsIsRolledLate(t *testing.T) {
	const hour, ms = time.Hour, time.Millisecond
	for name, x := range map[string]struct {
		change func(*config.Topic)
		// At the check, the segment is an hour and a millisecond old unless it is younger by some.
		younger, arrivalAge, timestampAge time.Duration
		noTimestamp, restarts, rolls      bool
	}{
		"late":                       {timestampAge: hour + ms, arrivalAge: hour, rolls: true},
		"its timestamp keeps it":     {timestampAge: hour},
		"no timestamp":               {noTimestamp: true},
		"nothing keeps it":           {timestampAge: 2 * hour, arrivalAge: hour + ms},
		"young":                      {timestampAge: 2 * hour, younger: ms},
		"of unknown age":             {timestampAge: 2 * hour, younger: hour, restarts: true, rolls: true},
		"older than segment.ms":      {timestampAge: 2 * hour, younger: ms, change: rollEachMinute, rolls: true},
		"no limit of age":            {timestampAge: 2 * hour, change: func(c *config.Topic) { c.RetentionMs = -1 }},
		"the policy deletes nothing": {timestampAge: 2 * hour, change: compactOnly},
		"suspended":                  {timestampAge: 2 * hour, change: suspendCleanup},
		"mirror":                     {timestampAge: 2 * hour, change: func(c *config.Topic) { c.IsCopy = true }},
	} {
		e := newEnv(t, keepAnHour)
		now := start.Add(hour + ms - x.younger)
		record := spec{ts: now.Add(-x.timestampAge).UnixMilli()}
		if x.noTimestamp {
			record.ts = -1
		}
		e.append(record) // it stays uncommitted, so that it cannot expire
		if x.restarts {
			e.reopen(true)
		}
		if x.change != nil {
			x.change(e.cfg)
		}
		e.clock.Advance(now.Sub(start))
		check(t, e.fs.SetModTime(firstFile(segment.ExtLog), now.Add(-x.arrivalAge)))
		_, err := e.log.Retain(now)
		check(t, err)
		if rolled := e.log.Local().ActiveBase() > 0; rolled != x.rolls {
			t.Errorf("%s: rolled: %t", name, rolled)
		}
	}
}

func rollEachMinute(c *config.Topic) { c.SegmentMs = time.Minute.Milliseconds() }
func compactOnly(c *config.Topic)    { c.CleanupDelete, c.CleanupCompact = false, true }
func suspendCleanup(c *config.Topic) { c.CleanupSuspended = true }

func TestCopyRollsWithItsSourceOnlyIfRecordsExpire(t *testing.T) {
	source := newEnv(t, keepAnHour)
	for range 3 {
		source.append(spec{})
		source.commitSegment(start)
	}
	for retentionMs, want := range map[int64][]int64{1000: {0, 2, 4}, -1: {0}} {
		e := newEnv(t, func(c *config.Topic) { c.RetentionMs = retentionMs })
		e.catchUpWith(source.log)
		var bases []int64
		for _, s := range e.log.Local().Segments() {
			bases = append(bases, s.BaseOffset())
		}
		if !slices.Equal(bases, want) {
			t.Errorf("with retention.ms=%d the segments start at %v", retentionMs, bases)
		}
	}
}

func TestRecordsOfARemovedFileHaveNoArrival(t *testing.T) {
	e := newEnv(t, keepAnHour)
	e.commitSegment(start)
	e.commitSegment(start)
	read, err := e.log.Read(1, 1, 2, true)
	check(t, err)
	defer read.Release()
	if got := read.FindArrival(); got != (Arrival{SegmentBase: 1, TimeMs: start.UnixMilli()}) {
		t.Errorf("got %+v", got)
	}
	check(t, e.fs.Remove(segment.Path(testDir, 1, segment.ExtLog, "")))
	for _, r := range []*ReadResult{&read, {}} {
		if got := r.FindArrival(); got != (Arrival{}) {
			t.Errorf("got %+v", got)
		}
	}
}

func newLocalRetentionEnv(t *testing.T) *tieredEnv {
	e := &tieredEnv{env: newEnv(t, func(c *config.Topic) {
		c.RemoteStorage, c.LocalRetentionMs, c.LocalRetentionBytes = true, time.Hour.Milliseconds(), -1
	})}
	e.attach()
	return e
}

func TestLocalRetentionCountsFromTheLaterTimeThatHasPassed(t *testing.T) {
	for name, x := range map[string]struct{ timestamp, from time.Time }{
		"later timestamp":         {start.Add(time.Minute), start.Add(time.Minute)},
		"timestamp in the future": {start.AddDate(1, 0, 0), start},
		"no timestamp":            {time.UnixMilli(-1), start},
	} {
		t.Run(name, func(t *testing.T) {
			e := newLocalRetentionEnv(t)
			e.commitSegment(x.timestamp)
			e.upload(0)
			e.retainAfter(x.from.Sub(start) + time.Hour)
			e.want(0, 0)
			e.retainAfter(time.Millisecond)
			e.want(0, 1)
		})
	}
}

func TestTieringLearnsBothTimesOfASegment(t *testing.T) {
	e := newLocalRetentionEnv(t)
	e.commitSegment(monthAgo)
	e.clock.Advance(time.Minute)
	e.append(spec{ts: -1})
	e.commitSegment(time.UnixMilli(-1))
	later := e.clock.Now().UnixMilli()
	e.clock.Advance(time.Minute)
	list, err := e.log.Local().Describe()
	check(t, err)
	for i, want := range [][2]int64{{monthAgo.UnixMilli(), start.UnixMilli()}, {later, later}} {
		for _, s := range []LocalSegment{list[i], e.upload(int64(i)).LocalSegment} {
			if got := [2]int64{s.TimestampMs, s.ArrivedMs}; got != want {
				t.Errorf("segment %d has the times %v, want %v", i, got, want)
			}
		}
	}
}

func TestLateRollWaitsForSpaceAndReportsOtherErrors(t *testing.T) {
	for cause, isReported := range map[error]bool{syscall.ENOSPC: false, syscall.EIO: true} {
		e := newEnv(t, keepAnHour)
		e.append(spec{ts: monthAgo.UnixMilli()})
		failing := errfs.Wrap(e.fs)
		e.fs = failing
		e.reopen(true)
		failing.Intercept = func(_ errfs.Op, path string) error {
			if path == segment.Path(testDir, 1, segment.ExtLog, "") {
				return cause
			}
			return nil
		}
		if _, err := e.log.Retain(start); (err != nil) != isReported {
			t.Fatalf("%v: got %v", cause, err)
		}
		failing.Intercept = nil
		if !isReported && (e.retainAfter(0) != 0 || e.log.Local().ActiveBase() != 1) {
			t.Error("the next run has not rolled the segment")
		}
	}
}

func TestDeletedRecordsDoNotWaitForTheirArrivalToAge(t *testing.T) {
	e := newEnv(t, keepAnHour)
	e.append(spec{ts: monthAgo.UnixMilli()})
	e.log.SetHighWatermark(1)
	check(t, e.log.RequestLogStart(1))
	check(t, e.log.CommitLogStart())
	e.retainAfter(0)
	if base := e.log.Local().Segments()[0].BaseOffset(); base != 1 {
		t.Errorf("the first segment starts at %d", base)
	}
}

func TestCopyWithoutAnArrivalDoesNotRoll(t *testing.T) {
	e := newEnv(t, keepAnHour)
	for offset := range int64(2) {
		_, err := e.log.Append(build(spec{at: offset}), Append{Arrival: Arrival{SegmentBase: offset}})
		check(t, err)
	}
	if base := e.log.Local().ActiveBase(); base != 0 {
		t.Errorf("a segment starts at %d", base)
	}
	e.wantExpiry()
}

func TestUploadThatBeginsAfterDamageHasATimestampOrItsArrival(t *testing.T) {
	for timestampMs, want := range map[int64]int64{5: 5, -1: start.UnixMilli()} {
		e := newLocalRetentionEnv(t)
		e.append(spec{})
		e.commitSegment(time.UnixMilli(timestampMs))
		_, err := e.log.SetLogStart(1)
		check(t, err)
		e.flipBit(firstFile(segment.ExtLog), 8*65)
		u, err := e.log.OpenUpload(t.Context(), 0)
		check(t, err)
		u.Close()
		if u.Base != 1 || u.TimestampMs != want || u.ArrivedMs != start.UnixMilli() {
			t.Errorf("the upload is %+v", u.LocalSegment)
		}
	}
}

func TestSegmentWhoseTimestampsAreDamagedNeverGetsOld(t *testing.T) {
	e := newLocalRetentionEnv(t)
	e.append(spec{ts: monthAgo.UnixMilli()})
	e.commitSegment(monthAgo)
	e.stop()
	const magicAt = 16
	e.flipBit(firstFile(segment.ExtLog), 8*(len(build(spec{}))+magicAt)+6)
	e.restart(e.fs)
	list, err := e.log.Local().Describe()
	check(t, err)
	if list[0].TimestampMs != math.MaxInt64 {
		t.Errorf("got %+v", list[0])
	}
}
