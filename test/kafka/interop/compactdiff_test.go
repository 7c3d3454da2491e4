package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/common/protocol/batch"
)

// cleanedBatch has all that compaction decides about a batch. Delete horizons differ between runs, so it has only whether one is set.
type cleanedBatch struct {
	first, last, maxTimestamp int64
	header                    string
	records                   []cleanedRecord
}

type cleanedRecord struct {
	text    string
	expired bool // a tombstone or marker whose delete horizon is in the past
}

func (c *compaction) describeBatches(log []byte) []cleanedBatch {
	c.Helper()
	var out []cleanedBatch
	for len(log) > 0 {
		e, rest, err := batch.NextEntry(log)
		c.must(err, "split")
		log = rest
		d := cleanedBatch{first: -1, last: e.LastOffset(), maxTimestamp: e.MaxTimestamp(), header: fmt.Sprintf("magic %d %s", e.Magic(), e.Codec())}
		b, v2 := e.Batch()
		if v2 {
			d.first = b.BaseOffset()
			d.header = fmt.Sprintf("epoch %d attributes %x producer %d/%d/%d", b.LeaderEpoch(), b.Attributes(), b.ProducerID(), b.ProducerEpoch(), b.BaseSequence())
		}
		if !e.CheckCRC() {
			c.Errorf("the batch that ends at %d has a wrong CRC", d.last)
		}
		for r, err := range e.Records(nil) {
			c.must(err, "records")
			d.records = append(d.records, cleanedRecord{
				text:    fmt.Sprintf("%d at %d: %q=%q (null %t) %q", r.Offset, r.Timestamp, r.Key, r.Value, r.Value == nil, slices.Collect(r.Headers.All)),
				expired: v2 && b.HasDeleteHorizon() && b.BaseTimestamp() <= time.Now().UnixMilli() && (r.Value == nil || b.IsControl()),
			})
		}
		out = append(out, d)
	}
	return out
}

// dropDocumentedExtras removes from Weir's batches what only Weir keeps, according to the cleaner's README.md: empty
// batches beside a change of leader epoch, and expired tombstones and markers until a later run.
func dropDocumentedExtras(ours, theirs []cleanedBatch, epochStarts []int64) []cleanedBatch {
	var out []cleanedBatch
	for _, b := range ours {
		var twin cleanedBatch
		i := slices.IndexFunc(theirs, func(t cleanedBatch) bool { return t.last == b.last })
		if i >= 0 {
			twin = theirs[i]
		}
		before := len(b.records)
		b.records = slices.DeleteFunc(b.records, func(r cleanedRecord) bool { return r.expired && !slices.Contains(twin.records, r) })
		dropped := len(b.records) < before
		besideEpoch := slices.Contains(epochStarts, b.first) || slices.Contains(epochStarts, b.last+1)
		if i < 0 && len(b.records) == 0 && (dropped || besideEpoch) {
			continue
		}
		if dropped {
			b.maxTimestamp = min(b.maxTimestamp, twin.maxTimestamp) // a dropped record may have been the newest
		}
		out = append(out, b)
	}
	return out
}

// readEpochStarts returns the offsets at which a leader epoch of a topic follows another.
func (c *compaction) readEpochStarts(topic string) []int64 {
	c.Helper()
	text, err := os.ReadFile(filepath.Join(c.n.LogDirs[0], topic+"-0", "leader-epoch-checkpoint"))
	c.must(err, "read the leader epochs")
	var starts []int64
	for line := range strings.Lines(string(text)) {
		var epoch, start int64
		if _, err := fmt.Sscan(line, &epoch, &start); err == nil && start > 0 { // the two lines of the header have one number
			starts = append(starts, start)
		}
	}
	return starts
}

func formatBatches(batches []cleanedBatch) string {
	var out strings.Builder
	for _, b := range batches {
		fmt.Fprintf(&out, "%d-%d %s max %d\n", b.first, b.last, b.header, b.maxTimestamp)
		for _, r := range b.records {
			fmt.Fprintf(&out, "  %s\n", r.text)
		}
	}
	return out.String()
}
