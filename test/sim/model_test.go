package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

func dataBatch(offset, pid int64, seq int32, transactional bool, key string, value []byte) batch.Batch {
	o := batch.NewOptions()
	o.BaseOffset, o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = offset, pid, 0, seq, transactional
	b := batch.NewBuilder(o)
	b.Append(begin.UnixMilli(), []byte(key), value, nil)
	return b.Build()
}

// history is a=1, b=1, an aborted a=2 with its marker, and a tombstone for b.
func history(t *testing.T, p policy) (*model, []batch.Batch) {
	t.Helper()
	o := batch.NewOptions()
	o.BaseOffset, o.ProducerID, o.ProducerEpoch, o.Transactional, o.Control = 3, 2, 0, true, true
	abort := batch.NewBuilder(o)
	abort.Append(begin.UnixMilli(), records.EndTxn{}.ControlKey(), records.EndTxn{}.ControlValue(), nil)
	m, batches := newModel(p, 0), []batch.Batch{
		dataBatch(0, 1, 0, false, "a", []byte("1")), dataBatch(1, 1, 1, false, "b", []byte("1")),
		dataBatch(2, 2, 0, true, "a", []byte("2")), abort.Build(), dataBatch(4, 1, 2, false, "b", nil),
	}
	for _, b := range batches {
		if err := m.commit(b, begin); err != nil {
			t.Fatal(err)
		}
	}
	return m, batches
}

func TestScanFindsBrokenPromises(t *testing.T) {
	listed := []storage.AbortedTxn{{ProducerID: 2, FirstOffset: 2}}
	for _, c := range []struct {
		name   string
		served []int
		aborts []storage.AbortedTxn
		age    time.Duration
		want   string
	}{
		{"whole", []int{0, 1, 2, 3, 4}, listed, 0, ""},
		{"compacted", []int{0, 3, 4}, nil, 0, ""},
		{"tombstone and marker expired", []int{0}, nil, time.Hour, ""},
		{"tombstone removed early", []int{0, 3}, nil, 0, "missing at offset 4"},
		{"value replaced by an aborted one", []int{2, 3, 4}, listed, 0, "missing at offset 0"},
		{"aborted record shown", []int{0, 2, 3, 4}, nil, 0, "read_committed shows"},
		{"value outlives its tombstone", []int{0, 1}, nil, time.Hour, "was deleted at offset 4"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, batches := history(t, policy{compacted: true, deleteRetention: time.Minute})
			var raw []byte
			for _, i := range c.served {
				raw = append(raw, batches[i]...)
			}
			s := scan{model: m, now: begin.Add(c.age), isolation: partition.ReadCommitted, latest: map[string]int64{}}
			err := s.take(raw, slices.Clone(c.aborts))
			if err == nil {
				err = s.finish(m.end())
			}
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestModelRefusesDuplicate(t *testing.T) {
	m, _ := history(t, policy{})
	retry := dataBatch(5, 1, 2, false, "b", nil)
	if err := m.commit(retry, begin); err == nil {
		t.Error("a retry was stored twice without a complaint")
	}
	m.mayStart = 5
	if err := m.commit(retry, begin); err != nil {
		t.Errorf("a producer whose batches are all deleted may be forgotten: %v", err)
	}
}

func TestModelJustifiesLogStarts(t *testing.T) {
	m, _ := history(t, policy{retention: time.Hour, retentionBytes: 100})
	if m.allowStart(2, 99, begin.Add(time.Minute)) {
		t.Error("young records may go although the log is small")
	}
	if !m.allowStart(2, 100, begin) || !m.allowStart(5, 0, begin.Add(time.Hour)) {
		t.Error("retention by size or time is refused")
	}
	if m.allowStart(6, 100, begin.Add(time.Hour)) {
		t.Error("a log may start beyond the committed records")
	}
}
