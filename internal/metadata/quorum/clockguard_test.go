package quorum

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/clockguard"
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
