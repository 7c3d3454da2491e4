package metalog

import (
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
)

// No CRC covers the leader epoch, and without the hint nothing says how much of the log is committed.
func TestFlippedEpochAboveTheSnapshotIsRefused(t *testing.T) {
	s := newSnapshotted(t, 1<<20, 2, 2)
	n := open(t, s.disk, nil)
	n.poll() // the log now ends with the batch that opens an epoch
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	if err := s.disk.Remove(n.hintPath()); err != nil {
		t.Fatal(err)
	}
	if err := s.disk.SyncVolume("meta"); err != nil {
		t.Fatal(err)
	}
	raw, err := vfs.ReadFile(s.disk, testSegment)
	if err != nil {
		t.Fatal(err)
	}
	const epochAt = 12
	for at := s.covered; at < int64(len(raw)); {
		b, _, err := batch.Next(raw[at:])
		if err != nil {
			t.Fatal(err)
		}
		for bit := range int64(32) {
			disk := s.disk.Crash(rng.New(1))
			if err := disk.FlipBit(testSegment, at+epochAt+bit/8, uint(bit%8)); err != nil {
				t.Fatal(err)
			}
			if _, err := Open(options(disk, n.clock)); err == nil {
				t.Errorf("opens with bit %d flipped in the epoch of offset %d", bit, b.BaseOffset())
			}
		}
		at += int64(b.Len())
	}
}
