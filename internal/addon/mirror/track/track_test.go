package track

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/mirror"
)

// Whole conversations with a source are tested in package copier.

var now = time.UnixMilli(1_700_000_000_000)

func batchAt(offset int64, keys ...string) []byte {
	o := batch.NewOptions()
	o.BaseOffset = offset
	b := batch.NewBuilder(o)
	for _, key := range keys {
		b.Append(now.UnixMilli(), []byte(key), []byte("value"), nil)
	}
	return b.Build()
}

func TestOnlyCommittedWholeBatchesAreAppended(t *testing.T) {
	committed := batchAt(0, "a", "b")
	for name, rest := range map[string][]byte{"above the high watermark": batchAt(2, "c", "d"), "cut": batchAt(2, "c")[:30], "backwards": committed} {
		p, log := New(time.Second), Log{}
		step, err := p.Receive(now, log, Response{Query: p.Next(log), Records: slices.Concat(committed, rest), HighWatermark: 3}, nil)
		if err != nil || !slices.Equal(step.Append, committed) {
			t.Errorf("%s: %d bytes, %v", name, len(step.Append), err)
		}
	}
}

func TestLagFollowsWhatIsCommitted(t *testing.T) {
	p := New(time.Second)
	for i := range int64(1000) { // the source grows by an offset each second
		p.history.note(i, now.Add(time.Duration(i)*time.Second), -1)
	}
	var s mirror.Status
	if p.Describe(now.Add(1000*time.Second), Log{Committed: 998, End: 999}, 0, &s); s.LagMs != 2000 || len(p.history.marks) > maxMarks {
		t.Fatalf("lag of %d ms from %d marks", s.LagMs, len(p.history.marks))
	}
}

func FuzzReceive(f *testing.F) {
	ours := batchAt(0, "a", "b")
	f.Add(ours, batchAt(2, "c"), int64(3), true)
	f.Add(batchAt(1, "b"), slices.Concat(ours, batchAt(5, "a")), int64(6), false)
	f.Fuzz(func(t *testing.T, first, second []byte, highWatermark int64, fenced bool) {
		p, log := New(time.Second), Log{Committed: 2, End: 2, DeleteRetention: time.Hour}
		var tail Tail
		if err := tail.Add(ours, nil); err != nil {
			t.Fatal(err)
		}
		p.Compare(log, p.Next(log), &tail)
		for _, records := range [][]byte{first, first, second} {
			query := p.Next(log)
			if query.Kind != Fetch {
				return
			}
			step, _ := p.Receive(now, log, Response{Query: query, Records: records, HighWatermark: highWatermark, Fenced: fenced}, nil)
			for e := range each(step.Append) {
				if e.LastOffset() < log.End || e.LastOffset() >= highWatermark {
					t.Fatalf("offset %d is appended", e.LastOffset())
				}
			}
		}
	})
}

func namedIn(req *kmsg.FetchRequest) (partitions []int32) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			partitions = append(partitions, p.Partition)
		}
	}
	return partitions
}

func responseOf(session int32, partitions ...kmsg.FetchResponseTopicPartition) *kmsg.FetchResponse {
	for i := range partitions {
		partitions[i].PreferredReadReplica = -1
	}
	return &kmsg.FetchResponse{SessionID: session, Topics: []kmsg.FetchResponseTopic{{Topic: "t", Partitions: partitions}}}
}

func sessionOf(version int16) *Session[int32] {
	s := NewSession[int32](version)
	for i := range int32(3) {
		s.Put(Key{Topic: "t", Partition: i}, i, Query{Kind: Fetch}, -1)
	}
	s.Request(0, 0)
	return s
}

func TestSessionRepeatsWhatTheSourceLeavesOut(t *testing.T) {
	s := sessionOf(11)
	s.Response(responseOf(5, kmsg.FetchResponseTopicPartition{Partition: 1, HighWatermark: 7}))
	s.Put(Key{Topic: "t", Partition: 1}, 9, Query{Kind: Fetch, Offset: 7}, -1)
	s.Drop(Key{Topic: "t", Partition: 2}, 2)
	if req, _ := s.Request(0, 0); req.SessionID != 5 || req.SessionEpoch != 1 || !slices.Equal(namedIn(req), []int32{1}) || len(req.ForgottenTopics) != 1 {
		t.Fatalf("%+v", req)
	}
	if results, complete, _ := s.Response(&kmsg.FetchResponse{SessionID: 5, ThrottleMillis: 1}); complete || len(results) > 0 {
		t.Fatalf("a throttled response gave %+v", results)
	}
	s.Request(0, 0)
	if results, complete, _ := s.Response(responseOf(5)); !complete || len(results) != 1 || results[0].Owner != 9 || results[0].HighWatermark != 7 {
		t.Fatalf("%+v", results)
	}
	s.Request(0, 0)
	s.Response(&kmsg.FetchResponse{ErrorCode: kerr.FetchSessionIDNotFound.Code})
	if req, _ := s.Request(0, 0); req.SessionID != 0 || req.SessionEpoch != 0 || !slices.Equal(namedIn(req), []int32{0, 1}) {
		t.Fatalf("after an eviction: %+v", req)
	}
}

func TestWithoutASessionEachPartitionComesFirstInTurn(t *testing.T) {
	s := sessionOf(5)
	s.Response(responseOf(0, kmsg.FetchResponseTopicPartition{Partition: 0, RecordBatches: batchAt(0, "a")}))
	if req, _ := s.Request(0, 0); !slices.Equal(namedIn(req), []int32{1, 2, 0}) {
		t.Fatal(namedIn(req))
	}
}

func TestSessionRefusesPartitionsThatWereNotAskedFor(t *testing.T) {
	for _, partitions := range [][]kmsg.FetchResponseTopicPartition{{{Partition: 3}}, {{Partition: 1}, {Partition: 1}}} {
		if _, _, err := sessionOf(11).Response(responseOf(5, partitions...)); err == nil {
			t.Errorf("accepted %+v", partitions)
		}
	}
}

func TestABackupIsNeverCopiedTooLate(t *testing.T) {
	for _, immutable := range []bool{false, true} {
		p := New(time.Second)
		p.Configure(Settings{Immutable: immutable})
		if late := p.isLate(now, Log{}, 0, 0); late == immutable {
			t.Errorf("immutable: %t, late: %t", immutable, late)
		}
	}
}
