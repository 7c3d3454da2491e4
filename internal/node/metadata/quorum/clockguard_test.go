package quorum

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clockguard"
	"weir/test/harness/testseed"
)

func runChecks(d time.Duration, all []*member) {
	for range d / time.Second {
		time.Sleep(time.Second)
		for _, m := range all {
			m.CheckClock()
		}
	}
}

// restartWithWrongLeader restarts three voters, and makes the one whose clock is then a month ahead their leader.
func restartWithWrongLeader(t *testing.T, w *netw) (all []*member, wrong *member) {
	for id := range int32(3) {
		all = append(all, w.start(id+1, cluster, newDisk(t)))
	}
	wrong = leader(t, all...)
	runChecks(5*time.Second, all)
	for _, m := range all {
		if v := m.o.ClockGuard.Verdict(); v.State != clockguard.Trusted {
			t.Errorf("node %d: %+v", m.id, v)
		}
	}
	for _, m := range all {
		w.stop(m)
	}
	w.skews = map[int32]time.Duration{wrong.id: 30 * 24 * time.Hour}
	for i, m := range all {
		all[i] = w.start(m.id, cluster, m.fs)
	}
	wrong = all[wrong.id-1]
	for active := leader(t, all...); active != wrong; active = leader(t, all...) {
		if err := active.Resign(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return all, wrong
}

func stopAll(w *netw, all []*member) {
	for _, m := range all {
		w.stop(m)
	}
}

func TestReelectedControllerDoesNotConfirmItsOwnClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		all, wrong := restartWithWrongLeader(t, w)
		rest := others(all, wrong)
		stopAll(w, rest)
		time.Sleep(10 * time.Second) // its last batches stay uncommitted
		back := []*member{wrong, w.start(rest[0].id, cluster, rest[0].fs)}
		defer stopAll(w, back)
		if leader(t, back...) != wrong {
			t.Fatal("the longer log has lost the election")
		}
		runChecks(5*time.Second, back)
		if v := wrong.o.ClockGuard.Verdict(); v.State == clockguard.Trusted || v.DeletionMs > time.Now().UnixMilli() {
			t.Errorf("it deletes by its own clock: %+v", v)
		}
	})
}

func TestControllerThatStartsWithAWrongClockFindsOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		all, wrong := restartWithWrongLeader(t, w)
		defer stopAll(w, all)
		for _, d := range []time.Duration{9 * time.Minute, 2 * time.Minute} {
			runChecks(d, all)
			if v := wrong.o.ClockGuard.Verdict(); v.DeletionMs > time.Now().UnixMilli() {
				t.Errorf("it deletes by its own clock: %+v", v)
			}
		}
		if v := wrong.o.ClockGuard.Verdict(); wrong.Active() || v.State != clockguard.Skewed {
			t.Errorf("active: %t, %+v", wrong.Active(), v)
		}
	})
}

func TestRestartedControllerDoesNotConfirmItsOwnClock(t *testing.T) {
	for _, snapshot := range testseed.Scale([]bool{true}, []bool{false, true}) {
		synctest.Test(t, func(t *testing.T) {
			w := newNet(t)
			all, wrong := restartWithWrongLeader(t, w)
			defer func() { stopAll(w, all) }()
			for restart := range 2 {
				runChecks(5*time.Second, all)
				if snapshot {
					wrong.writeSnapshot(wrong.Images().Image())
				}
				rest := others(all, wrong)
				stopAll(w, rest)
				time.Sleep(10 * time.Second) // its log becomes the longest
				w.stop(wrong)
				wrong = w.start(wrong.id, cluster, wrong.fs)
				all = []*member{wrong, w.start(rest[0].id, cluster, rest[0].fs)}
				if leader(t, all...) != wrong {
					t.Fatal("the longer log has lost the election")
				}
				runChecks(5*time.Second, all)
				if v := wrong.o.ClockGuard.Verdict(); v.State == clockguard.Trusted || v.DeletionMs > time.Now().UnixMilli() {
					t.Errorf("snapshot %t, restart %d: it deletes by its own clock: %+v", snapshot, restart, v)
				}
			}
			runChecks(11*time.Minute, all)
			if v := wrong.o.ClockGuard.Verdict(); v.State != clockguard.Skewed {
				t.Errorf("snapshot %t: it has not heard another controller: %+v", snapshot, v)
			}
		})
	}
}

func TestRestartedHealthyQuorumTrustsItsClocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		var all []*member
		for id := range int32(3) {
			all = append(all, w.start(id+1, cluster, newDisk(t)))
		}
		first := leader(t, all...)
		runChecks(5*time.Second, all)
		rest := others(all, first)
		stopAll(w, rest)
		time.Sleep(10 * time.Second) // its log becomes the longest
		w.stop(first)
		all = []*member{w.start(first.id, cluster, first.fs), w.start(rest[0].id, cluster, rest[0].fs)}
		defer stopAll(w, all)
		leader(t, all...)
		runChecks(time.Second, all)
		if v := all[1].o.ClockGuard.Verdict(); v.State != clockguard.Trusted {
			t.Errorf("the follower: %+v", v)
		}
		runChecks(11*time.Minute, all)
		if v := all[0].o.ClockGuard.Verdict(); v.State != clockguard.Trusted {
			t.Errorf("the former leader: %+v", v)
		}
	})
}
