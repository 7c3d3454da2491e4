package api

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/wire"
)

func TestDeposedLeaderDoesNotAcknowledgeDeleteRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, 1, 2)
		follower := records.NewRegisterBrokerRecord()
		follower.BrokerID, follower.Fenced = 2, false
		r.change(records.Versioned{Record: &follower})
		r.append(0)
		r.follow(0, 1)
		q := &kmsg.DeleteRecordsRequest{TimeoutMillis: 30_000, Topics: []kmsg.DeleteRecordsRequestTopic{
			{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 1}}},
		}}
		h := &DeleteRecords{Images: r.images, Replicas: r.replicas, Clock: r.clock}
		done := make(chan wire.Response, 1)
		go func() { done <- h.Handle(t.Context(), r.call(), q) }()
		synctest.Wait()
		if len(done) > 0 {
			t.Fatal("responded before the follower deleted anything")
		}
		r.replica(0).Follow(2, 5, 5)
		row := (<-done).(wire.Message).Response.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0]
		if row.ErrorCode != kerr.NotLeaderForPartition.Code || row.LowWatermark != -1 {
			t.Errorf("the new leader still has the record, but the response is %+v", row)
		}
	})
}
