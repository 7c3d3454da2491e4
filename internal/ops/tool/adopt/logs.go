package adopt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/segment"
)

// entryPrefix is the start of a batch or old message, up to its magic byte.
const entryPrefix = 17

// logScan is what the partition logs of a node hold.
type logScan struct {
	fs        vfs.FS
	oldFormat map[string]bool // by topic
}

func (r *Report) checkLogs(ctx context.Context, n Node) {
	s := &logScan{fs: n.FS, oldFormat: map[string]bool{}}
	for _, dir := range n.Config.LogDirs {
		entries, err := n.FS.ReadDir(dir)
		r.noteUnread(err)
		for _, e := range entries {
			topic, _, kind, err := storage.ParseDirName(e.Name())
			if err == nil && kind == storage.Current && !e.Type().IsRegular() && ctx.Err() == nil {
				r.noteUnread(s.scanPartition(ctx, filepath.Join(dir, e.Name()), topic))
			}
		}
	}
	if topics := slices.Collect(maps.Keys(s.oldFormat)); len(topics) > 0 {
		r.add(Advice, "records in message format v0 or v1", "%s: they stay readable; new records are stored as v2", abbreviate(topics))
	}
}

// noteUnread ignores missing files: a running node deletes them, and the server's checks report a missing log directory.
func (r *Report) noteUnread(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.Skip(err.Error())
	}
}

func (s *logScan) scanPartition(ctx context.Context, dir, topic string) error {
	entries, err := s.fs.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if _, ok := segment.ParseLogName(e.Name()); !ok || ctx.Err() != nil {
			continue
		}
		path := filepath.Join(dir, e.Name())
		if err := s.scanSegment(path, topic); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// scanSegment reads the format of a segment's first entry.
func (s *logScan) scanSegment(path, topic string) error {
	f, err := s.fs.Open(path, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	// A segment may be empty, or hold only preallocated zeros.
	var head [entryPrefix]byte
	switch n, err := f.ReadAt(head[:], 0); {
	case n < len(head) && !errors.Is(err, io.EOF):
		return err
	case n < len(head) || head == [entryPrefix]byte{}:
		return nil
	}
	_, magic, err := batch.EntryLen(head[:])
	if err == nil && magic < 2 {
		s.oldFormat[topic] = true
	}
	return err
}
