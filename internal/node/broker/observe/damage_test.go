package observe

import (
	"errors"
	"testing"

	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/storage"
	"weir/internal/node/storage/storagetest"
)

func TestOnlyAnUnexplainedLogStartCountsAsIncomplete(t *testing.T) {
	const firstBase = 5
	for storedStart, want := range map[int64]int{0: 1, firstBase: 0} {
		o := storagetest.Options("t", 0)
		log := storagetest.Open(t, o)
		if err := errors.Join(log.RestartAt(firstBase), log.Close()); err != nil {
			t.Fatal(err)
		}
		o.Evidence.LogStart = storedStart
		o.Evidence.Inventory = &storage.Inventory{LogStart: storedStart, Segments: []int64{storedStart}}
		r := partitiontest.New(t, storagetest.Open(t, o), partition.Options{Clock: o.Clock})

		if got := countIncomplete(func(visit func(*partition.Replica)) { visit(r) }); got != want {
			t.Errorf("with the stored log start %d: got %d incomplete replicas, want %d", storedStart, got, want)
		}
	}
}
