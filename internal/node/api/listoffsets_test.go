package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
)

func latestRequest(replicaID, leaderEpoch int32) *kmsg.ListOffsetsRequest {
	return &kmsg.ListOffsetsRequest{Version: 5, ReplicaID: replicaID, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: leaderEpoch, Timestamp: tsLatest}}},
	}}
}

func TestOnlyLibrdkafkaGetsNotLeaderForAnOldEpoch(t *testing.T) {
	r := newRig(t, 1, 1)
	h := &ListOffsets{Images: r.images, Replicas: r.replicas}
	current := r.replica(0).Status().LeaderEpoch
	for _, test := range []struct {
		library string
		epoch   int32
		want    int16
	}{
		{"librdkafka", current, 0},
		{"librdkafka", current - 1, kerr.NotLeaderForPartition.Code},
		{"librdkafka", current + 1, kerr.UnknownLeaderEpoch.Code},
		{"apache-kafka-java", current - 1, kerr.FencedLeaderEpoch.Code},
	} {
		call := r.call()
		call.Conn.SetSoftware(network.Software{Name: test.library})
		message, _ := h.Handle(t.Context(), call, latestRequest(-1, test.epoch)).(wire.Message)
		res, _ := message.Response.(*kmsg.ListOffsetsResponse)
		if got := res.Topics[0].Partitions[0].ErrorCode; got != test.want {
			t.Errorf("%s with epoch %d of %d: error %d, want %d", test.library, test.epoch, current, got, test.want)
		}
	}
}

func TestDamagedLogIsMeasuredBehindAWrapper(t *testing.T) {
	r := newRig(t, 1, 1)
	r.replicas.drop(rigTopic, 0)
	r.replicas.damaged = map[int32]logend.End{0: {Offset: 7, Epoch: 3}}
	h := &ListOffsets{Images: r.images, Replicas: struct{ Replicas }{r.replicas}}
	message, _ := h.Handle(t.Context(), r.call(), latestRequest(debuggingReplica, 4)).(wire.Message)
	res, _ := message.Response.(*kmsg.ListOffsetsResponse)
	if p := res.Topics[0].Partitions[0]; p.ErrorCode != kerr.KafkaStorageError.Code || p.Offset != 7 || p.LeaderEpoch != 3 {
		t.Errorf("got %+v", p)
	}
}
