// Package storagetest opens real logs in memory, for tests. Package partitiontest builds replicas on them.
package storagetest

import (
	"log/slog"
	"math"
	"path/filepath"
	"testing"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/node/storage"
	"weir/internal/node/storage/journal"
)

// Config returns the configuration of a topic that keeps all records, accepts any timestamp, and neither rolls nor
// flushes as time passes.
func Config() *config.Topic {
	return &config.Topic{
		SegmentBytes:         1 << 20,
		SegmentMs:            math.MaxInt64,
		SegmentIndexBytes:    1 << 20,
		IndexIntervalBytes:   4096,
		CleanupDelete:        true,
		RetentionMs:          -1,
		RetentionBytes:       -1,
		FileDeleteDelayMs:    60_000,
		FlushMessages:        math.MaxInt64,
		FlushMs:              math.MaxInt64,
		MaxMessageBytes:      1 << 20,
		MinInsyncReplicas:    1,
		CompressionType:      "producer",
		TimestampType:        "CreateTime",
		TimestampBeforeMaxMs: math.MaxInt64,
		TimestampAfterMaxMs:  math.MaxInt64,
	}
}

// Options describes a log below /data on a new file system, after a clean shutdown.
func Options(topic string, partition int32) storage.Options {
	return storage.Options{
		FS:        memfs.New(),
		Dir:       "/data/" + storage.DirName(topic, partition),
		Topic:     topic,
		Partition: partition,
		Config:    Config(),
		Clock:     clock.System{},
		Evidence:  storage.Evidence{HadCleanShutdown: true},
	}
}

// Open opens a log, or ends the test.
func Open(t testing.TB, o storage.Options) *storage.Log {
	t.Helper()
	log, err := storage.Open(o)
	if err != nil {
		t.Fatalf("opening the log in %s: %v", o.Dir, err)
	}
	return log
}

// OpenJournal opens a new journal in the log directory of a log, or ends the test.
func OpenJournal(t testing.TB, o storage.Options) *journal.Journal {
	t.Helper()
	dir := filepath.Dir(o.Dir)
	if err := o.FS.MkdirAll(dir, vfs.DirMode); err != nil {
		t.Fatal(err)
	}
	j, _, err := journal.Open(journal.Options{
		FS: o.FS, Dir: dir, MetadataLog: filepath.Join(dir, "metadata"), Clock: o.Clock, Rand: rng.New(1),
		Logger: slog.New(slog.DiscardHandler), Incomplete: func() error { return nil },
	})
	if err != nil {
		t.Fatalf("opening the journal in %s: %v", dir, err)
	}
	return j
}
