package replication

import (
	"sync"
	"testing"

	"weir/internal/node/metadata/image"
)

func TestStripedLock(t *testing.T) {
	var l stripedLock
	l.Lock()
	seen := map[*sync.RWMutex]bool{}
	for p := range int32(len(l.stripes)) {
		stripe := l.stripeOf(image.PartitionID{Topic: t1, Partition: p})
		if seen[stripe] || stripe.TryRLock() {
			t.Fatalf("partition %d shares a stripe, or can be looked up beside a writer", p)
		}
		seen[stripe] = true
	}
	if l.walks.TryRLock() {
		t.Fatal("a walk runs beside a writer")
	}
	l.Unlock()
	for stripe := range seen {
		if !stripe.TryRLock() {
			t.Fatal("a stripe stays locked")
		}
	}
}

func TestLookupDoesNotQueueBehindAWalk(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, self, 0, dirA, self))
	e.mu.walks.Lock() // as far as a writer gets while a walk runs
	defer e.mu.walks.Unlock()
	if _, err := e.Replica(t1, 0); err != nil {
		t.Error(err)
	}
}
