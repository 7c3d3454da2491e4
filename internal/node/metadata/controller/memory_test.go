package controller

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/footprint"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// smallLimit has room for 126 partitions with a replica each.
const smallLimit = 1 << 20

// memoryEnv has brokers 1 to 4 without limits, and the topics of mirrorEnv on broker 1.
type memoryEnv struct{ policyEnv }

func newMemoryEnv(t *testing.T) memoryEnv { return memoryEnv{newPolicyEnv(t)} }

func (e memoryEnv) editBroker(id int32, edit func(*image.Broker)) {
	stored, _ := e.img.Broker(id)
	b := *stored
	edit(&b)
	e.commit(Result{Records: []records.Versioned{b.Record(e.img.Features())}})
}

func (e memoryEnv) shrink(ids ...int32) {
	for _, id := range ids {
		e.editBroker(id, func(b *image.Broker) {
			b.Features = append(footprint.ListFeatures(smallLimit), b.Features...)
		})
	}
}

func newTopic(name string, partitions int32, factor int16) kmsg.CreateTopicsRequestTopic {
	return kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: factor}
}

func newAssignedTopic(name string, partitions int32, replicas ...int32) kmsg.CreateTopicsRequestTopic {
	topic := newTopic(name, -1, -1)
	for i := range partitions {
		row := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: i, Replicas: replicas}
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, row)
	}
	return topic
}

func (e memoryEnv) createAll(s Step, topics ...kmsg.CreateTopicsRequestTopic) []kmsg.CreateTopicsResponseTopic {
	r := e.core.CreateTopics(s, &kmsg.CreateTopicsRequest{Version: 7, Topics: topics})
	e.commit(r)
	return r.Response.(*kmsg.CreateTopicsResponse).Topics
}

func (e memoryEnv) tryTopic(topic kmsg.CreateTopicsRequestTopic, refusal string) {
	e.t.Helper()
	row := e.createAll(e.step(), topic)[0]
	e.expect(row.ErrorCode, row.ErrorMessage, refusal)
}

// moveAll gives the same replicas to a topic's first partitions, and returns how many were refused.
func (e memoryEnv) moveAll(name string, partitions int32, replicas ...int32) (refused int) {
	e.t.Helper()
	topic := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: name}
	for i := range partitions {
		row := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: i, Replicas: replicas}
		topic.Partitions = append(topic.Partitions, row)
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = append(req.Topics, topic)
	r := e.core.AlterPartitionReassignments(e.step(), req)
	e.commit(r)
	for _, row := range r.Response.(*kmsg.AlterPartitionAssignmentsResponse).Topics[0].Partitions {
		if row.ErrorCode != 0 {
			e.expect(row.ErrorCode, row.ErrorMessage, footprint.Key)
			refused++
		}
	}
	return refused
}

func TestTopicLoopStopsAtTheLimit(t *testing.T) {
	e := newMemoryEnv(t)
	e.shrink(1, 2, 3, 4)
	e.core.o.PartitionLimit = (*limit.Set)(nil).Register(limit.Spec{})
	var topics []kmsg.CreateTopicsRequestTopic
	for i := range 20 {
		topics = append(topics, newTopic(fmt.Sprint("loop", i), 12, 4))
	}
	s := e.step()
	s.Client = "router"
	for i, row := range e.createAll(s, append(topics, newTopic("small", 1, 4))...) {
		if i < 9 || row.Topic == "small" {
			e.expect(row.ErrorCode, row.ErrorMessage, "")
		} else {
			e.expect(row.ErrorCode, row.ErrorMessage, "raise "+footprint.Key)
		}
	}
	if status := e.core.o.PartitionLimit.Status(); status.Reached != 11 || status.LastClient != "router" {
		t.Errorf("the refusals were counted as %+v", status)
	}

	e.core = New(e.core.o) // a controller that has heard from no broker
	e.commit(e.core.Activate(e.step()))
	e.tryTopic(newTopic("next", 12, 4), "on broker 1")
	e.commit(e.core.DeleteTopics(e.step(), &kmsg.DeleteTopicsRequest{TopicNames: []string{"loop0"}}))
	e.tryTopic(newTopic("next", 12, 4), "")
}

func TestEveryKindOfGrowthNeedsRoom(t *testing.T) {
	e := newMemoryEnv(t)
	e.shrink(1, 2, 3, 4)
	e.tryTopic(newAssignedTopic("assigned", 140, 2), "on broker 2")

	req := &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "own", Count: 600}}}
	grown := e.core.CreatePartitions(e.step(), req).Response.(*kmsg.CreatePartitionsResponse).Topics[0]
	e.expect(grown.ErrorCode, grown.ErrorMessage, footprint.Key)

	e.alter("", kerr.PolicyViolation, footprint.Key, mirror.Grow(e.m, 600))
	mirrored := newTopic("m2", 600, 1)
	value := mirror.CreateValue("east", uuid.UUID{8})
	mirrored.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: mirror.CreateKey, Value: &value}}
	e.tryTopic(mirrored, footprint.Key)

	e.tryTopic(newAssignedTopic("a", 100, 2), "")
	e.tryTopic(newAssignedTopic("b", 100, 3), "")
	refused := e.moveAll("a", 100, 2, 3)
	if n := footprint.Measure(e.img, 3); refused != 86 || n.Used > n.Max {
		t.Errorf("%d new replicas were refused, which leaves %+v", refused, n)
	}
}

func TestLimitSparesInternalTopicsRestoresAndMoves(t *testing.T) {
	e := newMemoryEnv(t)
	e.tryTopic(newAssignedTopic("a", 200, 1, 2), "")
	e.tryTopic(newAssignedTopic("b", 200, 3, 4), "")
	e.shrink(1, 2, 3, 4)
	e.tryTopic(newTopic("ordinary", 1, 1), footprint.Key)
	if row := e.createAll(e.step(), newTopic("a", 1, 1))[0]; row.ErrorCode != kerr.TopicAlreadyExists.Code {
		t.Errorf("an application that creates its topics at every start gets error %d", row.ErrorCode)
	}

	for name := range strings.FieldsSeq("__consumer_offsets __transaction_state __share_group_state _schemas") {
		e.tryTopic(newAssignedTopic(name, 2, 1), "")
		if e.moveAll(name, 2, 1, 2, 3) > 0 {
			t.Errorf("%s was refused more replicas", name)
		}
	}

	link := e.link("restore")
	link.SourceClusterID = meaning.BackupSourcePrefix + "1"
	e.must(link.Edits()...)
	e.create("m-restored", mirror.CreateValue("restore", uuid.UUID{8}), nil)

	if e.moveAll("a", 1, 1, 2, 3) != 1 {
		t.Error("a full broker got a third replica")
	}
	e.editBroker(2, func(b *image.Broker) { b.Fenced = true })
	if e.moveAll("a", 1, 1, 2, 3) > 0 || e.moveAll("a", 200, 1, 3) > 0 {
		t.Error("the replicas of a lost broker were not replaced")
	}
}

func TestNewPartitionsAvoidAFullBroker(t *testing.T) {
	e := newMemoryEnv(t)
	e.shrink(2)
	e.tryTopic(newAssignedTopic("filler", 126, 2), "")
	e.tryTopic(newTopic("elsewhere", 8, 3), "")
	if n := e.img.NumReplicasOn(2); n != 126 {
		t.Errorf("the full broker has %d replicas", n)
	}
	e.tryTopic(newTopic("everywhere", 8, 4), "on broker 2")
	e.tryTopic(newTopic("metadata", 200, 1), "on broker 2")

	e.editBroker(4, func(b *image.Broker) { b.Fenced = true })
	e.tryTopic(newTopic("offline", 8, 3), "on broker 2")
	e.editBroker(4, func(b *image.Broker) { b.Fenced = false })
	e.editBroker(2, func(b *image.Broker) { b.Rack = new("b") })
	e.tryTopic(newTopic("one-rack", 8, 2), "on broker 2")
}

func TestNewPartitionsAvoidSeveralFullBrokers(t *testing.T) {
	e := newMemoryEnv(t)
	e.tryTopic(newAssignedTopic("filler", 110, 2, 3, 4), "")
	e.tryTopic(newAssignedTopic("large", 135, 1), "")
	e.shrink(2, 3, 4)
	for i := range 6 {
		e.tryTopic(newTopic(fmt.Sprint("t", i), 1, 1), "")
	}
}

func TestBrokerThatIsDownCountsOnlyWithReplicasOrAVote(t *testing.T) {
	e := newMemoryEnv(t)
	e.tryTopic(newAssignedTopic("old", 1, 1, 3), "")
	e.tryTopic(newAssignedTopic("large", 1200, 1), "")
	e.shrink(4)
	e.editBroker(4, func(b *image.Broker) { b.Fenced = true })
	e.tryTopic(newTopic("a", 1, 1), "")

	s := e.step()
	s.Quorum.Voters = []int32{1, 4}
	row := e.createAll(s, newTopic("b", 1, 1))[0]
	e.expect(row.ErrorCode, row.ErrorMessage, "on broker 4")

	e.shrink(3)
	e.editBroker(3, func(b *image.Broker) { b.Fenced = true })
	e.tryTopic(newTopic("b", 1, 1), "on broker 3, whose limit is 1048576. That broker is down.")
}

func TestAutomaticCreationStopsOnlyForNodesThatItCannotAvoid(t *testing.T) {
	e := newMemoryEnv(t)
	expect := func(voters []int32, factor int, want int32) {
		t.Helper()
		if n, found := footprint.FindNearlyFull(e.img, voters, factor); n.ID != want || found != (want != 0) {
			t.Errorf("with factor %d and voters %v, found %+v, want node %d", factor, voters, n, want)
		}
	}
	expect(nil, 5, 0)
	e.shrink(2)
	e.tryTopic(newAssignedTopic("a", 110, 2), "")
	expect(nil, 4, 0)
	e.tryTopic(newAssignedTopic("b", 5, 2), "")
	expect(nil, 4, 2)
	expect(nil, 3, 0)

	e.change("@2 weir.partitions.max.bytes=-1", "")
	e.tryTopic(newAssignedTopic("c", 800, 1), "")
	small := image.Controller{ID: 9, Features: footprint.ListFeatures(smallLimit)}
	e.commit(Result{Records: []records.Versioned{small.Record()}})
	expect([]int32{9}, 1, 9)
	expect(nil, 1, 0)
}

func TestLoopLeavesRoomBesideASmallBroker(t *testing.T) {
	e := newMemoryEnv(t)
	e.shrink(2)
	for i := 0; ; i++ {
		if _, isFull := footprint.FindNearlyFull(e.img, nil, 1); isFull {
			break
		}
		row := e.createAll(e.step(), newTopic(fmt.Sprint("loop-", i), 4, 1))[0]
		if row.ErrorCode != 0 {
			t.Fatalf("the loop has used all room with %d topics", i)
		}
	}
	e.tryTopic(newTopic("deliberate", 1, 1), "")
}

func TestDedicatedControllerLimitsTheMetadata(t *testing.T) {
	e := newMemoryEnv(t)
	small := image.Controller{ID: 9, Features: footprint.ListFeatures(smallLimit)}
	e.commit(Result{Records: []records.Versioned{small.Record()}})
	s := e.step()
	s.Quorum.Voters = []int32{1, 9}
	row := e.createAll(s, newTopic("large", 2100, 1))[0]
	e.expect(row.ErrorCode, row.ErrorMessage, "on controller 9")
	e.tryTopic(newTopic("large", 2100, 1), "") // it has left the quorum
}

func TestSettingOverridesTheRegisteredLimit(t *testing.T) {
	e := newMemoryEnv(t)
	e.tryTopic(newAssignedTopic("unknown", 200, 2), "")
	e.shrink(2)
	for i, step := range []struct{ resource, value, refusal string }{
		{"@", "0", "on broker 2"},
		{"@", "2097152", ""},
		{"@2", "1000", "on broker 2"},
		{"@2", "-1", ""},
		{"@2", "0", "on broker 2"},
		{"@2", "invalid", ""},
		{"@", "1000", "on broker 1"},
		{"@", "-1", ""},
	} {
		e.change(step.resource+" weir.partitions.max.bytes="+step.value, "")
		e.tryTopic(newAssignedTopic(fmt.Sprint("t", i), 1, 2), step.refusal)
	}
}
