package api

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
)

// topicCreator is a controller that serves CreateTopics by calling itself for each topic, which returns the error code.
type topicCreator func(name string) int16

func (c topicCreator) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	res := kmsg.NewPtrCreateTopicsResponse()
	for _, t := range req.(*kmsg.CreateTopicsRequest).Topics {
		row := kmsg.CreateTopicsResponseTopic{Topic: t.Topic, ErrorCode: c(t.Topic)}
		if req.GetVersion() >= 7 {
			row.TopicID = uuid.UUID{1}
		}
		res.Topics = append(res.Topics, row)
	}
	return res, nil
}

func (r *rig) addLedTopic(name string) {
	topic, p := records.NewTopicRecord(), records.NewPartitionRecord()
	topic.Name, topic.TopicID = name, uuid.UUID{1}
	p.TopicID, p.PartitionID, p.Replicas, p.ISR, p.Leader = topic.TopicID, 0, []int32{1}, []int32{1}, 1
	r.change(records.Versioned{Record: &topic}, records.Versioned{Record: &p})
}

func (r *rig) describeTopic(m *Metadata, version int16, topic kmsg.MetadataRequestTopic) kmsg.MetadataResponseTopic {
	req := kmsg.NewPtrMetadataRequest()
	req.Version, req.AllowAutoTopicCreation, req.Topics = version, true, []kmsg.MetadataRequestTopic{topic}
	return m.Handle(r.Context(), r.call(), req).(wire.Message).Response.(*kmsg.MetadataResponse).Topics[0]
}

func TestAutoCreatedTopicAppearsInTheFirstResponse(t *testing.T) {
	for _, version := range []int16{0, 3, 12} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 1, 1)
			m := &Metadata{Images: r.images, Clock: clock.System{}, AutoCreate: true, Controller: topicCreator(func(name string) int16 {
				time.AfterFunc(50*time.Millisecond, func() { r.addLedTopic(name) })
				return 0
			})}
			m.Waits = r.newWaits()
			topic := kmsg.MetadataRequestTopic{Topic: new("new")}
			if got := r.describeTopic(m, version, topic); got.ErrorCode != 0 || len(got.Partitions) != 1 {
				t.Errorf("v%d: %+v", version, got)
			}
		})
	}
}

func TestRefusedAutoCreationIsRetriableAndLoggedOnce(t *testing.T) {
	for _, refusal := range []*kerr.Error{kerr.InvalidReplicationFactor, kerr.PolicyViolation, kerr.InvalidTopicException} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 1, 1)
			var log strings.Builder
			m := &Metadata{
				Images:       r.images,
				AutoCreate:   true,
				Waits:        r.newWaits(),
				Controller:   topicCreator(func(string) int16 { return refusal.Code }),
				Clock:        r.clock,
				FailureLines: loggers.NewLimiter(1, 1/createFailureLogInterval.Seconds()),
				Logger:       slog.New(slog.NewTextHandler(&log, nil)),
			}
			for range 2 {
				if got := r.describeTopic(m, 12, kmsg.MetadataRequestTopic{Topic: new("new")}); got.ErrorCode != kerr.UnknownTopicOrPartition.Code {
					t.Errorf("%s: the client got code %d", refusal.Message, got.ErrorCode)
				}
			}
			synctest.Wait()
			if strings.Count(log.String(), refusal.Message) != 1 {
				t.Errorf("want %s once in the log: %q", refusal.Message, &log)
			}
		})
	}
}

func TestMetadataByIDNeedsVersion12(t *testing.T) {
	r := newRig(t, 1, 1)
	for version, want := range map[int16]int16{10: kerr.InvalidRequest.Code, 11: kerr.InvalidRequest.Code, 12: 0} {
		got := r.describeTopic(&Metadata{Images: r.images}, version, kmsg.MetadataRequestTopic{TopicID: rigTopic})
		if got.ErrorCode != want || got.Topic == nil {
			t.Errorf("v%d: %+v, want code %d and a name that is not null", version, got, want)
		}
	}
}

func TestMetadataV0ReportsOmittedReplicas(t *testing.T) {
	r := newRig(t, 1, 1)
	b := records.NewRegisterBrokerRecord()
	b.BrokerID, b.Fenced, b.EndPoints = 1, false, []records.RegisterBrokerRecordEndPoint{{Host: "h", Port: 1}}
	r.change(records.Versioned{Record: &b})
	m, topic := &Metadata{Images: r.images}, kmsg.MetadataRequestTopic{Topic: new("t")}
	if p := r.describeTopic(m, 0, topic).Partitions[0]; p.ErrorCode != kerr.ReplicaNotAvailable.Code || p.Leader != 1 || len(p.Replicas) != 1 {
		t.Errorf("v0: %+v", p)
	}
	if p := r.describeTopic(m, 1, topic).Partitions[0]; p.ErrorCode != 0 || !slices.Equal(p.Replicas, []int32{1, 2}) {
		t.Errorf("v1: %+v", p)
	}
}

func TestDescribedPartitionWithoutLeaderIsNoError(t *testing.T) {
	d := describing{img: newRig(t, 1, 1).images.Image()} // no broker is registered
	row, _ := d.page("t", 0, 10)
	if p := row.Partitions[0]; p.ErrorCode != 0 || p.LeaderID != -1 {
		t.Errorf("%+v", p)
	}
}

func TestDeleteRecordsRefusesInternalTopics(t *testing.T) {
	for _, name := range []string{"__consumer_offsets", "__transaction_state", "__share_group_state"} {
		r := newRig(t, 1, 1)
		r.append(0)
		r.addLedTopic(name)
		r.replicas.byKey[partKey{id: uuid.UUID{1}}] = r.replica(0) // its cleanup policy allows deletion
		h := &DeleteRecords{Images: r.images, Replicas: r.replicas, Clock: r.clock}
		req := kmsg.NewPtrDeleteRecordsRequest()
		req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}}}
		res := h.Handle(t.Context(), r.call(), req).(wire.Message).Response.(*kmsg.DeleteRecordsResponse)
		if p := res.Topics[0].Partitions[0]; p.ErrorCode != kerr.InvalidTopicException.Code || p.LowWatermark != -1 {
			t.Errorf("%s: %+v", name, p)
		}
	}
}
