package replication

import (
	"sync"

	"weir/internal/node/metadata/image"
)

// stripedLock is a sync.RWMutex for the map of replicas, in which requests look up each of their partitions. All readers of one
// RWMutex write to one cache line, and queue behind a writer that waits for a walk over the map. So a lookup takes only the stripe
// of its key, and a writer takes all.
type stripedLock struct {
	walks   sync.RWMutex // for the other readers; a writer takes it first
	writes  uint64       // counts calls of Lock; RLock suffices to read it
	stripes [64]struct {
		_ [104]byte // processors fetch cache lines in pairs
		sync.RWMutex
	}
}

func (l *stripedLock) stripeOf(k image.PartitionID) *sync.RWMutex {
	return &l.stripes[(uint(k.Topic[15])+uint(k.Partition))%uint(len(l.stripes))].RWMutex
}

// RLock excludes writers.
func (l *stripedLock) RLock() { l.walks.RLock() }

// RUnlock undoes RLock.
func (l *stripedLock) RUnlock() { l.walks.RUnlock() }

// Lock excludes everyone else.
func (l *stripedLock) Lock() {
	l.walks.Lock()
	l.writes++
	for i := range l.stripes {
		l.stripes[i].Lock()
	}
}

// Unlock undoes Lock.
func (l *stripedLock) Unlock() {
	for i := range l.stripes {
		l.stripes[i].Unlock()
	}
	l.walks.Unlock()
}
