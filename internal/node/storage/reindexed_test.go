package storage

import (
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/memfs"
)

// No flush of records covers a segment below the recovery point, and the next start does not read it again.
func TestRebuiltIndexOfFlushedRecordsSurvivesAPowerCut(t *testing.T) {
	must := func(t *testing.T, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, rebuild := range map[string]func(*testing.T, *env){
		"active segment": func(t *testing.T, e *env) {
			e.reopen(false)
			must(t, e.log.Roll())
		},
		"older segment": func(t *testing.T, e *env) {
			must(t, e.log.Roll())
			e.write("00000000000000000000.index", "torn")
			e.reopen(false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnv(t, nil)
			abortOne(e, 0)
			must(t, e.log.Flush(-1))
			e.checkpoint()
			rebuild(t, e)
			e.append(spec{})
			must(t, e.log.Flush(-1))
			e.log.Abandon()
			disk := e.fs.(*memfs.FS)
			for seed := range uint64(20) {
				e.fs = disk.Crash(rng.New(seed))
				e.open()
				if aborted, err := e.log.Local().AbortedTransactions(0, e.log.LogEnd()); err != nil || len(aborted) != 1 {
					t.Fatalf("seed %d: aborted transactions %v, error %v", seed, aborted, err)
				}
				e.log.Abandon()
			}
		})
	}
}
