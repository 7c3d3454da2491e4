package quorum

import (
	"testing"
	"testing/synctest"
	"time"
)

// requireContact samples for a virtual duration.
func requireContact(t *testing.T, d time.Duration, want bool, members ...*member) {
	t.Helper()
	const step = 10 * time.Millisecond
	for range d / step {
		for _, m := range members {
			if m.HearsController() != want {
				t.Errorf("node %d hears the controller: %t", m.id, !want)
				return
			}
		}
		time.Sleep(step)
	}
}

func TestContactWithTheController(t *testing.T) {
	for _, losesLeader := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			w := newNet(t)
			var all []*member
			for id := range int32(4) {
				all = append(all, w.start(id+1, cluster, newDisk(t)))
			}
			active := leader(t, all...)
			followers, observer := others(all[:3], active), all[3]
			time.Sleep(2 * maxSilence)
			requireContact(t, 3*maxSilence, true, all...)
			w.stop(followers[0])
			requireContact(t, 3*maxSilence, true, active, followers[1], observer)

			stopped, left := followers[1], active // the observer's fetches are no majority
			if losesLeader {
				stopped, left = active, observer
			}
			w.stop(stopped)
			time.Sleep(maxSilence)
			requireContact(t, 5*maxSilence, false, left)
			for _, m := range others(others(all, stopped), followers[0]) {
				w.stop(m)
			}
		})
	}
}
