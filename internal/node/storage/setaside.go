package storage

import (
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/segment"
)

// Recovery takes records out of a log only through this file. Intact ones may have been acknowledged, so they move to a -stray
// folder beside the log, which nothing serves or deletes.

// suffixStray marks a file that had to be set aside within the log's own folder. Neither Weir nor Apache Kafka reads it.
const suffixStray = ".stray"

// setAside takes segments out of the log, the newest first, so that an interruption leaves no new gap.
func (ld *loader) setAside(segments []*segment.Segment) error {
	l := ld.l
	ld.changed = true
	if err := l.flusher.withdrawResumePoint(segments[0].BaseOffset()); err != nil {
		return err
	}
	for _, s := range slices.Backward(segments) {
		l.files.closed(s)
		if err := s.Abandon(); err != nil {
			return err
		}
		if holdsBytes(s) {
			if err := ld.keepFile(s.BaseOffset(), func(path string) error { return l.fs.Rename(s.LogPath(), path) }); err != nil {
				return err
			}
		}
		if err := segment.Remove(l.fs, ld.o.Dir, s.BaseOffset(), ""); err != nil {
			return err
		}
	}
	return syncError(l.fs.SyncDir(ld.o.Dir))
}

// setAsideTail copies the intact batches in the bytes [from, to) of a segment, which recovery is about to cut.
func (ld *loader) setAsideTail(s *segment.Segment, from, to int64) error {
	source, err := ld.l.fs.Open(s.LogPath(), os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer source.Close()
	pos, base, err := findIntactBatch(source, from, to)
	if err != nil || pos < 0 {
		return err
	}
	if base < s.BaseOffset() || base > s.BaseOffset()+math.MaxInt32 { // the CRC does not cover it
		base = s.BaseOffset()
	}
	err = ld.keepFile(base, func(path string) error { return vfs.WriteFrom(ld.l.fs, path, io.NewSectionReader(source, pos, to-pos)) })
	if diskFull(err) { // as for a follower's truncation: a log that stayed closed could never free the space
		ld.l.logger.Error("no disk space for a copy of the records behind a damaged batch", "partition", ld.l.name, "bytes", to-pos, "err", err)
		return nil
	}
	return err
}

// keepFile lets create make a segment file outside the log, and makes its name durable.
func (ld *loader) keepFile(base int64, create func(path string) error) error {
	path, err := ld.strayPath(base)
	if err == nil {
		err = create(path)
	}
	if diskFull(err) || errors.Is(err, syscall.EXDEV) { // the log may be a link to another volume
		path = fmt.Sprintf("%s.%d%s", segment.Path(ld.o.Dir, base, segment.ExtLog, ""), ld.l.clock.Now().UnixMilli(), suffixStray)
		err = create(path)
	}
	if err != nil {
		return err
	}
	ld.l.logger.Warn("recovery has set records aside; read them with weir dump-log --print-data-log --files FILE",
		"partition", ld.l.name, "file", path)
	return syncError(errors.Join(ld.l.fs.SyncDir(filepath.Dir(path)), ld.l.fs.SyncDir(filepath.Dir(ld.o.Dir))))
}

// strayPath returns an unused path for a segment in the folder of this recovery, which it creates when needed.
func (ld *loader) strayPath(base int64) (string, error) {
	l := ld.l
	names := rng.New(crc64.Checksum(fmt.Append(nil, ld.o.Dir, l.clock.Now().UnixMilli()), crc64.MakeTable(crc64.ISO)))
	for {
		if ld.strayDir != "" {
			path := segment.Path(ld.strayDir, base, segment.ExtLog, "")
			if taken, err := vfs.Exists(l.fs, path); err != nil || !taken {
				return path, err
			}
		}
		dir := filepath.Join(filepath.Dir(ld.o.Dir), RenamedDirName(l.topic, l.partition, Stray, names))
		taken, err := vfs.Exists(l.fs, dir)
		if err == nil && !taken {
			err = l.fs.MkdirAll(dir, vfs.DirMode)
			ld.strayDir = dir
		}
		if err != nil {
			ld.strayDir = ""
			return "", err
		}
	}
}
