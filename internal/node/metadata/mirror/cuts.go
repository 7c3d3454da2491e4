package mirror

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/protocol/uuid"
)

// Cut is a place in a partition's log, with a leader epoch of this cluster. Topic says what it means.
type Cut struct {
	Offset int64
	Epoch  int32
}

// cutsPerKey entries take at most 31,000 bytes.
const cutsPerKey = 1000

func cutsKey(prefix string, id uuid.UUID, n int) string {
	return prefix + id.String() + "." + strconv.Itoa(n)
}

func appendCuts(edits []Edit, prefix string, id uuid.UUID, cuts []Cut) []Edit {
	n := 0
	for chunk := range slices.Chunk(cuts, cutsPerKey) {
		var text []byte
		for _, c := range chunk {
			text = fmt.Appendf(text, ",%d:%d", c.Offset, c.Epoch)
		}
		edits = append(edits, set(cutsKey(prefix, id, n), string(text[1:])))
		n++
	}
	return edits
}

func parseCuts(prefix string, id uuid.UUID, count int, lookup func(key string) (string, bool)) ([]Cut, error) {
	var cuts []Cut
	for n := 0; len(cuts) < count; n++ {
		key := cutsKey(prefix, id, n)
		value, ok := lookup(key)
		if !ok {
			return nil, fmt.Errorf("%s is missing", key)
		}
		for entry := range strings.SplitSeq(value, ",") {
			offsetText, epochText, _ := strings.Cut(entry, ":")
			offset, err := strconv.ParseUint(offsetText, 10, 63)
			epoch, epochErr := strconv.ParseUint(epochText, 10, 31)
			if err != nil || epochErr != nil {
				return nil, fmt.Errorf("%s has %.40q in place of OFFSET:EPOCH", key, entry)
			}
			cuts = append(cuts, Cut{int64(offset), int32(epoch)})
		}
		if len(cuts) != min(count, (n+1)*cutsPerKey) {
			return nil, fmt.Errorf("%s has the wrong number of offsets", key)
		}
	}
	if len(cuts) != count {
		return nil, fmt.Errorf("the number of offsets is %d", count)
	}
	return cuts, nil
}
