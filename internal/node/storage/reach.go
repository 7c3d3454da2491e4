package storage

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/logend"
	"weir/internal/node/storage/segment"
)

// MeasureReach returns an upper bound on the end of a log that is not in use. It reads the newest segments, past any damage, and
// changes nothing. It fails if the files do not show where the log ends.
func MeasureReach(fsys vfs.FS, dir string) (logend.End, error) {
	files, err := fsys.ReadDir(dir)
	if err != nil {
		return logend.End{}, err
	}
	reach := logend.End{Epoch: -1}
	for _, file := range slices.Backward(files) {
		base, ext, suffix, ok := segment.ParseName(file.Name())
		if !ok || ext != segment.ExtLog || suffix != "" && suffix != segment.SuffixSwap {
			continue
		}
		info, err := file.Info()
		if err != nil {
			return logend.End{}, err
		}
		path := filepath.Join(dir, file.Name())
		f, err := fsys.Open(path, os.O_RDONLY, 0)
		if err != nil {
			return logend.End{}, err
		}
		own := endBound{End: logend.End{Epoch: -1, Offset: base}, confirmed: base}
		if err := errors.Join(own.addSegment(f, info.Size()), f.Close()); err != nil {
			return logend.End{}, fmt.Errorf("%s: %w", path, err)
		}
		reach = logend.End{Epoch: max(reach.Epoch, own.Epoch), Offset: max(reach.Offset, own.Offset)}
		if own.Epoch >= 0 && suffix == "" {
			break
		}
	}
	return reach, nil
}

// endBound is an upper bound on the end of a damaged segment.
type endBound struct {
	logend.End
	confirmed int64 // the last offset on which two neighbouring batches agree
}

func (r *endBound) addSegment(f io.ReaderAt, size int64) error {
	for pos := int64(0); ; {
		end, err := r.addIntact(f, pos, size)
		if err != nil || size-end < batch.HeaderLen {
			return err
		}
		if pos, _, err = findIntactBatch(f, end+1, size); err != nil {
			return err
		}
		if pos < 0 {
			return r.addDamagedEnd(f, end, size)
		}
	}
}

// addIntact takes the batches from pos on, and returns the position after the last intact one.
func (r *endBound) addIntact(f io.ReaderAt, pos, size int64) (int64, error) {
	const bufferBytes = 64 << 10
	in, buf := bufio.NewReaderSize(io.NewSectionReader(f, pos, size-pos), bufferBytes), make([]byte, bufferBytes)
	header, sum := make(batch.Batch, batch.HeaderLen), crc32.New(crc32.MakeTable(crc32.Castagnoli))
	previous := logend.End{Offset: -1}
	for size-pos >= batch.HeaderLen {
		if _, err := io.ReadFull(in, header); err != nil {
			return pos, err
		}
		length, ok := plausibleBatch(header, size-pos)
		if !ok {
			break
		}
		sum.Reset()
		sum.Write(header[headerAttributes:])
		if _, err := io.CopyBuffer(sum, io.LimitReader(in, length-batch.HeaderLen), buf); err != nil || sum.Sum32() != header.CRC() {
			return pos, err
		}
		// The CRC covers neither the epoch nor the base offset, so they may only raise the bound. But two neighbours that agree
		// outweigh a flipped bit before them, which would otherwise hold up an election.
		if header.BaseOffset() == previous.Offset && previous.Offset > r.confirmed {
			r.End, r.confirmed = previous, previous.Offset
		}
		previous = logend.End{Epoch: header.LeaderEpoch(), Offset: header.NextOffset()}
		r.Epoch = max(r.Epoch, header.LeaderEpoch())
		r.Offset = max(r.Offset, header.BaseOffset()) + int64(header.LastOffsetDelta()) + 1
		pos += length
	}
	return pos, nil
}

// addDamagedEnd takes the rest of a file, which has no intact batch.
func (r *endBound) addDamagedEnd(f io.ReaderAt, pos, size int64) error {
	var raw [batch.HeaderLen]byte
	if n, err := f.ReadAt(raw[:], pos); n < len(raw) {
		return err
	}
	if raw == [batch.HeaderLen]byte{} { // preallocated, or never written back
		return nil
	}
	header := batch.Batch(raw[:])
	if end := pos + batch.OverheadLen + int64(binary.BigEndian.Uint32(raw[headerLength:])); header.Magic() != 2 || end < size {
		// The CRC covers neither magic nor length, so it still shows a single batch in which one of them is damaged.
		sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
		if _, err := io.Copy(sum, io.NewSectionReader(f, pos+headerAttributes, size-pos-headerAttributes)); err != nil {
			return err
		}
		if sum.Sum32() != header.CRC() {
			return fmt.Errorf("the %d bytes from position %d on hold an unknown number of records", size-pos, pos)
		}
	}
	// A replica that has a batch's first record has all of it.
	r.Epoch, r.Offset = max(r.Epoch, header.LeaderEpoch()), max(r.Offset, header.BaseOffset())+1
	return nil
}
