package clockguard

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/clock"
)

const (
	day         = 24 * time.Hour
	month       = 30 * day
	self  int32 = 1
	other int32 = 2
)

// rig is one node. Its manual clock is the true time.
type rig struct {
	*Guard
	t       *testing.T
	truth   *clock.Manual
	wall    *clock.Skewed
	logs    bytes.Buffer
	maxSkew time.Duration
	resigns int
}

// start starts a node whose clock is ahead by skew, after a stop of the given length.
func start(t *testing.T, skew, stopped time.Duration) *rig {
	r := &rig{t: t, truth: clock.NewManual(clock.Skew(time.UnixMilli(1_800_000_000_000), 0)), maxSkew: DefaultMaxSkew}
	r.wall = &clock.Skewed{Clock: r.truth}
	r.wall.StepWall(skew)
	r.Guard = New(Options{
		NodeID: self, Clock: r.wall, Logger: slog.New(slog.NewTextHandler(&r.logs, nil)), MaxSkew: func() time.Duration { return r.maxSkew },
	})
	if got := r.DeletionTime().UnixMilli(); got != 0 {
		t.Fatalf("deletion time before the first batch is %d", got)
	}
	r.ObserveBatch(NoAuthor, r.now().Add(-stopped).UnixMilli())
	return r
}

func (r *rig) now() time.Time { return r.truth.Now() }

// run lets d pass while a controller whose clock is ahead by skew writes batches. NoAuthor writes none.
func (r *rig) run(d time.Duration, controller int32, skew time.Duration) {
	tick := min(d/10, time.Minute)
	for range d / tick {
		r.truth.Advance(tick)
		if controller != NoAuthor {
			r.ObserveBatch(controller, r.now().Add(skew).UnixMilli())
		}
		if r.Check(controller == self) {
			r.resigns++
		}
	}
}

func (r *rig) want(state State, deletion time.Time) {
	r.t.Helper()
	if v := r.Verdict(); v.State != state || v.DeletionMs != deletion.UnixMilli() {
		r.t.Fatalf("%s and off by %d ms, want %s", v.State, v.DeletionMs-deletion.UnixMilli(), state)
	}
}

func (r *rig) wantLog(text string, times int) {
	r.t.Helper()
	if n := strings.Count(r.logs.String(), text); n != times {
		r.t.Fatalf("%q is logged %d times, want %d:\n%s", text, n, times, &r.logs)
	}
}

func TestJumpSuspendsUntilTheClockReturns(t *testing.T) {
	for _, controller := range []int32{self, other, NoAuthor} {
		r := start(t, 0, 0)
		r.run(time.Minute, controller, 0)
		r.wall.StepWall(DefaultMaxSkew)
		r.want(Trusted, r.now().Add(DefaultMaxSkew))
		r.wall.StepWall(month)
		before := r.now()
		r.want(Stepped, before)
		r.run(time.Hour, controller, 0)
		r.want(Stepped, before)
		r.wall.StepWall(-month - DefaultMaxSkew)
		r.run(time.Minute, controller, 0)
		r.want(Trusted, r.now())
		r.wantLog(`level=WARN msg="the wall clock has jumped`, 1)
		r.wantLog("trusted again", 1)
	}
}

func TestWrongClockIsIgnoredBeyondTheHold(t *testing.T) {
	r := start(t, 0, 0)
	r.run(time.Minute, other, 0)
	r.wall.StepWall(month)
	before := r.now()
	r.want(Stepped, before)
	r.run(2*day, other, 0)
	r.want(Skewed, r.now())
	r.wall.StepWall(-month)
	r.want(Trusted, r.now())
}

func TestLastingSkewDeletesByTheEarlierClock(t *testing.T) {
	const drift = DefaultMaxSkew + time.Minute
	for _, c := range []struct{ own, controller time.Duration }{{drift, 0}, {-drift, 0}, {0, drift}, {0, -drift}} {
		r := start(t, c.own, 0)
		r.run(8*day, other, c.controller)
		r.want(Skewed, r.now().Add(min(c.own, c.controller)))
	}
}

func TestSecondWrongClockDoesNotAdvanceDeletion(t *testing.T) {
	r := start(t, month, 0)
	r.run(time.Minute, other, 0)
	r.run(2*day, other, 2*month)
	r.want(Skewed, r.now())
}

func TestStartWithAWrongClock(t *testing.T) {
	r := start(t, month, time.Second)
	r.want(Unconfirmed, r.now().Add(-time.Second))
	r.run(10*time.Second, other, 0)
	if v := r.Verdict(); v.State != Skewed || v.Controller != other || v.AheadMs != month.Milliseconds() || v.DeletionMs > r.now().UnixMilli() {
		t.Fatalf("%+v", v)
	}
	r.wantLog(`level=WARN msg="the wall clock differs`, 1)
	r.run(30*time.Minute, self, month) // being elected proves nothing
	r.want(Skewed, r.now())
	if r.resigns != 1 {
		t.Fatalf("resigned %d times", r.resigns)
	}
}

func TestSingleNodeAfterAGap(t *testing.T) {
	r := start(t, month, 0)
	r.run(day-time.Minute, self, month)
	r.want(Unconfirmed, r.now())
	r.wantLog(`level=WARN msg="the wall clock is far`, 1)
	r.run(time.Minute, self, month)
	r.want(Trusted, r.now().Add(month))

	r = start(t, 0, time.Hour)
	r.run(59*time.Minute, self, 0)
	r.want(Unconfirmed, r.now().Add(-time.Hour))
	r.run(time.Minute, self, 0)
	r.want(Trusted, r.now())
	r.wantLog("WARN", 0)
}

func TestBacklogIsNoEvidence(t *testing.T) {
	r := start(t, 0, month)
	r.run(10*time.Second, other, 0)
	r.want(Trusted, r.now())
	old := r.now()
	r.run(time.Hour, NoAuthor, 0)
	for i := range 100 {
		r.truth.Advance(100 * time.Millisecond)
		r.ObserveBatch(other, old.Add(time.Duration(i)*time.Second).UnixMilli())
		r.want(Trusted, r.now())
	}
	r.wantLog("level=", 0)
}

func TestClocksThatStepTogetherAreHeld(t *testing.T) {
	r := start(t, 0, 0)
	r.run(time.Minute, other, 0)
	r.run(time.Minute, other, month)
	r.wall.StepWall(month)
	before := r.now()
	r.want(Stepped, before)
	r.run(day-time.Minute, other, month)
	r.want(Stepped, before)
	r.run(time.Minute, other, month)
	r.want(Trusted, r.now().Add(month))
}

func TestStepOntoAWrongBatchIsHeld(t *testing.T) {
	r := start(t, 0, 0)
	r.ObserveBatch(other, r.now().Add(month).UnixMilli())
	r.wall.StepWall(month)
	r.want(Stepped, r.now())
}

func TestSuspensionEndsInAnIdleCluster(t *testing.T) {
	r := start(t, 0, 0)
	r.run(time.Minute, other, 0)
	r.wall.StepWall(time.Hour)
	before := r.now()
	r.want(Stepped, before)
	r.run(2*time.Hour, NoAuthor, 0)
	r.want(Skewed, r.now())
	r.run(day, NoAuthor, 0)
	r.want(Trusted, r.now().Add(time.Hour))
}

func TestLaptopThatSleepsEveryNightStillDeletes(t *testing.T) {
	r := start(t, 0, 0)
	for range 10 {
		r.wall.StepWall(16 * time.Hour)
		r.run(8*time.Hour, self, 0)
		if v := r.Verdict(); v.State != Stepped || v.WallMs-v.DeletionMs > (3*day).Milliseconds() {
			t.Fatalf("%+v", v)
		}
	}
}

func TestSlowClockDoesNotStampOldTimes(t *testing.T) {
	for name, slow := range map[string]func() *rig{
		"stepped": func() *rig { r := start(t, 0, 0); r.run(time.Minute, self, 0); r.wall.StepWall(-month); return r },
		"alone":   func() *rig { return start(t, -month, 0) },
		"skewed":  func() *rig { r := start(t, -month, 0); r.run(time.Minute, other, 0); return r },
	} {
		r := slow()
		if got := r.Bounds().StampMs(r.wall.Now()); got != r.now().UnixMilli() {
			t.Errorf("%s: stamps are off by %d ms", name, got-r.now().UnixMilli())
		}
		r.wall.StepWall(month)
		r.want(Trusted, r.now())
	}
}

func TestControllerInDoubtResignsRarely(t *testing.T) {
	r := start(t, 0, 0)
	r.run(time.Hour, self, 0)
	r.wall.StepWall(month)
	for _, c := range []struct {
		d          time.Duration
		controller int32
		resigns    int
	}{{9 * time.Minute, self, 0}, {50 * time.Minute, self, 1}, {time.Hour, self, 2}, {time.Minute, other, 2}, {3 * time.Hour, self, 2}} {
		if r.run(c.d, c.controller, month); r.resigns != c.resigns {
			t.Fatalf("%+v: resigned %d times", c, r.resigns)
		}
	}
}

func TestLargerToleranceEndsASuspension(t *testing.T) {
	r := start(t, 0, 0)
	r.run(time.Minute, other, 0)
	r.wall.StepWall(time.Hour)
	r.want(Stepped, r.now())
	r.maxSkew = 2 * time.Hour
	r.want(Trusted, r.now().Add(time.Hour))
}
