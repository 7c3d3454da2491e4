package hold

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/protocol/uuid"
)

// Positions are all offsets of a group in one topic.
//
// A restore notes those that it sets in a copy beside the original, because the group may never move there. They are
// unused, so that the doctor ignores them, until one changes, a member reads the copy, or it grows. The note is no task
// and stays until the topic is deleted. It is not stored with the offsets, because clients act on all fields of those.
type Positions struct {
	Topic   uuid.UUID
	Group   string
	Offsets map[int32]int64 // by partition
}

// Prefix returns the beginning of the group's notes in the topic. It does not depend on the offsets.
func (p Positions) Prefix() string {
	sum := sha256.Sum256([]byte(p.Group))
	return fmt.Sprintf("%sunused.%x.", TopicPrefix(p.Topic), sum[:12])
}

// Key returns the note. ends is the sum of the restored ends of the partitions with an offset.
func (p Positions) Key(ends int64) string { return p.encode() + strconv.FormatInt(ends, 10) }

// FindEnds reports whether one of some keys notes these very offsets, and returns its sum of ends.
func (p Positions) FindEnds(keys []string) (ends int64, isNoted bool) {
	prefix := p.encode()
	for _, key := range keys {
		if digits, found := strings.CutPrefix(key, prefix); found {
			ends, err := strconv.ParseInt(digits, 10, 64)
			return ends, err == nil
		}
	}
	return 0, false
}

func (p Positions) encode() string {
	var text []byte
	for _, partition := range slices.Sorted(maps.Keys(p.Offsets)) {
		text = fmt.Appendf(text, "%d:%d ", partition, p.Offsets[partition])
	}
	sum := sha256.Sum256(text)
	return fmt.Sprintf("%s%x.", p.Prefix(), sum[:12])
}
