package doctor

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/logend"
	"weir/internal/node/storage/salvage"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
)

func TestIncompleteExaminationIsARisk(t *testing.T) {
	c := healthy()
	c.Topics[0].Unclean = true // mere advice
	c.skip("disks", errors.Join(errors.New("one"), errors.New("two")))
	found := Check(c)
	if len(found) != 2 || found[0].Severity != Risk || !strings.Contains(found[0].Why, "disks: one; two") {
		t.Fatalf("%+v", found)
	}
	if c.PartitionSeverity(c.Topics[0].Partitions[0]) != Risk || len(c.RisksWithout(1)) != 1 {
		t.Error("weir doctor partition or weir safe-to-stop succeeds")
	}
}

func TestTopicErrorsAreNotExamined(t *testing.T) {
	r := &reader{Cluster: &Cluster{}}
	r.noteTopics(r.SetTopics(&kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{
		{Topic: new("secret"), ErrorCode: kerr.TopicAuthorizationFailed.Code},
		{Topic: new("z")},
		{ErrorCode: kerr.UnknownTopicID.Code},
		{Topic: new("a")},
	}}))
	if len(r.Topics) != 2 || r.Topic("a") == nil || r.Topic("z") == nil || r.Topic("secret") != nil {
		t.Errorf("%+v", r.Topics)
	}
	if text := fmt.Sprint(r.Unread); !strings.Contains(text, "topics: secret: ") || !strings.Contains(text, "and 1 more") {
		t.Error(text)
	}
}

func TestReplicaErrorsAreNotExamined(t *testing.T) {
	ps := healthy().Topics[0].Partitions
	err := markDamaged(2, []*Partition{&ps[0], &ps[1], &ps[2]},
		[]logend.Report{{Err: errors.New("pending")}, {Err: kerr.KafkaStorageError}, {Err: kerr.NotLeaderForPartition}})
	if !errors.Is(err, kerr.NotLeaderForPartition) || strings.Contains(err.Error(), "more") || len(ps[1].Damaged) != 1 || ps[2].Damaged != nil {
		t.Errorf("%v, %+v", err, ps)
	}
}

func TestGroupErrorsHideNoOtherGroup(t *testing.T) {
	c := healthy()
	c.Topics[0].Partitions[2].Leader = -1
	unknownEnd := func(p client.Partition) *group.Status {
		return &group.Status{Positions: map[client.Partition]group.Position{p: {End: -1}}, LagErr: kerr.KafkaStorageError}
	}
	found := map[string]*group.Status{
		"denied": {MembersErr: kerr.GroupAuthorizationFailed}, "deleted": {MembersErr: kerr.GroupIDNotFound},
		"unstable": {OffsetsErr: kerr.UnstableOffsetCommit}, "unreadable": unknownEnd(part(0)),
		"leaderless": unknownEnd(part(2)), "stale": unknownEnd(client.Partition{Topic: "gone"}),
	}
	got, err := c.usable([]group.Listed{{ID: "denied"}, {ID: "deleted"}, {ID: "unstable"}, {ID: "unreadable"}, {ID: "leaderless"}, {ID: "stale"}}, found)
	if len(got) != 4 || !errors.Is(err, kerr.GroupAuthorizationFailed) || !strings.Contains(err.Error(), "and 2 more") {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestBelowMinInSyncNamesTheEffectOnConsumers(t *testing.T) {
	for _, down := range []bool{false, true} {
		c := healthy()
		c.Topics[0].Partitions[0].InSync = []int32{1}
		if down {
			kill(c, 3, false)
		}
		if f := Check(c)[0]; !strings.Contains(f.Why, "consumers do not see the latest records") {
			t.Errorf("%+v", f)
		}
	}
}

func TestSilentNodeIsNotSimplyToBeStarted(t *testing.T) {
	c := healthy()
	kill(c, 3, false)
	c.Brokers[2].Unreachable, c.Quorum.Voters[2].Stalled = true, true
	if found := Check(c); len(found) != 1 || strings.Contains(fmt.Sprint(found), "{start ") {
		t.Errorf("%v", found)
	}
}

func TestDamagedRecordsBreakOnlyTheirPartition(t *testing.T) {
	c := healthy()
	c.Brokers[0].Damage = salvage.NewDamageReport([]salvage.DamagedSegment{{Topic: "t", Offset: 380, Leads: true}}, nil)
	ps := c.Topics[0].Partitions
	found := c.DamagedSegments(1, ps[0])
	if len(found) != 1 || c.PartitionSeverity(ps[0]) != Broken || c.PartitionSeverity(ps[1]) != Advice {
		t.Errorf("%+v", found)
	}
}
