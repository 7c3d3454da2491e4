package metalog

import (
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
)

// ScanLocal visits the records of the newest snapshot and of the log after it, committed or not. It is for what a node must know
// before it can reach the quorum, and must be called before the first Poll.
func (l *Log) ScanLocal(visit func(records.Versioned)) error {
	from := int64(0)
	if id := l.latest(); id != nil {
		from = id.Offset
		for r, err := range l.snapshotRecords(*id) {
			if err != nil {
				return err
			}
			visit(r)
		}
	}
	var buf batch.Buffers
	for b, err := range l.batchesBetween(from, l.store.LogEnd()) {
		if err != nil {
			return err
		}
		if b.IsControl() {
			continue
		}
		recs, err := parse(b, &buf)
		if err != nil {
			return l.corruptAt(b.BaseOffset(), err)
		}
		for _, r := range recs {
			visit(r)
		}
	}
	return nil
}
