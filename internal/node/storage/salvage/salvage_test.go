package salvage

import (
	"bytes"
	"log/slog"
	"math"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestCopiesAreExactBoundedAndExpire(t *testing.T) {
	disk, now, logger := memfs.New(), clock.NewManual(time.UnixMilli(1_700_000_000_000)), slog.New(slog.DiscardHandler)
	foreign := "/d/t-0." + strings.Repeat("a", 32) + "-stray"
	check(t, disk.MkdirAll(foreign, 0o755))
	topic := &config.Topic{SegmentBytes: 220, SegmentMs: math.MaxInt64, SegmentIndexBytes: 1 << 10, MaxMessageBytes: 220}
	topic.FlushMessages, topic.FlushMs = math.MaxInt64, math.MaxInt64
	log, err := storage.Open(storage.Options{FS: disk, Dir: "/d/t-0", Topic: "t", Config: topic, Clock: now, Logger: logger})
	check(t, err)
	var written [][]byte
	for i := range 10 {
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(1, nil, []byte{byte(i)}, nil)
		written = append(written, b.Build())
		_, err := log.Append(written[i], storage.Append{Assign: true, TxnVersion: -1})
		check(t, err)
	}
	log.SetHighWatermark(5)
	restart := func() *Store {
		return &Store{FS: disk, Now: now.Now, Logger: logger, Limit: int64(10*len(written[0]) + 30)}
	}
	keep := func(from, wantEnd int64) {
		t.Helper()
		c, err := restart().Keep(log, "t", 0, from, false)
		check(t, err)
		files, err := disk.ReadDir(c.Path)
		check(t, err)
		var kept []byte
		for _, f := range files[1:] { // after the note
			raw, err := vfs.ReadFile(disk, filepath.Join(c.Path, f.Name()))
			check(t, err)
			kept = append(kept, raw...)
		}
		if c.KeptEnd != wantEnd || c.Committed != 5-from || !bytes.Equal(kept, bytes.Join(written[from:wantEnd], nil)) {
			t.Fatalf("%+v holds %d bytes, want the batches %d to %d", c, len(kept), from, wantEnd-1)
		}
	}
	keep(2, 10)
	now.Advance(Retention)
	check(t, restart().Expire("/d", now.Now()))
	keep(3, 5)
	keep(4, 4)
	now.Advance(time.Second)
	check(t, restart().Expire("/d", now.Now()))
	keep(5, 10)
	if copies, err := restart().List("/d"); err != nil || len(copies) != 3 {
		t.Errorf("copies: %+v, %v", copies, err)
	}
	now.Advance(2 * Retention)
	check(t, restart().Expire("/d", now.Now()))
	if c, err := restart().Keep(log, "t", 0, 0, true); err != nil || c.KeptEnd != 5 {
		t.Errorf("a log that is fetched again takes more or less than half of the limit: %+v, %v", c, err)
	}
	_, err = disk.Stat(foreign)
	check(t, err)
}
