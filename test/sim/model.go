package sim

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
)

// model is what clients were promised about one partition: its committed records as they were written, whatever
// compaction, retention and repair have made of the replicas since. It knows nothing of nodes or files.
type model struct {
	policy

	first   int64 // offset of records[0]
	records []record
	byKey   map[string][]int64         // offsets, ascending
	open    map[int64][]*committedData // batches of undecided transactions, by producer
	ending  map[int64]visibility       // the outcome that a producer is sending markers for
	last    map[int64]*committedData   // each producer's last data batch
	sent    map[sentBatch]int64        // base offsets
	// forgotten are the producers that a leader rightly did not know. As in Kafka, their sequences may begin anywhere.
	forgotten map[int64]bool
	rewound   bool // by an unclean election

	arrivals     arrivals
	sawSlowClock bool

	mayStart  int64 // the highest log start that retention or DeleteRecords has justified
	mustStart int64 // of the highest acknowledged DeleteRecords
}

// policy is the configuration of a topic as far as it allows records to go. Zero is no limit.
type policy struct {
	compacted       bool
	deleteRetention time.Duration
	retention       time.Duration
	retentionBytes  int64
}

type record struct {
	key, value string
	tombstone  bool
	absent     bool // a mirror lacks it
	batch      *committedData
}

// visibility is what a batch means to a read_committed consumer.
type visibility uint8

const (
	shown visibility = iota
	pending
	aborted
	marker
)

// committedData is a batch below the high watermark.
type committedData struct {
	sentBatch
	base, last  int64
	leaderEpoch int32
	timestampMs int64
	committedAt time.Time
	visibility  visibility
	decidedAt   int64       // the offset of its marker
	lostOutcome *visibility // of a marker that a power cut has taken

	copied   bool           // from another cluster, so it may lack offsets
	original *committedData // in that cluster
}

func (r record) String() string {
	state := [...]string{"committed", "undecided", "aborted", "a marker"}[r.batch.visibility]
	return fmt.Sprintf("%q=%q (%s, producer %d)", r.key, r.value, state, r.batch.pid)
}

// is reports whether a record of a batch has this content and producer.
func (r record) is(b batch.Batch, got batch.Record) bool {
	return r.key == string(got.Key) && r.value == string(got.Value) && r.tombstone == (got.Value == nil) && r.batch.sentBatch == identify(b)
}

func newModel(p policy, first int64) *model {
	return &model{
		policy: p, first: first, byKey: map[string][]int64{}, open: map[int64][]*committedData{},
		last: map[int64]*committedData{}, sent: map[sentBatch]int64{}, forgotten: map[int64]bool{},
		ending: map[int64]visibility{}, arrivals: arrivals{},
	}
}

func (m *model) end() int64 { return m.first + int64(len(m.records)) }

func (m *model) at(offset int64) (record, bool) {
	if offset < m.first || offset >= m.end() {
		return record{}, false
	}
	return m.records[offset-m.first], true
}

func (m *model) lastStable() int64 {
	stable := m.end()
	for _, batches := range m.open {
		stable = min(stable, batches[0].base)
	}
	return stable
}

func identify(b batch.Batch) sentBatch {
	return sentBatch{pid: b.ProducerID(), epoch: b.ProducerEpoch(), seq: b.BaseSequence()}
}

func describe(b batch.Batch, now time.Time) *committedData {
	d := &committedData{
		sentBatch: identify(b), base: b.BaseOffset(), last: b.LastOffset(), leaderEpoch: b.LeaderEpoch(),
		timestampMs: b.MaxTimestamp(), committedAt: now,
	}
	if b.IsControl() {
		d.visibility = marker
	}
	return d
}

// commit appends the batch that begins at the model's end.
func (m *model) commit(b batch.Batch, now time.Time) error {
	d := describe(b, now)
	if !b.IsControl() {
		if err := m.checkSequence(d); err != nil {
			return err
		}
	}
	return m.add(b, d)
}

// leaveOut extends a copied batch up to an offset without records.
func (m *model) leaveOut(end int64, d *committedData) {
	for d.copied && m.end() < end {
		m.records = append(m.records, record{absent: true, batch: d})
	}
}

func (m *model) add(b batch.Batch, d *committedData) error {
	for r, err := range b.Records(nil) {
		if err != nil {
			return err
		}
		m.leaveOut(r.Offset, d)
		m.records = append(m.records, record{key: string(r.Key), value: string(r.Value), tombstone: r.Value == nil, batch: d})
		if !b.IsControl() {
			m.byKey[string(r.Key)] = append(m.byKey[string(r.Key)], r.Offset)
			continue
		}
		for _, data := range m.open[d.pid] {
			data.visibility, data.decidedAt = outcomeOf(b), r.Offset
		}
		delete(m.open, d.pid)
	}
	if m.leaveOut(d.last+1, d); m.end() != d.last+1 {
		return fmt.Errorf("the batch at offset %d was compacted before it was committed", d.base)
	}
	if b.IsTransactional() && !b.IsControl() {
		d.visibility, m.open[d.pid] = pending, append(m.open[d.pid], d)
	}
	return nil
}

// truncate takes back the records from an offset on. Producers that lose a batch may be refused, and transactions that lose
// their marker are open again.
func (m *model) truncate(end int64) {
	for _, r := range m.records[end-m.first:] {
		m.forgotten[r.batch.pid] = true
	}
	m.records, m.mayStart, m.mustStart = slices.Clone(m.records[:end-m.first]), min(m.mayStart, end), min(m.mustStart, end)
	maps.DeleteFunc(m.sent, func(_ sentBatch, base int64) bool { return base >= end })
	maps.DeleteFunc(m.last, func(_ int64, d *committedData) bool { return d.base >= end })
	for key, offsets := range m.byKey {
		m.byKey[key] = slices.DeleteFunc(offsets, func(o int64) bool { return o >= end })
	}
	wasOpen := m.open
	m.open = map[int64][]*committedData{}
	for _, r := range m.records {
		d := r.batch
		if d.decidedAt >= end {
			d.lostOutcome, d.visibility, d.decidedAt = new(d.visibility), pending, 0
		} else if !slices.Contains(wasOpen[d.pid], d) || slices.Contains(m.open[d.pid], d) {
			continue
		}
		m.open[d.pid] = append(m.open[d.pid], d)
	}
}

var abortKey = string(records.EndTxn{}.ControlKey())

// outcomeOf returns what a marker makes of its transaction.
func outcomeOf(marker batch.Batch) visibility {
	for r, err := range marker.Records(nil) {
		if err == nil && string(r.Key) == abortKey {
			return aborted
		}
	}
	return shown
}

// checkSequence requires a producer's batches to be stored once each and in order.
func (m *model) checkSequence(d *committedData) error {
	if d.pid < 0 {
		return nil
	}
	var want int32
	if last := m.last[d.pid]; last != nil && last.epoch == d.epoch {
		want = last.seq + int32(last.last-last.base+1)
	}
	if d.seq != want {
		if !m.mayForget(d.pid) {
			return fmt.Errorf("producer %d has sequence %d at offset %d, expected %d: a batch is lost, doubled or out of order", d.pid, d.seq, d.base, want)
		}
		m.forgotten[d.pid] = true
	}
	m.last[d.pid], m.sent[d.sentBatch] = d, d.base
	return nil
}

// mayForget reports whether a replica may lack all batches of a producer.
func (m *model) mayForget(pid int64) bool {
	last := m.last[pid]
	return m.rewound || m.forgotten[pid] || last != nil && last.last < m.mayStart
}

// newest returns the offset of a key's final value or tombstone, or -1.
func (m *model) newest(key string) int64 {
	for _, offset := range slices.Backward(m.byKey[key]) {
		if m.records[offset-m.first].batch.visibility == shown {
			return offset
		}
	}
	return -1
}

// outcome is a batch's visibility once the markers that are under way are committed. A restarted replica compacts by them.
func (m *model) outcome(d *committedData) visibility {
	if d.lostOutcome != nil && d.visibility == pending {
		return *d.lostOutcome
	}
	if v, ok := m.ending[d.pid]; ok && d.visibility == pending {
		return v
	}
	if d.original != nil && d.visibility == pending {
		return d.original.visibility
	}
	return d.visibility
}

// mayLack reports whether compaction may have removed the record at an offset.
func (m *model) mayLack(offset int64, now time.Time) bool {
	r, _ := m.at(offset)
	expired := now.Sub(r.batch.committedAt) >= m.deleteRetention-time.Millisecond // horizons are whole milliseconds
	switch v := m.outcome(r.batch); {
	case r.absent:
		return true
	case !m.compacted || v == pending:
		return false
	case v == marker:
		return expired
	case v == aborted || r.tombstone && expired:
		return true
	}
	return slices.ContainsFunc(m.byKey[r.key], func(o int64) bool { return o > offset && m.outcome(m.records[o-m.first].batch) == shown })
}

// allowStart reports whether retention justifies a log that starts at an offset and has size bytes left, and notes it.
func (m *model) allowStart(start, size int64, now time.Time) bool {
	if start <= m.mayStart {
		return true
	}
	if start > m.end() {
		return false
	}
	if m.retentionBytes == 0 || size < m.retentionBytes {
		limit := int64(math.MinInt64)
		if m.retention > 0 {
			limit = now.Add(-m.retention).UnixMilli()
		}
		for offset := max(m.mayStart, m.first); offset < start; offset++ {
			r, _ := m.at(offset)
			if m.retainedFrom(r.batch) > limit && r.batch.visibility != marker && !m.mayLack(offset, now) {
				return false
			}
		}
	}
	m.mayStart = start
	return true
}
