package api

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
	"weir/internal/node/replication/isr"
)

func TestLeaderValidatesForFranzGoDespiteAnOldEpoch(t *testing.T) {
	const old, current = 4, 5 // the rig starts in the old leader epoch
	for name, c := range map[string]struct {
		software              string
		sender, leader, epoch int32
		want                  error
	}{
		"old epoch":     {"kgo", -1, 1, old, nil},
		"current epoch": {"kgo", -1, 1, current, nil},
		"lagging node":  {"kgo", -1, 1, current + 1, kerr.UnknownLeaderEpoch},
		"former leader": {"kgo", -1, 2, old, kerr.NotLeaderForPartition},
		"follower":      {"kgo", 2, 1, old, kerr.FencedLeaderEpoch},
		"other library": {"apache-kafka-java", -1, 1, old, kerr.FencedLeaderEpoch},
	} {
		r := newRig(t, 1, 1)
		r.append(0)
		replica := r.replica(0)
		oldEnd := replica.Log().LogEnd()
		next := isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: current, PartitionEpoch: current}
		replica.Lead(next, r.clock.Now())
		r.append(0)
		if c.leader != 1 {
			replica.Follow(c.leader, current+1, current+1)
		}
		call := r.call()
		call.Conn.SetSoftware(network.Software{Name: c.software})
		rows := []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: c.epoch, LeaderEpoch: old}}
		topics := []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "t", Partitions: rows}}
		request := &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: c.sender, Topics: topics}
		h := &OffsetForLeaderEpoch{Images: r.images, Replicas: r.replicas}
		message := h.Handle(t.Context(), call, request).(wire.Message)
		got := message.Response.(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
		err := kerr.ErrorForCode(got.ErrorCode)
		if !errors.Is(err, c.want) {
			t.Errorf("%s: got the error %v, want %v", name, err, c.want)
		}
		if err == nil && (got.LeaderEpoch != old || got.EndOffset != oldEnd) {
			t.Errorf("%s: epoch %d ends at %d, want epoch %d and %d", name, got.LeaderEpoch, got.EndOffset, old, oldEnd)
		}
	}
}

func TestReplicaWithoutALeaderTellsTheControllerWhereAnEpochEnds(t *testing.T) {
	const old, current = 4, 5
	for name, c := range map[string]struct {
		version               int16
		sender, leader, epoch int32
		want                  error
	}{
		"controller":      {4, debuggingReplica, -1, current, nil},
		"with a leader":   {4, debuggingReplica, 2, current, kerr.NotLeaderForPartition},
		"lagging node":    {4, debuggingReplica, -1, current + 1, kerr.UnknownLeaderEpoch},
		"consumer":        {4, -1, -1, current, kerr.NotLeaderForPartition},
		"an old consumer": {2, debuggingReplica, -1, current, kerr.NotLeaderForPartition},
	} {
		r := newRig(t, 1, 1)
		r.append(0)
		replica := r.replica(0)
		replica.Follow(c.leader, current, current)
		rows := []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: c.epoch, LeaderEpoch: old}}
		topics := []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "t", Partitions: rows}}
		request := &kmsg.OffsetForLeaderEpochRequest{Version: c.version, ReplicaID: c.sender, Topics: topics}
		h := &OffsetForLeaderEpoch{Images: r.images, Replicas: r.replicas}
		message := h.Handle(t.Context(), r.call(), request).(wire.Message)
		got := message.Response.(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
		err := kerr.ErrorForCode(got.ErrorCode)
		isRight := got.LeaderEpoch == old && got.EndOffset == replica.Log().LogEnd()
		if !errors.Is(err, c.want) || err == nil && !isRight {
			t.Errorf("%s: got %+v, want the error %v", name, got, c.want)
		}
	}
}

// An adopted log can have records from before leader epochs, and must not seem empty to a group coordinator.
func TestEpochBeforeAllOthersEndsAtTheLogStart(t *testing.T) {
	r := newRig(t, 1, 1)
	r.append(0)
	log := r.replica(0).Log()
	log.AssignEpoch(3, log.LogEnd()) // it replaces the rig's epoch 4
	for epoch, want := range map[int32]int64{-2: 0, 2: log.LogEnd()} {
		rows := []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: epoch}}
		topics := []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "t", Partitions: rows}}
		request := &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: 2, Topics: topics}
		h := &OffsetForLeaderEpoch{Images: r.images, Replicas: r.replicas}
		message := h.Handle(t.Context(), r.call(), request).(wire.Message)
		got := message.Response.(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
		if got.EndOffset != want {
			t.Errorf("epoch %d ends at %d (error %d), want %d", epoch, got.EndOffset, got.ErrorCode, want)
		}
	}
}
