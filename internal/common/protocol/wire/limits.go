package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

const (
	// MaxString is the length of the longest string. The compact encoding could carry more, but Kafka reads no more.
	MaxString = math.MaxInt16
	// MaxEntries limits the array elements and tagged fields of a request. Each may be one byte on the wire and hundreds in
	// memory, so the size of the frame is no useful limit.
	MaxEntries = 500_000
	// maxProduceEntries is lower because a Produce names only partitions that one broker leads.
	maxProduceEntries = 1 << 17
	// maxExpandedNames limits the names of a request, each counted once for every entry below it: a group id or a topic name is
	// sent once, but hashed, logged or stored for each partition.
	maxExpandedNames = 64 << 20
	// nameFields is how many leading fields of a struct can be its names.
	nameFields = 2
)

var errTruncated = errors.New("cut short")

// CountEntries returns the number of array elements and tagged fields in a request body, without decoding it or allocating.
// It fails as ReadRequest does if the body is truncated or exceeds a limit.
func CountEntries(h Header, body []byte) (int, error) {
	layouts := requestLayouts()
	if r, ok := Supported(h.Key); !ok || h.Version < r.Min || int(h.Version) >= len(layouts[h.Key]) {
		return 0, &UnsupportedVersionError{h.Key, h.Version}
	}
	s := scanner{rest: body, flexible: FlexibleRequest(h.Key, h.Version), limit: MaxEntries}
	if h.Key == produceKey {
		s.limit = maxProduceEntries
	}
	if s.skipValue(&layouts[h.Key][h.Version]); s.err != nil {
		return 0, &BodyError{h.Key, h.Version, s.err}
	}
	if h.Key == envelopeKey {
		s.entries += countEnclosed(body)
	}
	return s.entries, nil
}

// countEnclosed counts the entries of the request inside an Envelope. One that will be refused when it is opened has none.
func countEnclosed(envelope []byte) int {
	s := scanner{rest: envelope, flexible: true}
	h, body, err := ParseHeader(s.take(s.readLength(4)))
	if err != nil || h.Key == envelopeKey {
		return 0
	}
	n, _ := CountEntries(h, body)
	return n
}

// scanner is a position in a request body. It stops at the first error.
type scanner struct {
	rest     []byte
	flexible bool
	entries  int
	limit    int
	names    int // bytes in the names of the enclosing structs
	expanded int
	memory   int // that the decoded arrays and tagged fields take
	err      error
}

func (s *scanner) skipValue(l *layout) {
	switch l.kind {
	case fixedValue:
		s.take(l.size)
	case stringValue:
		if n := len(s.take(s.readLength(2))); n > MaxString {
			s.fail(fmt.Errorf("a string of %d bytes exceeds the limit of %d", n, MaxString))
		}
	case bytesValue:
		s.take(s.readLength(4))
	case arrayValue:
		n := s.readLength(4)
		s.memory += n * l.size
		for s.count(n); n > 0 && s.err == nil; n-- {
			s.skipValue(&l.parts[0])
		}
	case nullableValue:
		if b := s.take(1); b != nil && int8(b[0]) != -1 {
			s.skipValue(&l.parts[0])
		}
	case structValue:
		outer := s.names
		for i := range l.parts {
			before := len(s.rest)
			if s.skipValue(&l.parts[i]); i < nameFields && l.parts[i].kind == stringValue {
				s.names += before - len(s.rest)
			}
		}
		s.names = outer
		if s.flexible {
			s.skipTags()
		}
	}
}

func (s *scanner) skipTags() {
	const uuidLen = 16 // the only arrays in tagged fields are of UUIDs
	for n := s.readUvarint(); n > 0 && s.err == nil; n-- {
		s.readUvarint()
		size := len(s.take(s.readUvarint()))
		s.memory += (size + 1) * taggedByteMemory
		s.count(max(size/uuidLen, 1))
	}
}

func (s *scanner) fail(err error) {
	if s.err == nil {
		s.err, s.rest = err, nil
	}
}

func (s *scanner) count(n int) {
	if s.entries += n; s.entries > s.limit {
		s.fail(fmt.Errorf("more than %d topics, partitions and other entries", s.limit))
	}
	if s.expanded += n * s.names; s.expanded > maxExpandedNames {
		s.fail(fmt.Errorf("its names, repeated for each entry below them, exceed %d MiB", maxExpandedNames>>20))
	}
}

func (s *scanner) take(n int) []byte {
	if n > len(s.rest) {
		s.fail(errTruncated)
		return nil
	}
	b := s.rest[:n]
	s.rest = s.rest[n:]
	return b
}

func (s *scanner) readUvarint() int {
	v, n := binary.Uvarint(s.rest)
	if n <= 0 || v > math.MaxUint32 {
		s.fail(errTruncated)
		return 0
	}
	s.rest = s.rest[n:]
	return int(v)
}

// readLength reads a length prefix, which has width bytes unless the version is flexible. Null has length 0.
func (s *scanner) readLength(width int) int {
	if s.flexible {
		return max(s.readUvarint()-1, 0)
	}
	switch b := s.take(width); len(b) {
	case 2:
		return max(int(int16(binary.BigEndian.Uint16(b))), 0)
	case 4:
		return max(int(int32(binary.BigEndian.Uint32(b))), 0)
	}
	return 0
}
