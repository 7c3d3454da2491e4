package replication

import (
	"sync/atomic"
	"testing"
)

// A broker outside the ISR cannot take over. It may well be down, and then each round of requests would wait for it.
func TestNearlyFullDiskAsksOnlyBrokersInSyncForTheirRoom(t *testing.T) {
	d := newReplicatedCrampedDisk(t, "2", self, 2)
	var requests [4]atomic.Int32 // by broker
	d.e.o.Connect = func(broker int32, _ string) Peer {
		requests[broker].Add(1)
		return roomyPeer{room: smallVolume / 2}
	}
	d.fill()
	if inSync, outOfSync := requests[2].Load(), requests[3].Load(); inSync == 0 || outOfSync > 0 {
		t.Errorf("the broker in sync got %d requests, and the other got %d", inSync, outOfSync)
	}
}
