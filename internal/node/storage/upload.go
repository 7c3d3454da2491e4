package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/segment"
)

// ErrNoEpochs means that a segment cannot be uploaded, because remote segments are described by their leader epochs.
var ErrNoEpochs = errors.New("its records have no leader epochs (formats v0 and v1), so it and all later segments " +
	"stay local until retention or weir delete-records removes it")

// Upload is a closed segment that has been verified for a copy to remote storage. It reads as the log file, even if the segment
// is deleted or moved meanwhile. If the bytes are no longer the verified ones, the last Read fails instead of returning them.
// If the segment is damaged below the log start, which nothing repairs, the upload begins after the damage.
type Upload struct {
	LocalSegment
	Epochs epoch.History // of the segment's offsets

	OffsetIndex, TimeIndex []byte
	TxnIndex               []byte // nil if no transaction was aborted in the segment
	ProducerSnapshot       []byte // the state at End
	EpochCheckpoint        []byte // the leader epochs from the log start to End, in the format of leader-epoch-checkpoint

	scan     *Scan
	from     int64            // the position of the first byte in the log file
	suffix   *segment.Indexes // nil unless from is above 0
	file     vfs.Region
	verified checksum
	sent     checksum
}

// checksum covers the first bytes of a file.
type checksum struct {
	bytes int64
	crc   uint32
}

func (c *checksum) add(p []byte) {
	c.bytes, c.crc = c.bytes+int64(len(p)), crc32.Update(c.crc, crc32.IEEETable, p)
}

// OpenUpload flushes and verifies the closed segment with a base offset, which must lie below the last stable offset. It reads
// the whole segment, and blocks neither readers nor writers. Errors: ErrChanged if there is no such segment any more,
// ErrNoEpochs, a *CorruptError, which has made the segment a suspect, and a *DiskError.
func (l *Log) OpenUpload(ctx context.Context, base int64) (*Upload, error) {
	s := l.NewScan(base)
	if s == nil {
		return nil, ErrChanged
	}
	v, i, err := s.locate()
	if err != nil || i+1 == len(v.segments) || v.nextOffset(i) > v.lastStable() {
		return nil, ErrChanged
	}
	defer l.local.closeAgain(v.segments[i : i+1])()
	u := &Upload{LocalSegment: LocalSegment{Base: base, End: v.nextOffset(i), Size: v.end(i)}, scan: s}
	history := l.epochs.History().Below(u.End)
	if _, known := history.At(max(base, v.logStart)); !known {
		return nil, fmt.Errorf("segment %d of %s: %w", base, l.name, ErrNoEpochs)
	}
	if err := l.Flush(u.End); err != nil && !Transient(err) { // a full disk is what uploads relieve
		return nil, s.classify("upload", err)
	}
	if err := u.verify(ctx); err != nil {
		return nil, err
	}
	u.Epochs, u.EpochCheckpoint = history.From(u.Base), checkpoint.EncodeEpochs(history.From(min(v.logStart, u.End-1)))
	if u.ProducerSnapshot, err = l.producers.snapshotAt(u.End); u.ProducerSnapshot == nil || err != nil && !Transient(err) {
		return nil, s.classify("upload", err)
	}
	if u.file, err = s.seg.Region(u.from, u.Size); err == nil {
		_, _, err = s.locate()
	}
	if err != nil {
		u.Close()
		return nil, s.classify("upload", err)
	}
	return u, nil
}

// verify scans the segment. It reads the indexes before and after, so that those which it keeps are the ones that were checked.
func (u *Upload) verify(ctx context.Context) error {
	s := u.scan
	before, err := s.readIndexes()
	if err == nil {
		s.indexes, err = s.seg.CheckIndexes() // the scan has started, so its first step will not
	}
	if err != nil {
		return s.classify("upload", err)
	}
	s.visit = u.take
	for done := false; !done; {
		if _, done, err = s.Step(examineStep); err != nil || ctx.Err() != nil {
			return cmp.Or(err, context.Cause(ctx))
		}
	}
	if bad := s.l.health.txnIndex(s.seg.BaseOffset()); bad != nil {
		return bad
	}
	if u.from+u.verified.bytes < s.end { // the log start has passed the segment
		return ErrChanged
	}
	if u.ArrivedMs, err = s.seg.LastModifiedMs(); err != nil {
		return s.classify("upload", err)
	}
	if u.suffix != nil {
		return s.classify("upload", u.describeSuffix())
	}
	after, err := s.readIndexes()
	if err == nil {
		u.TimestampMs, err = retentionTimestamp(s.seg)
	}
	if err != nil {
		return s.classify("upload", err)
	}
	for i := range before {
		if !bytes.Equal(before[i], after[i]) {
			return ErrChanged
		}
	}
	u.OffsetIndex, u.TimeIndex, u.TxnIndex = after[0], after[1], after[2]
	return nil
}

// take adds a verified batch. The scan skips damage below the log start, and a reader of the copy could not get past that.
func (u *Upload) take(e segment.Entry) error {
	if e.Pos > u.from+u.verified.bytes {
		u.Base, u.from, u.Size, u.verified = u.scan.next, e.Pos, u.scan.end-e.Pos, checksum{}
		u.suffix = u.scan.seg.NewSuffixIndexes(u.Base, u.from)
	}
	if u.verified.add(e.Entry); u.suffix != nil {
		u.suffix.Add(e)
	}
	return nil
}

// describeSuffix sets the indexes and the timestamp of an upload that begins within its segment.
func (u *Upload) describeSuffix() error {
	txns, _, err := u.scan.seg.Aborted(u.Base, math.MaxInt64)
	u.TxnIndex = segment.EncodeAborted(txns)
	u.OffsetIndex, u.TimeIndex, u.TimestampMs = u.suffix.Encode()
	if u.TimestampMs < 0 {
		u.TimestampMs = u.ArrivedMs
	}
	return err
}

// readIndexes returns the entries of the offset, time and transaction index.
func (s *Scan) readIndexes() (files [3][]byte, err error) {
	offsets, times, err := s.seg.IndexSizes()
	if err == nil {
		err = s.seg.WriteOut()
	}
	if err != nil {
		return files, err
	}
	sizes := [3]int64{offsets, times, math.MaxInt64}
	for i, ext := range [3]string{segment.ExtIndex, segment.ExtTimeIndex, segment.ExtTxnIndex} {
		raw, err := vfs.ReadFile(s.l.fs, segment.Path(s.l.Dir(), s.seg.BaseOffset(), ext, ""))
		if vfs.IgnoreMissing(err) != nil {
			return files, err
		}
		if files[i] = raw[:min(int64(len(raw)), sizes[i])]; len(raw) == 0 {
			files[i] = nil
		}
	}
	return files, nil
}

// Read implements io.Reader.
func (u *Upload) Read(p []byte) (int, error) {
	if u.sent.bytes == u.Size {
		return 0, cmp.Or(u.compare(), io.EOF)
	}
	p = p[:min(int64(len(p)), u.Size-u.sent.bytes)]
	if n, err := u.file.ReadAt(p, u.sent.bytes); n < len(p) {
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return 0, u.compare()
		}
		return 0, u.scan.classify("upload", err)
	}
	if u.sent.add(p); u.sent.bytes == u.Size {
		if err := u.compare(); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

func (u *Upload) compare() error {
	if u.sent == u.verified {
		return nil
	}
	return u.scan.classify("upload", &segment.CorruptError{File: u.scan.seg.LogPath(), Reason: "it has changed since it was verified"})
}

// Close releases the log file.
func (u *Upload) Close() {
	u.file.Release()
	u.file = vfs.Region{}
}
