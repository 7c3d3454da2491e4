package query

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
)

var errDown = errors.New("the broker is down")

// respond returns a client that stores its request in sent.
func respond[R kmsg.Request](sent *R, res kmsg.Response, err error) Client {
	return func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		*sent = req.(R)
		return res, err
	}
}

func TestEachPartitionGetsItsOwnOffset(t *testing.T) {
	type rows = []kmsg.ListOffsetsResponseTopicPartition
	res := &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{
		{Topic: "b", Partitions: rows{{Offset: 0}, {Partition: 1, Offset: -1}}},
		{Topic: "a", Partitions: rows{{Partition: 1, Offset: -1, ErrorCode: kerr.FencedLeaderEpoch.Code}, {Offset: 7}}},
	}}
	asked := []Partition{{"a", 0, 3}, {"b", 0, -1}, {"a", 1, 4}, {"b", 1, -1}, {"c", 0, -1}}
	var sent *kmsg.ListOffsetsRequest
	lookup := Lookup{Timestamp: Earliest, ReadCommitted: true, Version: 7}
	got, err := respond(&sent, res, nil).ListOffsets(t.Context(), lookup, asked...)
	want := []Offset{{7, nil}, {0, nil}, {-1, kerr.FencedLeaderEpoch}, {0, ErrIncomplete}, {0, ErrIncomplete}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
	if sent.ReplicaID != -1 || sent.IsolationLevel != 1 || sent.Version != 7 || len(sent.Topics) != 3 {
		t.Fatalf("sent %+v", sent)
	}
	if p := sent.Topics[0].Partitions[1]; p.Partition != 1 || p.CurrentLeaderEpoch != 4 || p.Timestamp != Earliest {
		t.Errorf("sent %+v", p)
	}
	if _, err := respond(&sent, nil, errDown).ListOffset(t.Context(), asked[0], Latest); !errors.Is(err, errDown) {
		t.Errorf("without a response: %v", err)
	}
}

func TestEachPositionGetsItsOwnRecords(t *testing.T) {
	rows := []kmsg.FetchResponseTopicPartition{{Partition: 2, ErrorCode: kerr.OffsetOutOfRange.Code}, {Partition: 1}}
	res := &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: rows}}}
	var sent *kmsg.FetchRequest
	client, fetch := respond(&sent, res, nil), Fetch{Topic: "a", MaxBytes: 100, Wait: time.Second}
	first := Position{Index: 1, Offset: 9, LeaderEpoch: 4, LastEpoch: 3}
	got := client.Fetch(t.Context(), fetch, first, Position{Index: 2}, Position{Index: 3})
	want := []Fetched{{&rows[1], nil}, {&rows[0], kerr.OffsetOutOfRange}, {nil, ErrIncomplete}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if sent.ReplicaID != -1 || sent.SessionEpoch != -1 || sent.MaxWaitMillis != 1000 {
		t.Errorf("sent %+v", sent)
	}
	p := sent.Topics[0].Partitions[0]
	if p.FetchOffset != 9 || p.CurrentLeaderEpoch != 4 || p.LastFetchedEpoch != 3 || p.PartitionMaxBytes != 100 {
		t.Errorf("sent %+v", p)
	}
	res.ErrorCode = kerr.UnknownTopicID.Code
	if row, err := client.FetchOne(t.Context(), fetch, first); row != nil || !errors.Is(err, kerr.UnknownTopicID) {
		t.Errorf("with an error of the whole response: %v and %v", row, err)
	}
}

func TestOldBrokerTakesOneGroup(t *testing.T) {
	partitions := []kmsg.OffsetFetchResponseTopicPartition{{Offset: 5}}
	res := &kmsg.OffsetFetchResponse{
		Version: FirstFetchOfMany - 1, Topics: []kmsg.OffsetFetchResponseTopic{{Topic: "a", Partitions: partitions}},
	}
	var sent *kmsg.OffsetFetchRequest
	got, isOld, err := respond(&sent, res, nil).FetchOffsets(t.Context(), []string{"g", "h"}, true)
	if err != nil || !isOld || len(got) != 1 || got[0].Group != "g" || got[0].Topics[0].Partitions[0].Offset != 5 {
		t.Errorf("got %+v, %t and %v", got, isOld, err)
	}
	if sent.Group != "g" || len(sent.Groups) != 2 || !sent.RequireStable {
		t.Errorf("sent %+v", sent)
	}
}

func TestResponseOfAnotherTypeIsAnError(t *testing.T) {
	var sent *kmsg.MetadataRequest
	client := respond(&sent, new(kmsg.FetchResponse), nil)
	if _, err := Call[*kmsg.MetadataResponse](t.Context(), client, new(kmsg.MetadataRequest)); err == nil {
		t.Error("got no error")
	}
}

func TestTimeoutEndsARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := Client(func(ctx context.Context, _ kmsg.Request) (kmsg.Response, error) {
			<-ctx.Done()
			return nil, context.Cause(ctx)
		})
		began := time.Now()
		_, err := silent.WithTimeout(clock.System{}, time.Minute).ListOffset(t.Context(), Partition{}, Latest)
		if took := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || took != time.Minute {
			t.Errorf("got %v after %s", err, took)
		}
	})
}
