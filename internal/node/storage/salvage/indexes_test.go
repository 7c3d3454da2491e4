package salvage

import (
	"log/slog"
	"math"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/segment"
)

// indexlessFS fails to create offset indexes.
type indexlessFS struct{ vfs.FS }

func (f indexlessFS) Open(name string, flag int, perm os.FileMode) (vfs.File, error) {
	if strings.HasSuffix(name, segment.ExtIndex) {
		return nil, syscall.ENOSPC
	}
	return f.FS.Open(name, flag, perm)
}

// keepTail copies the last two of three records through the file system that wrap returns.
func keepTail(t *testing.T, wrap func(vfs.FS) vfs.FS) (*Store, Copy) {
	t.Helper()
	disk, now, logger := memfs.New(), clock.NewManual(time.UnixMilli(1_700_000_000_000)), slog.New(slog.DiscardHandler)
	check(t, disk.MkdirAll("/d", 0o755))
	topic := &config.Topic{SegmentBytes: 1 << 20, SegmentMs: math.MaxInt64, SegmentIndexBytes: 1 << 10}
	topic.MaxMessageBytes, topic.FlushMessages, topic.FlushMs = 220, math.MaxInt64, math.MaxInt64
	options := storage.Options{FS: disk, Dir: "/d/t-0", Topic: "t", Config: topic, Clock: now, Logger: logger}
	log, err := storage.Open(options)
	check(t, err)
	for range 3 {
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(1, nil, []byte("v"), nil)
		_, err := log.Append(b.Build(), storage.Append{Assign: true, TxnVersion: -1})
		check(t, err)
	}
	s := &Store{FS: wrap(disk), Now: now.Now, Logger: logger, Limit: 1 << 20}
	c, err := s.Keep(log, "t", 0, 1, false)
	check(t, err)
	if c.KeptEnd != 3 {
		t.Fatalf("the copy is incomplete: %+v", c)
	}
	_, err = disk.Stat(segment.Path(c.Path, 1, segment.ExtLog, ""))
	check(t, err)
	return s, c
}

func TestCopiedSegmentHasAnEmptyIndex(t *testing.T) {
	s, c := keepTail(t, func(disk vfs.FS) vfs.FS { return disk })
	index, err := s.FS.Stat(segment.Path(c.Path, 1, segment.ExtIndex, ""))
	check(t, err)
	if index.Size() != 0 {
		t.Errorf("the index has %d bytes", index.Size())
	}
}

// Earlier releases made all copies without indexes.
func TestCopyWithoutIndexIsKeptAndExpires(t *testing.T) {
	s, c := keepTail(t, func(disk vfs.FS) vfs.FS { return indexlessFS{disk} })
	expiry, expires := FindExpiry(s.FS, c.Path)
	if !expires {
		t.Fatal("the copy does not expire")
	}
	restarted := &Store{FS: s.FS, Logger: s.Logger}
	for _, now := range []time.Time{expiry, expiry.Add(time.Second)} {
		check(t, restarted.Expire("/d", now))
		exists, err := vfs.Exists(s.FS, c.Path)
		check(t, err)
		if exists == now.After(expiry) {
			t.Errorf("%v after its expiry, the copy exists: %v", now.Sub(expiry), exists)
		}
	}
}
