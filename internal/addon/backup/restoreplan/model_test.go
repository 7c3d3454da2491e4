package restoreplan

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
)

const (
	modelStep = time.Minute
	year      = 365 * 24 * time.Hour
)

// modelBatch is written at one moment, by a producer whose clock is off by skew.
type modelBatch struct {
	base, count int64
	written     time.Time
	skew        time.Duration
	bytes       []byte
	producer    int64 // of a transaction, or noProducer
	marker      *records.EndTxn
	key         string // in the registry's topic
}

type modelLog struct {
	start, end int64
	batches    []modelBatch // all that were ever written, unless compaction has removed them
}

type modelTopic struct {
	id       uuid.UUID
	setting  string
	logs     []modelLog
	versions []modelVersion // in the registry's topic
}

// modelState is a cluster's topics by name.
type modelState map[string]modelTopic

func (s modelState) clone() modelState {
	c := maps.Clone(s)
	for name, t := range c {
		t.logs = slices.Clone(t.logs)
		c[name] = t
	}
	return c
}

type modelPoint struct {
	taken    time.Time
	misdated bool
	state    modelState
}

// model is a cluster with a backup. It copies as package capture does.
type model struct {
	t          *testing.T
	random     *rand.Rand
	repository *backup.Repository
	now        time.Time
	state      modelState
	created    byte
	points     []modelPoint
}

func newModel(t *testing.T, seed uint64) *model {
	r := backup.New(backup.Options{Store: store.NewDirectory(memfs.New(), "/"), Clock: clock.System{}})
	return &model{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), repository: r, state: modelState{},
		now: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC),
	}
}

func (m *model) create(name string, partitions int) {
	m.created++
	m.state[name] = modelTopic{id: uuid.UUID{m.created}, setting: "1", logs: make([]modelLog, partitions)}
}

func (m *model) write(name string, partition int, count int64, skew time.Duration) {
	m.append(name, partition, modelBatch{count: count, skew: skew, producer: noProducer})
}

// append completes a batch. Each value names the topic's id and the record's offset.
func (m *model) append(name string, partition int, b modelBatch) {
	t := m.state[name]
	l := &t.logs[partition]
	b.base = l.end
	b.written = m.now
	builder := batch.NewBuilder(b.buildOptions())
	for i := range b.count {
		key, value := []byte(nil), fmt.Append(nil, t.id[0], "@", l.end+i)
		if b.marker != nil {
			key, value = b.marker.ControlKey(), b.marker.ControlValue()
		}
		builder.Append(m.now.Add(b.skew).UnixMilli(), key, value, nil)
	}
	b.bytes = builder.Build()
	l.batches = append(slices.Clip(l.batches), b)
	l.end += b.count
}

// change makes one random change.
func (m *model) change(skews []time.Duration) {
	name := []string{"alpha", "beta"}[m.random.IntN(2)]
	t, exists := m.state[name]
	if !exists {
		m.create(name, 1+m.random.IntN(2))
		return
	}
	partition := m.random.IntN(len(t.logs))
	switch l := &t.logs[partition]; m.random.IntN(40) {
	case 0:
		delete(m.state, name)
	case 1, 2, 3:
		l.start += m.random.Int64N(l.end - l.start + 1)
	case 4:
		l.start = l.end
	case 5, 6:
		t.setting = strconv.Itoa(2 + m.random.IntN(1000))
		m.state[name] = t
	case 7:
		t.logs = append(t.logs, modelLog{})
		m.state[name] = t
	case 8, 9, 10, 11, 12, 13, 14, 15:
		m.changeSchemas()
	default:
		b := modelBatch{count: 1 + m.random.Int64N(3), skew: skews[m.random.IntN(len(skews))], producer: noProducer}
		if m.random.IntN(2) == 0 {
			m.stepTransaction(name, partition, b)
		} else {
			m.append(name, partition, b)
		}
	}
}

func (m *model) backUp(skew time.Duration) {
	w, err := m.repository.Begin(m.t.Context(), "old")
	must(m.t, err)
	w.SealBytes = 200
	p := &backup.Point{Summary: backup.Summary{Time: m.now.Add(skew)}, Finished: m.now.Add(skew)}
	for _, name := range slices.Sorted(maps.Keys(m.state)) {
		source := m.state[name]
		t := backup.Topic{Name: name, ID: source.id, Replicas: 1, Configs: values{"flush.messages": source.setting}}
		for i, l := range source.logs {
			t.Logs = append(t.Logs, m.copyLog(w, &t, i, l))
		}
		p.Topics = append(p.Topics, t)
	}
	must(m.t, w.Commit(m.t.Context(), p))
	m.points = append(m.points, modelPoint{taken: m.now, misdated: skew != 0, state: m.state.clone()})
}

func (m *model) copyLog(w *backup.Writer, t *backup.Topic, partition int, source modelLog) backup.Log {
	l := w.Restart(backup.Log{Partition: int32(partition)}, source.start)
	isRecopied := m.random.IntN(6) == 0
	var err error
	if w.Previous != nil && !isRecopied {
		for _, old := range w.Previous.Topics {
			if old.ID == t.ID && partition < len(old.Logs) {
				l, err = w.Trim(m.t.Context(), t, old.Logs[partition], source.start)
				must(m.t, err)
			}
		}
	}
	var entries []byte
	for _, b := range source.batches {
		if b.base+b.count > l.End {
			entries = append(entries, b.bytes...)
		}
	}
	l, err = w.Append(m.t.Context(), t, l, entries, source.end)
	must(m.t, err)
	return l
}

// planUntil plans all topics, as the commands do.
func planUntil(t *testing.T, r *backup.Repository, at time.Time, c Choice) (*Plan, *Past) {
	t.Helper()
	h, err := r.ReadHistory(t.Context())
	must(t, err)
	until, err := LocateUntil(t.Context(), h, at, time.Now())
	must(t, err)
	number := until.After
	if number == 0 {
		number = h.Newest()
	}
	last, err := r.ReadPoint(t.Context(), number)
	must(t, err)
	past, err := until.Rewind(t.Context(), r, last, c)
	must(t, err)
	sources, err := SelectTopics(past.Point, c.Topics, c.Exclude)
	must(t, err)
	var topics []Topic
	for _, source := range sources {
		topics = append(topics, Topic{Name: source.Name, Source: source})
	}
	return past.Plan(topics, Cluster{Brokers: 1}, time.Now()), past
}

// readRecord is a record with what its batch says.
type readRecord struct {
	batch.Record
	producer int64
	isMarker bool
}

// readRecords returns the records from an offset on. It checks that the batches rise, and end where they should.
func readRecords(t *testing.T, r *backup.Repository, topic Topic, partition int32, from int64) (found []readRecord) {
	t.Helper()
	reader, err := topic.OpenLog(t.Context(), r, partition, from)
	must(t, err)
	next := from
	for {
		piece, err := reader.Next(t.Context(), new(backup.Buffer))
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, err)
		for rest := piece.Entries; len(rest) > 0; {
			var b batch.Batch
			b, rest, err = batch.Next(rest)
			must(t, err)
			if !batch.Entry(b).CheckCRC() || b.LastOffset() < next || (next > from && b.BaseOffset() < next) {
				t.Fatalf("the batch at offset %d is invalid, or cannot follow offset %d", b.BaseOffset(), next-1)
			}
			next = b.LastOffset() + 1
			for record, err := range b.Records(nil) {
				must(t, err)
				if record.Offset >= from {
					found = append(found, readRecord{record, b.ProducerID(), b.IsControl()})
				}
			}
		}
	}
	if end := topic.Source.Logs[partition].RestoredEnd(); next != end {
		t.Fatalf("%s-%d ends at offset %d instead of %d", topic.Name, partition, next, end)
	}
	return found
}
