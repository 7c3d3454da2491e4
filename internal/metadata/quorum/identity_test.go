package quorum

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/network/peer/peertest"
)

// Connections that were made while the addresses were mixed up must not outlive that.
func TestQuorumFormsOnceSwappedAddressesAreRight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		var all []*member
		for id := range int32(3) {
			all = append(all, w.start(id+1, cluster, newDisk(t)))
		}
		synctest.Wait()
		for i, m := range all {
			w.Set(m.addr, peertest.Serves(all[(i+1)%len(all)].serve))
		}
		w.HangUpAll()
		time.Sleep(30 * time.Second) // synctest's clock
		for _, m := range all {
			if m.Active() {
				t.Errorf("node %d leads with the votes of the wrong nodes", m.id)
			}
			w.Set(m.addr, peertest.Serves(m.serve))
		}
		leader(t, all...)
		for _, m := range all {
			if _, err := m.Do(t.Context(), registration(10+m.id)); err != nil {
				t.Errorf("through node %d: %v", m.id, err)
			}
		}
		for _, m := range all {
			w.stop(m)
		}
	})
}
