package checkpoint

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/vfs"
)

// TopicPartition is the server's key for a partition by its topic's name. The key by topic id is image.PartitionID.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// String is Kafka's form, which is also the name of the partition's directory.
func (p TopicPartition) String() string { return p.Topic + "-" + strconv.Itoa(int(p.Partition)) }

// Compare orders by topic, then by number.
func (p TopicPartition) Compare(q TopicPartition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
}

// Offsets is one offset for each partition of a directory.
type Offsets map[TopicPartition]int64

// ReadOffsets reads one of the offset tables.
func ReadOffsets(fsys vfs.FS, path string) (Offsets, error) {
	lines, err := readLines(fsys, path)
	if err != nil {
		return nil, err
	}
	return parseOffsets(path, lines)
}

// DecodeOffsets parses what EncodeOffsets returns.
func DecodeOffsets(text []byte) (Offsets, error) {
	return parseOffsets("copy", strings.Split(strings.TrimSuffix(string(text), "\n"), "\n"))
}

func parseOffsets(path string, lines []string) (Offsets, error) {
	out := Offsets{}
	err := parseTable(path, lines, 3, func(f []string) error {
		partition, err := strconv.ParseInt(f[1], 10, 32)
		if err != nil || partition < 0 {
			return errors.New("no valid partition")
		}
		offset, err := strconv.ParseInt(f[2], 10, 64)
		if err != nil {
			return errors.New("no valid offset")
		}
		out[TopicPartition{f[0], int32(partition)}] = offset
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// WriteOffsets replaces one of the offset tables; entries stand in order.
func WriteOffsets(fsys vfs.FS, path string, o Offsets) error {
	return vfs.WriteFileAtomic(fsys, path, EncodeOffsets(o))
}

// EncodeOffsets returns what WriteOffsets writes.
func EncodeOffsets(o Offsets) []byte {
	keys := slices.AppendSeq(make([]TopicPartition, 0, len(o)), maps.Keys(o))
	slices.SortFunc(keys, TopicPartition.Compare)
	return EncodeOrdered(keys, func(p TopicPartition) int64 { return o[p] })
}

// EncodeOrdered is EncodeOffsets for a caller that has the partitions in order.
func EncodeOrdered(keys []TopicPartition, offset func(TopicPartition) int64) []byte {
	size := 0
	for _, p := range keys {
		size += len(p.Topic) + len(" 999 999999999\n")
	}
	b := make([]byte, 0, size)
	for _, p := range keys {
		b = append(append(b, p.Topic...), ' ')
		b = append(strconv.AppendInt(b, int64(p.Partition), 10), ' ')
		b = append(strconv.AppendInt(b, offset(p), 10), '\n')
	}
	return encodeTable(len(keys), b)
}
