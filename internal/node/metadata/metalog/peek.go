package metalog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/storage/segment"
)

// Peek visits the records of the newest snapshot and of the log after it, committed or not, without writing anything.
// It leaves out those of partitions, which are nearly all in a large cluster.
// dir is the metadata directory. It stops with an error at the first unreadable batch, such as a torn tail.
func Peek(fsys vfs.FS, dir string, visit func(records.Versioned)) error {
	dir = filepath.Join(dir, PartitionDir)
	entries, err := fsys.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var snapshot string
	var from int64
	for _, e := range entries {
		if id, ok := parseFileName(e.Name()); ok && id.Offset > 0 { // the first one holds no state
			snapshot, from = e.Name(), id.Offset
		}
	}
	if snapshot != "" {
		if err := peekFile(fsys, filepath.Join(dir, snapshot), 0, visit); err != nil {
			return err
		}
	}
	var segments []string
	for _, e := range entries {
		if base, ok := segment.ParseLogName(e.Name()); ok {
			if base <= from { // the snapshot covers the earlier ones
				segments = segments[:0]
			}
			segments = append(segments, filepath.Join(dir, e.Name()))
		}
	}
	for _, path := range segments {
		if err := peekFile(fsys, path, from, visit); err != nil {
			return err
		}
	}
	return nil
}

func peekFile(fsys vfs.FS, path string, from int64, visit func(records.Versioned)) error {
	f, err := fsys.Open(path, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	start, err := skipCovered(f, from)
	if err != nil {
		return err
	}
	var buf batch.Buffers
	for b, err := range batches(fileFrom(f, start)) {
		if err == nil && !b.IsControl() && b.LastOffset() >= from {
			err = peekBatch(b, &buf, visit)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

func peekBatch(b batch.Batch, buf *batch.Buffers, visit func(records.Versioned)) error {
	for r, err := range b.Records(buf) {
		if err != nil {
			return err
		}
		if records.IsPartitionState(r.Value) {
			continue
		}
		v, err := records.ParseMetadata(r.Value)
		if err != nil {
			return fmt.Errorf("offset %d: %w", r.Offset, err)
		}
		visit(v)
	}
	return nil
}
