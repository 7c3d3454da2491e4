package quorum

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/controller"
)

func TestFencingIsNotLeftOverFromAnOutageOfTheQuorum(t *testing.T) {
	for _, hasMajority := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			w := newNet(t)
			var all []*member
			for id := range int32(3) {
				all = append(all, w.start(id+1, cluster, newDisk(t)))
			}
			mustRegister(t, all[0], 8)
			active := leader(t, all...)
			broker := (&node{Node: active.Node}).addBroker(t, 7)
			followers := others(all, active)
			w.stop(followers[0])
			defer w.stop(active)
			if hasMajority {
				defer w.stop(followers[1])
			} else {
				w.stop(followers[1])
			}
			time.Sleep(600 * time.Millisecond) // the shortest silence, in which the controller writes an idle record
			synctest.Wait()

			end := active.log.LogEnd()
			silent := []controller.SilentBroker{{BrokerRef: broker, AtMs: clock.Millis(time.Now())}}
			done := make(chan error, 1)
			active.FenceSilent(silent, func(err error) { done <- err })
			synctest.Wait()
			wrote := active.log.LogEnd() > end
			if err := <-done; wrote != hasMajority || (err == nil) != hasMajority {
				t.Errorf("with a majority %t: wrote a fencing %t, error %v", hasMajority, wrote, err)
			}
		})
	}
}
