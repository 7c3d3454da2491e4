package metalog

import (
	"fmt"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
)

// Levels holds the last level that a run of records gives each feature.
type Levels map[string]int16

// Add notes a record, if it sets a level.
func (levels Levels) Add(v records.Versioned) {
	if r, ok := v.Record.(*records.FeatureLevelRecord); ok {
		levels[r.Name] = r.FeatureLevel
	}
}

// addBatch decodes only the records that set a level. Replay reports records that cannot be read.
func (levels Levels) addBatch(b batch.Batch) {
	for r, err := range b.Records(&batch.Buffers{}) {
		if err != nil {
			return
		}
		if !records.IsFeatureLevel(r.Value) {
			continue
		}
		if v, err := records.ParseMetadata(r.Value); err == nil {
			levels.Add(v)
		}
	}
}

// checkFetched judges the levels that the leader has sent, before their records become part of this log.
func (l *Log) checkFetched(levels Levels) error {
	if l.o.CheckLevels == nil || len(levels) == 0 {
		return nil
	}
	if err := l.o.CheckLevels(levels); err != nil {
		return fmt.Errorf("refusing the leader's records: %w", err)
	}
	return nil
}
