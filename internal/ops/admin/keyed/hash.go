package keyed

import (
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"math"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Hash is a way in which producers map keys to partitions.
type Hash string

// The hashes of the common client libraries.
const (
	Murmur2        Hash = "murmur2"         // Java, franz-go, kafka-python
	CRC32          Hash = "crc32"           // librdkafka
	FNV1a          Hash = "fnv1a"           // Sarama, and kafka-go's Hash
	FNV1aReference Hash = "fnv1a-reference" // their ReferenceHash
	// Random leaves the partition to the producer, whatever the key.
	Random Hash = "random"
)

// Hashes returns those that are recognized in a topic's records.
func Hashes() []Hash { return []Hash{Murmur2, CRC32, FNV1a, FNV1aReference} }

// Names returns the usual names that ParseHash accepts.
func Names() []string {
	return []string{string(Murmur2), string(CRC32), string(FNV1a), string(FNV1aReference), string(Random)}
}

// ParseHash also accepts the values of librdkafka's setting partitioner. It returns "" for "".
func ParseHash(name string) (Hash, error) {
	switch h := Hash(strings.ToLower(strings.TrimSpace(name))); h {
	case "", Murmur2, CRC32, FNV1a, FNV1aReference, Random:
		return h, nil
	case "murmur2_random":
		return Murmur2, nil
	case "consistent", "consistent_random":
		return CRC32, nil
	case "fnv1a_random":
		return FNV1a, nil
	}
	return "", fmt.Errorf("the partitioner %.40q is not one of %s", name, strings.Join(Names(), ", "))
}

// Partition returns the partition of a key in a topic that has count of them.
func (h Hash) Partition(key []byte, count int) int32 {
	if h == Random {
		return Anywhere
	}
	return int32(h.sum(key) % uint32(count))
}

// sum returns the number whose remainder is the partition. The libraries differ in how they drop its sign.
func (h Hash) sum(key []byte) uint32 {
	if h == CRC32 {
		return crc32.ChecksumIEEE(key)
	}
	if h == Murmur2 { // the library exports its hash only as a partitioner
		return uint32(javaPartitioner().Partition(&kgo.Record{Key: key}, math.MaxInt))
	}
	state := fnv.New32a()
	_, _ = state.Write(key) // it never fails
	sum := state.Sum32()
	switch {
	case h == FNV1aReference:
		return sum & math.MaxInt32
	case int32(sum) < 0:
		return -sum
	}
	return sum
}

// javaPartitioner is shared, because each has a costly random source. It keeps no state for records with keys.
var javaPartitioner = sync.OnceValue(func() kgo.TopicPartitioner { return kgo.StickyKeyPartitioner(nil).ForTopic("") })
