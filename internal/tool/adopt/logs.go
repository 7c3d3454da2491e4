package adopt

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"

	"weir/internal/base/vfs"
	"weir/internal/metadata/image"
	"weir/internal/protocol/batch"
	"weir/internal/protocol/records"
	"weir/internal/storage"
	"weir/internal/storage/segment"
)

const (
	offsetsTopic = "__consumer_offsets"
	// entryPrefix is the start of a batch or old message, up to its magic byte.
	entryPrefix = 17
	// The record types that exist as long as their group does.
	typeShareGroup   = 11
	typeStreamsGroup = 17
)

// logScan is what the partition logs of a node hold.
type logScan struct {
	fs         vfs.FS
	findGroups bool
	oldFormat  map[string]bool            // by topic
	groups     map[uint16]map[string]bool // by record type and id
	buffers    batch.Buffers
}

func newLogScan(fsys vfs.FS, findGroups bool) *logScan {
	groups := map[uint16]map[string]bool{typeShareGroup: {}, typeStreamsGroup: {}}
	return &logScan{fs: fsys, findGroups: findGroups, oldFormat: map[string]bool{}, groups: groups}
}

func (r *Report) checkLogs(ctx context.Context, n Node, img *image.Image) {
	s := newLogScan(n.FS, img.Features().Level(image.FeatureShare) > 0 || img.Features().Level(image.FeatureStreams) > 0)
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
	if ids := slices.Collect(maps.Keys(s.groups[typeShareGroup])); len(ids) > 0 {
		r.add(Risk, "share groups would stop", "%s: their state is kept for Apache Kafka", abbreviate(ids))
	}
	if ids := slices.Collect(maps.Keys(s.groups[typeStreamsGroup])); len(ids) > 0 {
		r.add(Risk, "streams groups would stop", "%s: restart the applications with group.protocol=classic; offsets are kept", abbreviate(ids))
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

func (s *logScan) scanSegment(path, topic string) error {
	f, err := s.fs.Open(path, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return s.scan(io.NewSectionReader(f, 0, math.MaxInt64), topic)
}

// scan reads the format of a segment's first entry, and all entries only where it looks for groups.
// A segment may end in a batch that is being written, or in preallocated zeros.
func (s *logScan) scan(from io.Reader, topic string) error {
	whole := s.findGroups && topic == offsetsTopic
	in := bufio.NewReader(from)
	var entry bytes.Buffer
	for {
		head, err := in.Peek(entryPrefix)
		if err != nil || bytes.Equal(head, make([]byte, entryPrefix)) {
			return ignoreEOF(err)
		}
		size, magic, err := batch.EntryLen(head)
		if err != nil {
			return err
		}
		if magic < 2 {
			s.oldFormat[topic] = true
		}
		if !whole {
			return nil
		}
		entry.Reset()
		if _, err := io.CopyN(&entry, in, int64(size)); err != nil {
			return ignoreEOF(err)
		}
		if err := s.collectGroups(entry.Bytes()); err != nil {
			return err
		}
	}
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func (s *logScan) collectGroups(raw []byte) error {
	entry, _, err := batch.NextEntry(raw)
	if err != nil {
		return err
	}
	b, current := entry.Batch()
	if !current || b.IsControl() {
		return nil
	}
	if !b.CheckCRC() {
		return fmt.Errorf("the batch at offset %d has a wrong CRC", b.BaseOffset())
	}
	for record, err := range b.Records(&s.buffers) {
		if err != nil {
			return err
		}
		if len(record.Key) < 2 {
			continue
		}
		ids, wanted := s.groups[binary.BigEndian.Uint16(record.Key)]
		if !wanted {
			continue
		}
		var key records.ShareGroupMetadataKey // a streams group's key has the same fields
		if err := key.ReadFrom(record.Key[2:], 0); err != nil {
			return fmt.Errorf("offset %d: %w", record.Offset, err)
		}
		if record.Value == nil {
			delete(ids, key.GroupID)
		} else {
			ids[key.GroupID] = true
		}
	}
	return nil
}
