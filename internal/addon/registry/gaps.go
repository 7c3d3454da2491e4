package registry

import (
	"encoding/json"
	"math"
	"slices"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/sorted"
)

// skippedIDsName is the subject of the NOOP record that SkipIDs returns.
const skippedIDsName = meaning.SkippedIDsSubject

// Gap is an event in which the topic may have lost its newest schemas, while records with their ids remain.
type Gap struct {
	TimeMs int64 // identifies it; times are not ordered, because a mirrored topic has those of other clusters
	IDs    int64 // how many may be in use
}

type skippedIDsValue struct {
	UpTo  int32 `json:"upTo"`
	GapMs int64 `json:"gapMs"`
}

// SkipIDs returns the record that gives up the ids of gaps, unless the topic has it. The gaps are oldest first.
// If a later gap loses that record, both count, so the ids that were given between them are skipped too.
func (s *State) SkipIDs(gaps []Gap) []Record {
	done := slices.IndexFunc(gaps, func(g Gap) bool { return g.TimeMs == s.lastGap })
	gaps = gaps[done+1:]
	if len(gaps) == 0 {
		return nil
	}
	var count int64
	for _, g := range gaps {
		count += g.IDs
	}
	value := skippedIDsValue{UpTo: s.usedIDs, GapMs: gaps[len(gaps)-1].TimeMs}
	if count > 0 {
		// One bound serves all contexts, because a whole context may have been lost.
		for ids := range sorted.Values(s.ids) {
			value.UpTo = max(value.UpTo, ids.highest)
		}
		value.UpTo += int32(min(count, int64(math.MaxInt32-value.UpTo)/2)) // some ids must remain
	}
	return []Record{newRecord(keyNoop, Subject{Name: skippedIDsName}, value)}
}

func (b builder) applySkippedIDs(data []byte) error {
	var value skippedIDsValue
	if err := json.Unmarshal(data, &value); err != nil {
		return err
	}
	b.usedIDs = max(b.usedIDs, value.UpTo)
	b.lastGap = value.GapMs
	return nil
}
