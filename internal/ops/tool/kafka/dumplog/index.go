package dumplog

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"sort"
	"strconv"
	"strings"

	"weir/internal/common/protocol/batch"
	"weir/internal/ops/cli"
)

const (
	indexEntry = 8  // offset - base, position
	timeEntry  = 12 // timestamp, offset - base
)

// position is where an indexed batch stands.
type position struct {
	offset int64
	pos    int64
}

// besides opens the segment that an index belongs to, and says where it begins.
func besides(path, stem, kind string) (*segment, int64, error) {
	s, err := openSegment(strings.TrimSuffix(path, kind) + ".log")
	if err != nil {
		return nil, 0, err
	}
	base, err := strconv.ParseInt(stem, 10, 64)
	if err != nil {
		return nil, 0, errors.Join(notOffset(stem+kind, stem), s.file.Close())
	}
	return s, base, nil
}

// used reads an index, whose entries have their offset at offsetAt, up to the room that a node keeps behind the last one: zeros.
func used(path string, entry, offsetAt int) (b []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, notThere(path, err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	r, next := bufio.NewReader(f), make([]byte, entry)
	for {
		if _, err := io.ReadFull(r, next); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return b, nil
		} else if err != nil {
			return nil, err
		}
		if len(b) > 0 && binary.BigEndian.Uint32(next[offsetAt:]) == 0 {
			return b, nil
		}
		b = append(b, next...)
	}
}

func readIndex(path string, base int64) ([]position, error) {
	b, err := used(path, indexEntry, 0)
	var list []position
	for ; len(b) > 0; b = b[indexEntry:] {
		list = append(list, position{base + int64(int32(binary.BigEndian.Uint32(b))), int64(int32(binary.BigEndian.Uint32(b[4:])))})
	}
	return list, err
}

func (d *dump) offsetIndex(path, stem string) (err error) {
	s, base, err := besides(path, stem, ".index")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.file.Close()) }()
	list, err := readIndex(path, base)
	switch {
	case err != nil:
		return err
	case len(list) == 0:
		fmt.Fprintf(d.out, "%s is empty.\n", path)
		return nil
	case d.given.Has("index-sanity-check"):
		if last := list[len(list)-1].offset; last < base {
			return cli.Failf("Corrupt index found, index file %s has non-zero size but the last offset is %d which is less than the base offset %d", path, last, base)
		}
		return d.sane(path, "Index", indexEntry)
	}
	reach, err := d.size("max-message-size", defaultMaxMessage)
	if err != nil {
		return err
	}
	progress := d.e.Progress("entries", int64(len(list)))
	defer progress.End()
	for i, entry := range list {
		if d.ctx.Err() != nil {
			break
		}
		progress.At(int64(i))
		found, err := s.indexed(entry.pos, entry.pos+int64(reach))
		if err != nil {
			return err
		}
		if found == nil {
			return cli.Failf("%s leads offset %d to %d, where no batch starts in %s", path, entry.offset, entry.pos, s.path)
		}
		if last := found.LastOffset(); last != entry.offset {
			d.found.index = append(d.found.index, finding{path, entry.offset, last})
		}
		if !d.given.Has("verify-index-only") {
			fmt.Fprintf(d.out, "offset: %d position: %d\n", entry.offset, entry.pos)
		}
	}
	return d.ctx.Err()
}

// sane tells the end of the checks that a node makes when it starts.
func (d *dump) sane(path, what string, entry int64) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.Size()%entry != 0 {
		return cli.Failf("%s file %s is corrupt, found %d bytes which is neither positive nor a multiple of %d", what, path, info.Size(), entry)
	}
	fmt.Fprintf(d.out, "%s passed sanity check.\n", path)
	return nil
}

// indexed is at for a position that an index names.
func (s *segment) indexed(pos, end int64) (batch.Entry, error) {
	if pos < 0 || pos > s.size {
		return nil, cli.Failf("the index leads to position %d, but %s has %d bytes", pos, s.path, s.size)
	}
	return s.at(pos, end)
}

func (d *dump) timeIndex(path, stem string) (err error) {
	s, base, err := besides(path, stem, ".timeindex")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.file.Close()) }()
	if d.given.Has("index-sanity-check") {
		return d.saneTimes(path, base)
	}
	b, err := used(path, timeEntry, 8)
	if err != nil {
		return err
	}
	var positions []position // without an offset index, the search begins at the front
	if index := strings.TrimSuffix(path, ".timeindex") + ".index"; exists(index) {
		if positions, err = readIndex(index, base); err != nil {
			return err
		}
	}
	before := batch.NoTimestamp
	entries := int64(len(b) / timeEntry)
	progress := d.e.Progress("entries", entries)
	defer progress.End()
	for ; len(b) > 0 && d.ctx.Err() == nil; b = b[timeEntry:] {
		progress.At(entries - int64(len(b)/timeEntry))
		timestamp, offset := timeOf(b, base)
		if err := d.checkTime(s, path, positions, offset, timestamp, before); err != nil {
			return err
		}
		if !d.given.Has("verify-index-only") {
			fmt.Fprintf(d.out, "timestamp: %d offset: %d\n", timestamp, offset)
		}
		before = timestamp
	}
	return d.ctx.Err()
}

func timeOf(b []byte, base int64) (timestamp, offset int64) {
	return int64(binary.BigEndian.Uint64(b)), base + int64(int32(binary.BigEndian.Uint32(b[8:])))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// saneTimes compares the first entry with the last: a node that was killed leaves room for more there, which does not pass.
func (d *dump) saneTimes(path string, base int64) (err error) {
	f, err := os.Open(path)
	if err != nil {
		return notThere(path, err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if n := info.Size() / timeEntry; n > 0 {
		var first, last [timeEntry]byte
		if _, err := f.ReadAt(first[:], 0); err != nil {
			return err
		}
		if _, err := f.ReadAt(last[:], (n-1)*timeEntry); err != nil {
			return err
		}
		start, _ := timeOf(first[:], base)
		timestamp, offset := timeOf(last[:], base)
		if timestamp < start {
			return cli.Failf("Corrupt time index found, time index file (%s) has non-zero size but the last timestamp is %d which is less than the first timestamp %d", path, timestamp, start)
		}
		if offset < base {
			return cli.Failf("Corrupt time index found, time index file (%s) has non-zero size but the last offset is %d which is less than the first offset %d", path, offset, base)
		}
	}
	return d.sane(path, "Time index", timeEntry)
}

// checkTime looks for the batch that an entry of a time index names: it must end at that offset and have that timestamp as its
// largest one.
func (d *dump) checkTime(s *segment, path string, positions []position, offset, timestamp, before int64) error {
	pos := int64(0)
	if i := sort.Search(len(positions), func(i int) bool { return positions[i].offset > offset }); i > 0 {
		pos = positions[i-1].pos
	}
	for {
		found, err := s.indexed(pos, s.size)
		if err != nil {
			return err
		}
		if found == nil {
			d.found.lost = append(d.found.lost, finding{path, offset, -1})
			return nil
		}
		last := found.LastOffset()
		if last < offset {
			pos += int64(found.Len())
			continue
		}
		if last != offset {
			d.found.lost = append(d.found.lost, finding{path, offset, last})
			return nil
		}
		if at := found.MaxTimestamp(); at != timestamp {
			d.found.times = append(d.found.times, finding{path, timestamp, at})
		}
		if before >= timestamp {
			d.found.order = append(d.found.order, finding{path, timestamp, before})
		}
		return nil
	}
}
