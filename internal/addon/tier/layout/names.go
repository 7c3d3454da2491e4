// Package layout is the format of a segment's objects: that of Aiven's plug-in, and the names of Kafka's LocalTieredStorage.
// It does no I/O, and treats all that it parses as untrusted. README.md describes the bytes.
//
//	names.go     keys of objects, and the custom metadata that overrides them
//	manifest.go  the JSON object that completes a segment
//	chunks.go    where each chunk of the log is
//	codec.go     compression and encryption of chunks
package layout

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"weir/internal/addon/tier"
	"weir/internal/common/protocol/uuid"
)

// ErrCorrupt marks bytes that do not follow the format.
var ErrCorrupt = errors.New("damaged")

func corrupt(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCorrupt, fmt.Sprintf(format, args...))
}

// Kind is a way to name and pack objects.
type Kind uint8

// The layouts.
const (
	Aiven Kind = iota
	Local
)

// Folder returns what the keys of a partition's objects start with.
func (k Kind) Folder(p tier.Partition) string {
	if k == Local {
		return fmt.Sprintf("%s-%d-%s/", p.Topic, p.Index, p.TopicID)
	}
	return fmt.Sprintf("%s-%s/%d/", p.Topic, p.TopicID, p.Index)
}

// Stem returns the key of a segment's objects, without prefix and suffix.
func (k Kind) Stem(s *tier.Segment) (string, error) {
	if !isTopicName(s.Partition.Topic) || s.Partition.Index < 0 || s.StartOffset < 0 {
		return "", corrupt("topic %q, partition %d and offset %d name no segment", s.Partition.Topic, s.Partition.Index, s.StartOffset)
	}
	return fmt.Sprintf("%s%020d-%s", k.Folder(s.Partition), s.StartOffset, s.ID), nil
}

func isTopicName(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	return name != "" && len(name) <= 249 && strings.Trim(name, allowed) == ""
}

// ParseKey reverses Stem for a key without prefix. It returns nil for a key of another form.
func (k Kind) ParseKey(key string) (s *tier.Segment, suffix string) {
	dot := strings.LastIndexByte(key, '.')
	if dot < 0 {
		return nil, ""
	}
	stem := key[:dot]
	s = new(tier.Segment)
	var rest, base, index string
	rest, s.ID = cutID(stem)
	rest, base = cutLast(rest, '/')
	if k == Local {
		rest, s.Partition.TopicID = cutID(rest)
		s.Partition.Topic, index = cutLast(rest, '-')
	} else {
		rest, index = cutLast(rest, '/')
		s.Partition.Topic, s.Partition.TopicID = cutID(rest)
	}
	// A part that does not parse becomes zero, and then fails the comparison.
	s.StartOffset, _ = strconv.ParseInt(base, 10, 64)
	partition, _ := strconv.ParseInt(index, 10, 32)
	s.Partition.Index = int32(partition)
	if again, err := k.Stem(s); err != nil || again != stem {
		return nil, ""
	}
	return s, key[dot:]
}

func cutLast(text string, separator byte) (before, after string) {
	i := strings.LastIndexByte(text, separator)
	return text[:max(i, 0)], text[i+1:]
}

// cutID cuts by length, because an id may contain the hyphen that precedes it.
func cutID(text string) (before string, id uuid.UUID) {
	const length = 22
	if len(text) <= length {
		return "", id
	}
	id, _ = uuid.Parse(text[len(text)-length:])
	return text[:len(text)-length-1], id
}

// Custom is the custom metadata of Aiven's plug-in. A nil field is absent.
type Custom struct {
	Bytes        *int64 // of all objects
	Prefix, Stem *string
}

// Encode returns the tagged fields, or nil if there are none.
func (c Custom) Encode() []byte {
	out := []byte{0}
	add := func(tag byte, value []byte) {
		out[0]++
		out = append(binary.AppendUvarint(append(out, tag), uint64(len(value))), value...)
	}
	if c.Bytes != nil {
		add(0, binary.AppendVarint(nil, *c.Bytes))
	}
	for i, text := range []*string{c.Prefix, c.Stem} {
		if text != nil {
			add(byte(1+i), append(binary.AppendUvarint(nil, uint64(len(*text)+1)), *text...))
		}
	}
	if out[0] == 0 {
		return nil
	}
	return out
}

// ParseCustom reverses Encode, and skips unknown fields.
func ParseCustom(b []byte) (c Custom, err error) {
	if len(b) == 0 {
		return c, nil
	}
	next := func(from *[]byte) uint64 {
		v, n := binary.Uvarint(*from)
		if n <= 0 {
			err = corrupt("the custom metadata is cut off")
		}
		*from = (*from)[max(n, 0):]
		return v
	}
	for count := next(&b); count > 0 && err == nil; count-- {
		tag, size := next(&b), next(&b)
		if size > uint64(len(b)) {
			return Custom{}, corrupt("the custom metadata is cut off")
		}
		value := b[:size]
		b = b[size:]
		switch tag {
		case 0:
			zigzag := next(&value)
			c.Bytes = new(int64(zigzag>>1) ^ -int64(zigzag&1))
		case 1, 2:
			if length := next(&value); length != uint64(len(value)+1) {
				return Custom{}, corrupt("a text in the custom metadata has the wrong length")
			} else if tag == 1 {
				c.Prefix = new(string(value))
			} else {
				c.Stem = new(string(value))
			}
		}
	}
	return c, err
}
