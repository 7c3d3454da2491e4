package segment

import (
	"errors"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
)

func TestFlushCoversAWriteThatRacedAnEarlierSync(t *testing.T) {
	mem := memfs.New()
	f := errfs.Wrap(mem)
	s, err := Create(Options{FS: f, Dir: NewDir("/"), IndexIntervalBytes: 4096, MaxIndexBytes: 1 << 20})
	if err := errors.Join(err, mem.SyncDir("/")); err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(1, nil, []byte("x"), nil)
	var earlier error
	f.Set(errfs.Rule{Op: errfs.Write, Path: "*.log", Count: 1, Before: func() { earlier = s.log.sync() }})
	_, err = s.Append(b.Build(), 0)
	if err := errors.Join(earlier, err, s.Flush()); err != nil {
		t.Fatal(err)
	}
	if left, err := vfs.ReadFile(mem.Crash(nil), s.LogPath()); err != nil || int64(len(left)) != s.Size() {
		t.Errorf("flushed %d bytes, %d survive a power cut: %v", s.Size(), len(left), err)
	}
}
