package storage

import (
	"errors"
	"os"
	"testing"
)

func TestReadDoesNotSkipABatchWhoseLengthIsDamagedInUse(t *testing.T) {
	e := newEnv(t, nil)
	for range 20 {
		e.append(spec{})
	}
	f, err := e.fs.Open(testDir+"/00000000000000000000.log", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt([]byte{1}, 8)
	if err := errors.Join(err, f.Close(), e.log.Roll()); err != nil {
		t.Fatal(err)
	}
	e.append(spec{})
	r, err := e.log.Read(0, 1<<20, e.log.LogEnd(), true)
	defer r.Release()
	if corrupt, ok := errors.AsType[*CorruptError](err); !ok || corrupt.File != "00000000000000000000.log" {
		t.Fatalf("read from offset %d: %v", r.FirstBatchOffset, err)
	}
}
