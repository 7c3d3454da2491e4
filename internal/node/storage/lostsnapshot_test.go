package storage

import (
	"path"
	"testing"
)

func TestCleanLogWithoutSnapshotKnowsItsProducers(t *testing.T) {
	e := newEnv(t, nil)
	e.append(spec{id: 1, n: 3})
	if err := e.log.Close(); err != nil {
		t.Fatal(err)
	}
	e.checkpoint()
	if err := e.fs.Remove(path.Join(testDir, "00000000000000000003.snapshot")); err != nil {
		t.Fatal(err)
	}
	e.clean = true
	e.open()
	if r := e.append(spec{id: 1, n: 3}); !r.Duplicate {
		t.Errorf("a retried batch is written again: %+v", r)
	}
}
