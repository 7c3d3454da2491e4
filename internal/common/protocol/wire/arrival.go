package wire

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
)

// Arrival tells a follower which of the leader's segments its records come from, and when that took its last record.
type Arrival struct{ SegmentBase, TimeMs int64 }

const arrivalSize = 8 + 8

func (e *fetchEncoder) arrival(a Arrival) {
	e.tag(meaning.ArrivalTag, arrivalSize)
	e.int64(a.SegmentBase)
	e.int64(a.TimeMs)
}

// FindArrival returns the arrival in a fetched partition, or the zero value.
func FindArrival(p *kmsg.FetchResponseTopicPartition) (a Arrival) {
	p.UnknownTags.Each(func(tag uint32, content []byte) {
		if tag == meaning.ArrivalTag && len(content) == arrivalSize {
			a.SegmentBase = int64(binary.BigEndian.Uint64(content))
			a.TimeMs = int64(binary.BigEndian.Uint64(content[8:]))
		}
	})
	return a
}
