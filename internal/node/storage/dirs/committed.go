package dirs

import (
	"iter"
	"maps"
	"math"
	"slices"

	"weir/internal/node/storage"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
)

// committedEpochs are the last leader epochs below a checkpointed high watermark, in ascending order. The checkpoint is only an
// offset: they tell whether a log still has the same records there, or was replaced by a copy with a diverged tail.
type committedEpochs []audit.Epoch

// maxCommittedEpochs bounds the inventory. A log that has lost more epochs starts without a high watermark.
const maxCommittedEpochs = 4

func epochsBelow(log *storage.Log, high int64) committedEpochs {
	c := committedEpochs(epoch.History(log.Epochs()).Below(high))
	return slices.Clone(c[max(0, len(c)-maxCommittedEpochs):])
}

// committedEpochsChanged avoids building a map of all logs every few seconds; writeMu is held.
func (d *Dir) committedEpochsChanged(highs checkpoint.Offsets) bool {
	count := 0
	for name, c := range d.committedIn(highs) {
		if saved, ok := d.saved.Committed[name]; !ok || !slices.Equal(c, saved) {
			return true
		}
		count++
	}
	return count != len(d.saved.Committed)
}

// keepsCommitted reports whether every log still has the history that the checkpoint on disk calls committed; writeMu is held.
func (d *Dir) keepsCommitted(highs checkpoint.Offsets) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for p, was := range d.onDisk[checkpoint.HighWatermarkFile] {
		e, saved := d.current[p], d.saved.Committed[p.String()]
		if highs[p] < was {
			return false
		}
		if e == nil {
			continue
		}
		if epoch, known := e.log.EpochAt(was - 1); known {
			if committed, listed := saved.at(was - 1); listed && epoch != committed {
				return false
			}
		}
	}
	return true
}

func (c committedEpochs) at(offset int64) (epoch int32, listed bool) {
	for _, e := range c {
		if e.StartOffset <= offset {
			epoch, listed = e.Epoch, true
		}
	}
	return epoch, listed
}

// saveCommittedEpochs goes with a write of the high watermarks; writeMu is held.
func (d *Dir) saveCommittedEpochs(highs checkpoint.Offsets) error {
	inv := d.saved
	inv.Committed = make(map[string]committedEpochs, len(highs))
	maps.Insert(inv.Committed, d.committedIn(highs))
	return d.updateInventory(inv)
}

// committedIn yields the inventory's entries for these high watermarks, by partition name. It holds mu meanwhile.
func (d *Dir) committedIn(highs checkpoint.Offsets) iter.Seq2[string, committedEpochs] {
	return func(yield func(string, committedEpochs) bool) {
		d.mu.Lock()
		defer d.mu.Unlock()
		for p, high := range highs {
			name := p.String()
			c, listed := d.saved.Committed[name] // for a log that is not open
			if e := d.current[p]; e != nil {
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
