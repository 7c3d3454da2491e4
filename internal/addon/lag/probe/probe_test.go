package probe

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/lag"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
)

const (
	nowMs = 1_800_000_000_000
	end   = 100
)

var ample = Budget{Bytes: 1 << 30}

// fakeSource gives each partition a batch for each offset. The record at offset n is end-n seconds old.
type fakeSource struct {
	log         Log
	valueBytes  int
	markersFrom int64 // 0 for none
	moreRecords int64 // in each batch
	isEmpty     bool
	isUnstable  bool
	reads       []Read
	bytes       int
}

func (f *fakeSource) DescribeLogs(_ context.Context, partitions map[Partition]Policy) (map[Partition]Log, error) {
	logs := map[Partition]Log{}
	for p := range partitions {
		logs[p] = f.log
	}
	return logs, nil
}

func (f *fakeSource) ReadBatches(_ context.Context, reads []Read) (map[Partition]lag.Batches, error) {
	batches := map[Partition]lag.Batches{}
	for i, r := range reads {
		if _, isRepeated := batches[r.Partition]; isRepeated {
			return nil, errors.New("a partition is named twice")
		}
		o := batch.NewOptions()
		o.BaseOffset, o.Control = r.Offset, f.markersFrom > 0 && r.Offset >= f.markersFrom
		b := batch.NewBuilder(o)
		for i := range 1 + f.moreRecords {
			b.Append(nowMs-(end-r.Offset-i)*1000, nil, make([]byte, f.valueBytes), nil)
		}
		data := b.Build()
		if f.isEmpty || i > 0 && len(data) > int(r.MaxBytes) {
			data = nil
		}
		batches[r.Partition] = lag.Batches{Data: data, IsUnstable: f.isUnstable}
		f.bytes += len(data)
	}
	f.reads = append(f.reads, reads...)
	return batches, nil
}

func at(partition int32, offset int64) Query {
	return Query{Partition: Partition{Topic: "t", Index: partition}, Offset: offset, End: end}
}

// refresh returns the ages in seconds, with -1 for those that are not measured.
func refresh(t *testing.T, m *Memory, source Source, budget Budget, queries ...Query) (ages []int64) {
	t.Helper()
	m.Trim(queries)
	if err := m.Refresh(t.Context(), source, queries, budget, nowMs); err != nil && !errors.Is(err, ErrBudget) {
		t.Fatal(err)
	}
	for _, q := range queries {
		age := m.Times(q, nowMs).Age
		if age.Quality == lag.Unmeasured {
			ages = append(ages, -1)
		} else {
			ages = append(ages, age.Seconds())
		}
	}
	return ages
}

func expect(t *testing.T, got []int64, want ...int64) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestEachPositionIsReadOnce(t *testing.T) {
	m, source := new(Memory), new(fakeSource)
	queries := []Query{at(0, 10), at(0, 10), at(0, 40), at(1, 99), at(1, end), at(1, -1), at(1, end+1)}
	for range 2 {
		expect(t, refresh(t, m, source, ample, queries...), 90, 90, 60, 1, 0, -1, -1)
		expect(t, []int64{int64(len(source.reads))}, 3)
	}
}

func TestOneBatchServesAllGroupsWithinIt(t *testing.T) {
	m, source, oneRead := new(Memory), &fakeSource{moreRecords: 9}, Budget{Bytes: 1}
	expect(t, refresh(t, m, source, oneRead, at(0, 59), at(0, 50), at(0, 60)), 41, 50, -1)
	expect(t, refresh(t, m, source, oneRead, at(0, 60), at(0, 65), at(0, 5)), 40, 35, -1)
}

func TestChangedLogsAreReadAgain(t *testing.T) {
	m, source := new(Memory), new(fakeSource)
	q := at(0, 10)
	refresh(t, m, source, ample, q)
	source.log.Start = 30
	expect(t, refresh(t, m, source, ample, q), 70)
	q.LeaderEpoch++
	refresh(t, m, source, ample, q)
	for _, q.Policy.Compacted = range []bool{false, true} {
		if err := m.Refresh(t.Context(), source, []Query{q}, ample, nowMs+compactedMaxAgeMs); err != nil {
			t.Fatal(err)
		}
	}
	expect(t, []int64{int64(len(source.reads))}, 4)
}

func TestMarkersAreNoLagUntilARecordFollows(t *testing.T) {
	m, source := new(Memory), &fakeSource{markersFrom: 1}
	q := at(0, 50)
	q.End = 90
	expect(t, refresh(t, m, source, ample, q), 0)
	source.markersFrom, q.End = 0, end
	expect(t, refresh(t, m, source, ample, q), 10)
}

func TestRecordOfAnOpenTransactionIsReadAgain(t *testing.T) {
	m, source := new(Memory), &fakeSource{isUnstable: true}
	expect(t, refresh(t, m, source, ample, at(0, 98)), 2)
	source.isUnstable, source.markersFrom = false, 1
	expect(t, refresh(t, m, source, ample, at(0, 98)), 0)
}

func TestOneReadForEachPosition(t *testing.T) {
	m, source := new(Memory), &fakeSource{markersFrom: 1}
	once := Budget{Bytes: ample.Bytes, ReadsOnce: true}
	expect(t, refresh(t, m, source, once, at(0, 10), at(0, 99), at(1, 5)), -1, 0, -1)
	expect(t, []int64{int64(len(source.reads)), m.Backlog(at(0, 10)).CountSkipped()}, 3, 1)
}

func TestLargeBatchesArrive(t *testing.T) {
	for _, size := range []int{16_000, 2 << 20} {
		source := &fakeSource{valueBytes: size}
		expect(t, refresh(t, new(Memory), source, ample, at(0, 1), at(1, 2), at(2, 3), at(3, 4), at(4, 5)),
			99, 98, 97, 96, 95)
	}
}

func TestBudgetServesLiveGroupsFirstAndAllInTurn(t *testing.T) {
	m, source, oneRead := new(Memory), new(fakeSource), Budget{Bytes: 1}
	moving, stalled, abandoned := at(0, 10), at(1, 90), at(2, 0)
	moving.IsLive, stalled.IsLive = true, true
	expect(t, refresh(t, m, source, oneRead, abandoned, stalled, moving), -1, -1, 90)
	moving.Offset++
	expect(t, refresh(t, m, source, oneRead, abandoned, stalled, moving), -1, 10, -1)
	expect(t, refresh(t, m, source, oneRead, abandoned, stalled, moving), -1, 10, 89)
	expect(t, refresh(t, m, source, oneRead, abandoned, stalled, moving), 100, 10, 89)
}

func TestBudgetAndMemoryHoldInACrowd(t *testing.T) {
	const crowd, budget = 3000, 1 << 20
	m := new(Memory)
	for offset := range int64(3) {
		source, queries := &fakeSource{valueBytes: 2000}, make([]Query, crowd)
		for i := range queries {
			queries[i] = at(int32(i), offset)
		}
		refresh(t, m, source, Budget{Bytes: budget}, queries...)
		if source.bytes < budget || source.bytes > budget+firstReadBytes || len(m.entries) > 2*crowd {
			t.Errorf("%d bytes were read, and %d entries are kept", source.bytes, len(m.entries))
		}
	}
}

func TestRemoteRecordsAreReadOnlyIfAllowed(t *testing.T) {
	local := Budget{Bytes: ample.Bytes, LocalOnly: true}
	m, source := new(Memory), &fakeSource{log: Log{LocalStart: 50}}
	expect(t, refresh(t, m, source, local, at(0, 49), at(0, 50)), -1, 50)
	source.log.LocalStart = -1
	expect(t, refresh(t, m, source, local, at(0, 50), at(0, 60)), 50, -1)
	expect(t, refresh(t, m, source, ample, at(0, 49)), 51)
}

func TestSearchEndsIfNothingArrives(t *testing.T) {
	m := new(Memory)
	err := m.Refresh(t.Context(), &fakeSource{isEmpty: true}, []Query{at(0, 1), at(1, 1)}, ample, nowMs)
	if age := m.Times(at(0, 1), nowMs).Age; !errors.Is(err, errNoRecords) || age.Quality != lag.Unmeasured {
		t.Errorf("got %+v, and the error %v", age, err)
	}
}

// failingSource has a leader that refuses to read partition 0.
type failingSource struct{ fakeSource }

func (f *failingSource) ReadBatches(ctx context.Context, reads []Read) (map[Partition]lag.Batches, error) {
	if reads[0].Index != 0 {
		return f.fakeSource.ReadBatches(ctx, reads)
	}
	rows := []kmsg.FetchResponseTopicPartition{{ErrorCode: kerr.KafkaStorageError.Code}}
	return Leader{Send: func(context.Context, kmsg.Request) (kmsg.Response, error) {
		return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "t", Partitions: rows}}}, nil
	}}.ReadBatches(ctx, reads)
}

func TestFailedPartitionIsNamedAndOthersAreRead(t *testing.T) {
	m, failing, other := new(Memory), at(0, 1), at(1, 1)
	failing.IsLive = true
	err := m.Refresh(t.Context(), new(failingSource), []Query{failing, other}, ample, nowMs)
	if age := m.Times(other, nowMs).Age; !errors.Is(err, kerr.KafkaStorageError) || age.Seconds() != 99 {
		t.Errorf("got %+v, and the error %v", age, err)
	}
}

func TestPolicyHasNoDeadlineThatLogsIgnore(t *testing.T) {
	backlog := lag.Backlog{First: lag.Record{TimestampMs: nowMs, Found: true}, End: end}
	none := lag.Deadline{Quality: lag.Complete}
	for _, c := range []struct {
		topic               string
		suspended, mirrored bool
		want                lag.Deadline
	}{
		{topic: "plain", want: lag.Deadline{Ms: 1000, Limit: lag.ByTime, Quality: lag.Complete}},
		{topic: "suspended", suspended: true, want: none},
		{topic: "__consumer_offsets", want: none},
		{topic: "mirror", mirrored: true},
	} {
		policy := NewPolicy(c.topic, config.Topic{
			CleanupDelete: true, RetentionMs: 1000, RetentionBytes: -1,
			CleanupSuspended: c.suspended, IsCopy: c.mirrored,
		})
		if got := lag.Measure(backlog, policy.Expiry, nowMs).Deadline; got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.topic, got, c.want)
		}
	}
}

func TestLeaderSendsNothingThatWouldBeDenied(t *testing.T) {
	var fetches int
	leader := Leader{Send: func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		switch req := req.(type) {
		case *kmsg.MetadataRequest:
			return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{
				{Topic: new("t"), AuthorizedOperations: 1 << kmsg.ACLOperationRead},
				{Topic: new("hidden"), AuthorizedOperations: 1 << kmsg.ACLOperationDescribe},
			}}, nil
		case *kmsg.ListOffsetsRequest:
			res := new(kmsg.ListOffsetsResponse)
			for _, topic := range req.Topics {
				rows := make([]kmsg.ListOffsetsResponseTopicPartition, 1)
				res.Topics = append(res.Topics, kmsg.ListOffsetsResponseTopic{Topic: topic.Topic, Partitions: rows})
			}
			return res, nil
		case *kmsg.DescribeClusterRequest:
			return new(kmsg.DescribeClusterResponse), nil
		case *kmsg.FetchRequest:
			fetches++
			if len(req.Topics) == 1 && req.Topics[0].Topic == "t" {
				return &kmsg.FetchResponse{ThrottleMillis: 1}, nil
			}
		}
		t.Errorf("it has sent %+v", req)
		return nil, errors.ErrUnsupported
	}}
	sized, hidden := at(0, 1), at(0, 1)
	sized.Policy.Expiry, hidden.Topic = lag.Expiry{Known: true, Deletes: true, Bytes: 1}, "hidden"
	err := new(Memory).Refresh(t.Context(), leader, []Query{sized, hidden, at(0, 2), sized}, ample, nowMs)
	if !errors.Is(err, ErrThrottled) || !errors.Is(err, ErrMayNotRead) || fetches != 1 {
		t.Errorf("%d fetches, and the error %v", fetches, err)
	}
}
