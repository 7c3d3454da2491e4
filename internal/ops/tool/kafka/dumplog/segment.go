package dumplog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"weir/internal/common/protocol/batch"
	"weir/internal/ops/cli"
)

// segment reads the entries of a file one after the other.
type segment struct {
	path string
	file *os.File
	size int64
	buf  []byte // the entry read last
}

const (
	entryHead = 17 // up to the magic, which stands at the same place in every format
	offLen    = 12 // offset and length, which the length does not count
	leastSize = 14 // what every format has behind them
)

func openSegment(path string) (*segment, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, notThere(path, err)
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &segment{path: path, file: f, size: info.Size()}, nil
}

// notThere names a file that is missing as Apache Kafka's tool does.
func notThere(path string, err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return cli.Failf("%s", path)
	}
	return err
}

// at returns the entry at pos when it ends before end, else nil. It lives until the next call.
func (s *segment) at(pos, end int64) (batch.Entry, error) {
	end = min(end, s.size)
	if pos+entryHead > end {
		return nil, nil
	}
	if len(s.buf) < entryHead {
		s.buf = make([]byte, 64<<10)
	}
	if _, err := s.file.ReadAt(s.buf[:entryHead], pos); err != nil {
		return nil, fmt.Errorf("%s at %d: %w", s.path, pos, err)
	}
	size := int64(int32(binary.BigEndian.Uint32(s.buf[8:])))
	if size < leastSize {
		return nil, cli.Failf("Found record size %d smaller than minimum record overhead (%d) in file %s.", size, leastSize, s.path)
	}
	if pos+offLen+size > end {
		return nil, nil
	}
	n := int(offLen + size)
	if len(s.buf) < n {
		s.buf = make([]byte, n)
	}
	if _, err := s.file.ReadAt(s.buf[:n], pos); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%s at %d: %w", s.path, pos, err)
	}
	if s.buf[entryHead-1] >= 2 && n < batch.HeaderLen {
		return nil, cli.Failf("%s: the batch at %d has %d bytes, its header alone has %d", s.path, pos, n, batch.HeaderLen)
	}
	return batch.Entry(s.buf[:n:n]), nil
}
