package jute

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// ErrMalformed is wrapped by every decoding error.
var ErrMalformed = errors.New("malformed ZooKeeper message")

// decoder reads values from a frame. After the first error it returns zero values.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %s", ErrMalformed, fmt.Sprintf(format, args...))
	}
	d.rest = nil
}

func (d *decoder) take(n int) []byte {
	if n < 0 || n > len(d.rest) {
		d.fail("a field of %d bytes, but %d are left", n, len(d.rest))
		return nil
	}
	field := d.rest[:n:n]
	d.rest = d.rest[n:]
	return field
}

func (d *decoder) bool() bool {
	b := d.take(1)
	return len(b) == 1 && b[0] != 0
}

func (d *decoder) int32() int32 {
	if b := d.take(4); len(b) == 4 {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (d *decoder) int64() int64 {
	if b := d.take(8); len(b) == 8 {
		return int64(binary.BigEndian.Uint64(b))
	}
	return 0
}

// bytes returns a part of the frame, or nil for a null buffer.
func (d *decoder) bytes() []byte {
	n := d.int32()
	if n == -1 {
		return nil
	}
	return d.take(int(n))
}

func (d *decoder) string() string { return string(d.bytes()) }

// count reads the length of a vector whose elements take at least minBytes each.
func (d *decoder) count(minBytes int) int {
	n := int(d.int32())
	if n < -1 || n > len(d.rest)/minBytes {
		d.fail("a list of %d elements, but %d bytes are left", n, len(d.rest))
		return 0
	}
	return max(n, 0)
}

func (d *decoder) strings() []string {
	out := make([]string, d.count(4))
	for i := range out {
		out[i] = d.string()
	}
	return out
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendInt32[T ~int32](b []byte, v T) []byte { return binary.BigEndian.AppendUint32(b, uint32(v)) }

func appendInt64(b []byte, v int64) []byte { return binary.BigEndian.AppendUint64(b, uint64(v)) }

// AppendString appends a string.
func AppendString(b []byte, s string) []byte { return append(appendInt32(b, int32(len(s))), s...) }

// AppendBytes appends a buffer, which is null if v is nil.
func AppendBytes(b, v []byte) []byte {
	if v == nil {
		return appendInt32(b, int32(-1))
	}
	return append(appendInt32(b, int32(len(v))), v...)
}

// AppendStrings appends a vector of strings.
func AppendStrings(b []byte, list []string) []byte {
	b = appendInt32(b, int32(len(list)))
	for _, s := range list {
		b = AppendString(b, s)
	}
	return b
}

// AppendStat appends a Stat.
func AppendStat(b []byte, s Stat) []byte {
	for _, v := range []int64{s.Czxid, s.Mzxid, s.Ctime, s.Mtime} {
		b = appendInt64(b, v)
	}
	b = appendInt32(appendInt32(appendInt32(b, s.Version), s.Cversion), s.Aversion)
	b = appendInt64(b, s.EphemeralOwner)
	b = appendInt32(appendInt32(b, s.DataLength), s.NumChildren)
	return appendInt64(b, s.Pzxid)
}
