package logend

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
)

func TestBest(t *testing.T) {
	for name, ends := range map[string][]End{
		"epoch before offset":    {{1, 90}, {2, 10}},
		"offset, then order":     {{2, 9}, {2, 10}, {2, 10}},
		"longer without epochs":  {{2, 9}, {NoEpoch, 10}},
		"shorter without epochs": {{NoEpoch, 8}, {0, 9}},
	} {
		if got := Best(ends); got != 1 {
			t.Errorf("%s: log %d of %v wins", name, got, ends)
		}
	}
}

func TestCurrentEpochIsReplacedByThatOfTheLastBatch(t *testing.T) {
	id := uuid.UUID{1}
	var partitions []Partition
	for i := range int32(6) {
		partitions = append(partitions, Partition{Topic: "t", TopicID: id, ID: i, LeaderEpoch: 9})
	}
	q := NewQuery(partitions)
	listed := []kmsg.ListOffsetsResponseTopicPartition{
		{Partition: 0, Offset: 5, LeaderEpoch: 9},
		{Partition: 1, Offset: 6, LeaderEpoch: 9},
		{Partition: 2, Offset: 7, LeaderEpoch: 8},
		{Partition: 3, Offset: 0, LeaderEpoch: 8},
		{Partition: 4, ErrorCode: kerr.NotLeaderForPartition.Code},
	}
	q.Handle(&kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: listed}}}, nil)
	for epoch := range int32(2) { // each response has room for one batch
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(1, nil, nil, nil)
		last := b.Build()
		last.SetLeaderEpoch(epoch)
		topic := kmsg.FetchResponseTopic{TopicID: id}
		for _, p := range q.Next().(*kmsg.FetchRequest).Topics[0].Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.FetchResponseTopicPartition{Partition: p.Partition})
		}
		topic.Partitions[0].RecordBatches = last
		q.Handle(&kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{topic}}, nil)
	}
	got := q.Reports()
	for i, want := range []End{{0, 5}, {1, 6}, {8, 7}, {NoEpoch, 0}} {
		if got[i].Err != nil || got[i].End != want {
			t.Errorf("partition %d: %+v, want %+v", i, got[i], want)
		}
	}
	if q.Next() != nil || !got[4].Loading() || !errors.Is(got[5].Err, errNoResponse) {
		t.Errorf("next request %v, reports %+v", q.Next(), got[4:])
	}
}

func TestQueryTellsWhichLogsHoldTheirBase(t *testing.T) {
	responses := []kmsg.OffsetForLeaderEpochResponseTopicPartition{
		{Partition: 0, LeaderEpoch: 3, EndOffset: 10},
		{Partition: 1, LeaderEpoch: 3, EndOffset: 9},
		{Partition: 2, LeaderEpoch: 2, EndOffset: 20},
		{Partition: 3, LeaderEpoch: 3, EndOffset: 10, ErrorCode: kerr.NotLeaderForPartition.Code},
	}
	partitions := []Partition{{Topic: "t", ID: 9, LeaderEpoch: 9}}
	listed := []kmsg.ListOffsetsResponseTopicPartition{{Partition: 9, Offset: 30, LeaderEpoch: 5}}
	for _, r := range responses {
		partitions = append(partitions, Partition{Topic: "t", ID: r.Partition, LeaderEpoch: 9, Base: End{3, 10}})
		row := kmsg.ListOffsetsResponseTopicPartition{Partition: r.Partition, Offset: 30, LeaderEpoch: 5}
		listed = append(listed, row)
	}
	q := NewQuery(partitions)
	req, isComparison := q.Next().(*kmsg.OffsetForLeaderEpochRequest)
	if !isComparison || len(req.Topics[0].Partitions) != 4 || req.Topics[0].Partitions[0].LeaderEpoch != 3 {
		t.Fatalf("the first request is %+v", req)
	}
	compared := []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "t", Partitions: responses}}
	q.Handle(&kmsg.OffsetForLeaderEpochResponse{Topics: compared}, nil)
	if key := q.Next().Key(); key != kmsg.ListOffsets.Int16() {
		t.Fatalf("the second request has the key %d", key)
	}
	q.Handle(&kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: listed}}}, nil)
	for i, got := range q.Reports() {
		if want := (Report{End: End{5, 30}, HoldsBase: partitions[i].ID == 0}); got != want {
			t.Errorf("partition %d: %+v, want %+v", partitions[i].ID, got, want)
		}
	}
}
