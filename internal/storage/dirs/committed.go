package dirs

import (
	"iter"
	"maps"
	"math"
	"slices"

	"weir/internal/storage"
	"weir/internal/storage/audit"
	"weir/internal/storage/checkpoint"
)

// committedEpochs are the last leader epochs below a checkpointed high watermark, in ascending order. The checkpoint is only an
// offset: they tell whether a log still has the same records there, or was replaced by a copy with a diverged tail.
type committedEpochs []audit.Epoch

// maxCommittedEpochs bounds the inventory. A log that has lost more epochs starts without a high watermark.
const maxCommittedEpochs = 4

func epochsBelow(log *storage.Log, high int64) committedEpochs {
	var c committedEpochs
	for _, e := range log.Epochs() {
		if e.StartOffset < high {
			c = append(c, audit.Epoch(e))
		}
	}
	return slices.Clone(c[max(0, len(c)-maxCommittedEpochs):])
}

// saveCommittedEpochs follows each write of the high watermarks, and writes only if the epochs have changed; writeMu is held.
func (s *Set) saveCommittedEpochs(d *Dir, highs checkpoint.Offsets) error {
	// Comparing first avoids building a map of all logs every few seconds.
	count, same := 0, true
	for name, c := range s.committedIn(d, highs) {
		saved, ok := d.saved.Committed[name]
		if count, same = count+1, ok && slices.Equal(c, saved); !same {
			break
		}
	}
	if same && count == len(d.saved.Committed) {
		return nil
	}
	inv := d.saved
	inv.Committed = make(map[string]committedEpochs, len(highs))
	maps.Insert(inv.Committed, s.committedIn(d, highs))
	return s.updateInventory(d, inv)
}

// committedIn yields the inventory's entries for these high watermarks, by partition name. It holds mu meanwhile.
func (s *Set) committedIn(d *Dir, highs checkpoint.Offsets) iter.Seq2[string, committedEpochs] {
	return func(yield func(string, committedEpochs) bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		for p, high := range highs {
			name := p.String()
			c, listed := d.saved.Committed[name] // for a log that is not open
			if e := s.current[p]; e != nil && e.dir == d {
				c = epochsBelow(e.log, high)
				listed = len(c) > 0
			}
			if listed && !yield(name, c) {
				return
			}
		}
	}
}

// restoreHighWatermark applies the checkpoint as far as it describes this log.
func (l *loading) restoreHighWatermark(f found, log *storage.Log) {
	high, ok := l.highs[f.p]
	// A cleanly closed log that ends below its high watermark was replaced, perhaps by a copy with an uncommitted tail.
	if !ok || l.clean && high > log.LogEnd() {
		return
	}
	for _, finding := range log.Audit(math.MaxInt32).Findings {
		if finding.Kind == audit.Diverged {
			l.set.log.Warn("lowering the high watermark: the log has other leader epochs than were checkpointed",
				"dir", f.path, "was", high, "now", finding.Offset)
			high = finding.Offset
		}
	}
	log.SetHighWatermark(high)
}
