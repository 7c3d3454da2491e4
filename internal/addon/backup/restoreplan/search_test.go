package restoreplan

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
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

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// buildBatch gives the record at offset n the time of 10n+10 ms. A batch without a count is a commit marker.
func buildBatch(base, count int64, transactional bool) []byte {
	o := batch.NewOptions()
	o.BaseOffset = base
	o.Control = count == 0
	if transactional {
		o.Transactional = true
		o.ProducerID = 7
		o.ProducerEpoch = 0
	}
	b := batch.NewBuilder(o)
	if marker := (records.EndTxn{Commit: true}); o.Control {
		b.Append(10*base+10, marker.ControlKey(), marker.ControlValue(), nil)
	}
	for i := range count {
		b.Append(10*(base+i)+10, nil, nil, nil)
	}
	return b.Build()
}

// writePoints takes points at 35 and 75 ms, across which a transaction has the offsets 2, 3 and 4.
func writePoints(t *testing.T, keep time.Duration) (*backup.Repository, *backup.History) {
	r := backup.New(backup.Options{Store: store.NewDirectory(memfs.New(), "/"), Clock: clock.System{}})
	topic := backup.Topic{Name: "t", ID: uuid.UUID{1}, Replicas: 1}
	for _, entries := range [][]byte{
		slices.Concat(buildBatch(0, 2, false), buildBatch(2, 1, true)),
		slices.Concat(buildBatch(3, 1, true), buildBatch(4, 0, true), buildBatch(5, 2, false)),
	} {
		w, err := r.Begin(t.Context(), "old")
		must(t, err)
		if topic.Logs == nil {
			topic.Logs = []backup.Log{w.Restart(backup.Log{}, 0)}
		}
		l, err := w.Append(t.Context(), &topic, topic.Logs[0], entries, 0)
		must(t, err)
		topic.Logs = []backup.Log{l}
		must(t, w.Commit(t.Context(), &backup.Point{
			Summary: backup.Summary{Time: time.UnixMilli(l.MaxTimestampMs + 5), Keep: keep},
			Topics:  []backup.Topic{topic},
			Groups:  []backup.Group{{ID: "g", Offsets: []backup.Offset{{Topic: "t", Offset: l.End - 1}}}},
		}))
	}
	h, err := r.ReadHistory(t.Context())
	must(t, err)
	return r, h
}

func planPoint(t *testing.T, r *backup.Repository, number int64) *Plan {
	point, err := r.ReadPoint(t.Context(), number)
	must(t, err)
	return New(point, []Topic{{Name: "t", Source: &point.Topics[0]}}, Cluster{Brokers: 1})
}

// readLog returns a digit for each record's offset, and C or A for a marker.
func readLog(t *testing.T, r *backup.Repository, topic Topic, from int64) string {
	reader, err := topic.OpenLog(t.Context(), r, 0, from)
	must(t, err)
	var text []byte
	for from < topic.Source.Logs[0].RestoredEnd() {
		piece, err := reader.Next(t.Context(), new(backup.Buffer))
		must(t, err)
		for e, rest, err := batch.NextEntry(piece.Entries); err == nil; e, rest, err = batch.NextEntry(rest) {
			from = e.LastOffset() + 1
			for record, err := range e.Records(nil) {
				must(t, err)
				if record.Key == nil {
					text = fmt.Append(text, record.Offset)
				} else {
					text = append(text, "AC"[record.Key[3]])
				}
			}
		}
	}
	if _, err := reader.Next(t.Context(), new(backup.Buffer)); !errors.Is(err, io.EOF) {
		t.Errorf("after the end: %v", err)
	}
	return string(text)
}

func TestCut(t *testing.T) {
	r, _ := writePoints(t, 0)
	for _, test := range []struct {
		ms, point, position int64
		want                string
	}{
		{10, 1, 0, ""}, {20, 1, 2, "0"}, {30, 1, 2, "01"}, {31, 1, 2, "012A"}, {40, 2, 2, "012A"},
		{50, 2, 2, "0123A"}, {60, 2, 2, "0123C"}, {61, 2, 2, "0123C5"}, {9000, 2, 6, "0123C56"},
	} {
		p, _ := planUntil(t, r, time.UnixMilli(test.ms), Choice{})
		got := readLog(t, r, p.Topics[0], 0)
		if got != test.want || p.Point.Number != test.point || p.Groups[0].Offsets[0].Offset != test.position {
			t.Errorf("%+v: got %q from point %d, and %v", test, got, p.Point.Number, p.Groups)
		}
		for from := 2; from < len(got); from++ { // as a new leader asks
			if rest := readLog(t, r, p.Topics[0], int64(from)); len(rest) == 0 || !strings.HasSuffix(got, rest) {
				t.Errorf("%+v: got %q from offset %d", test, rest, from)
			}
		}
	}
}

func TestOnlyANearExpiryIsWarnedOf(t *testing.T) {
	for _, test := range []struct {
		keep          time.Duration
		point         int64
		cluster, want string
	}{
		{0, 1, "", ""}, {48 * time.Hour, 1, "", ""}, {time.Hour, 2, "old", ""},
		{time.Hour, 1, "", "stop it"}, {time.Hour, 2, "new", "stop it"}, {time.Hour, 1, "old", "It keeps the point"},
	} {
		r, h := writePoints(t, test.keep)
		p := planPoint(t, r, test.point)
		must(t, p.WarnOfExpiry(t.Context(), h, time.Unix(1, 0), test.cluster))
		got := strings.Join(append(p.Notes, p.Warnings...), "")
		if !strings.Contains(got, test.want) || (len(p.Warnings) > 0) != (test.want == "stop it") {
			t.Errorf("%+v: got the notes %q and the warnings %q", test, p.Notes, p.Warnings)
		}
	}
}

func TestACutMovesNoGroupForward(t *testing.T) {
	at := func(id string, offset int64) backup.Group {
		return backup.Group{ID: id, Offsets: []backup.Offset{{Topic: "t", Offset: offset}}}
	}
	p := planCopy(nil, nil, nil, at("new", 9), at("rewound", 6))
	earlier := &backup.Point{Topics: p.Point.Topics, Groups: []backup.Group{at("rewound", 8), at("deleted", 7)}}
	earlier.Number = 1
	p.rewindGroups(earlier, p.Point)
	got := map[string]int64{}
	for _, g := range p.Groups {
		got[g.ID] = g.Offsets[0].Offset
	}
	if !maps.Equal(got, map[string]int64{"new": 5, "rewound": 6, "deleted": 7}) {
		t.Errorf("got %v", got)
	}
}
