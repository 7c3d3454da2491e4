package memfs

import (
	"os"
	"testing"

	"weir/internal/common/base/vfs"
)

func TestFlipBitOutlastsSyncAndPowerCut(t *testing.T) {
	f := New()
	must(t, vfs.WriteFileAtomic(f, "/x", []byte("a")))
	h, err := f.Open("/x", os.O_RDWR, 0)
	must(t, err)
	_, err = h.WriteAt([]byte("a"), 1)
	must(t, err)
	before, err := h.Stat()
	must(t, err)
	must(t, f.FlipBit("/x", 0, 1))
	must(t, f.FlipBit("/x", 1, 2))
	must(t, h.Sync())
	for _, disk := range []*FS{f, f.Crash(nil)} {
		raw, err := vfs.ReadFile(disk, "/x")
		must(t, err)
		after, err := disk.Stat("/x")
		must(t, err)
		if string(raw) != "ce" || !after.ModTime().Equal(before.ModTime()) {
			t.Errorf("got %q of %v, want \"ce\" of %v", raw, after.ModTime(), before.ModTime())
		}
	}
	if f.FlipBit("/x", 2, 0) == nil {
		t.Error("a bit beyond the end was flipped")
	}
}
