package cluster

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

func TestDeleteRecordsCompletesOnAnIdleReplicatedPartition(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Props:   map[string]string{"transaction.state.log.num.partitions": "1"},
	})
	c.Start(t)
	ctx, client := t.Context(), c.Client(t, kgo.TransactionalID("writer"), kgo.DefaultProduceTopic("t"))
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(ctx, 1, 3, nil, "t"); err != nil {
		t.Fatal(err)
	}
	err := client.BeginTransaction()
	for range 6 {
		err = errors.Join(err, client.ProduceSync(ctx, kgo.StringRecord("v")).FirstErr())
	}
	err = errors.Join(err, client.EndTransaction(ctx, kgo.TryCommit), client.BeginTransaction())
	if err = errors.Join(err, client.ProduceSync(ctx, kgo.StringRecord("open")).FirstErr()); err != nil {
		t.Fatal(err)
	}
	deleted, err := admin.DeleteRecords(ctx, kadm.OffsetsList{{Topic: "t", At: 6}}.Offsets())
	if got := deleted["t"][0]; err != nil || got.Err != nil || got.LowWatermark != 6 {
		t.Fatalf("%+v, %v", got, err)
	}
}

func TestControllerOnlyUncordonsDirectories(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{
		{Roles: testnode.ControllerOnly},
		{Roles: testnode.BrokerOnly, LogDirs: 3},
	}})
	c.Start(t)
	broker := c.Client(t).SeedBrokers()[0]
	controller := c.Client(t, kgo.SeedBrokers(c.Node(1).Controller)).SeedBrokers()[0]
	dirs := c.Node(2).LogDirs
	for i, step := range []struct {
		via   *kgo.Broker
		op    kmsg.IncrementalAlterConfigOp
		value string
		want  error
	}{
		{controller, kmsg.IncrementalAlterConfigOpSet, dirs[0], kerr.InvalidConfig},
		{broker, kmsg.IncrementalAlterConfigOpSet, dirs[0] + "," + dirs[1], nil},
		{controller, kmsg.IncrementalAlterConfigOpAppend, dirs[2], kerr.InvalidConfig},
		{controller, kmsg.IncrementalAlterConfigOpSet, "*", kerr.InvalidConfig},
		{controller, kmsg.IncrementalAlterConfigOpSet, dirs[1] + " , " + dirs[0], nil},
		{controller, kmsg.IncrementalAlterConfigOpSubtract, dirs[0], nil},
		{controller, kmsg.IncrementalAlterConfigOpSet, dirs[0], kerr.InvalidConfig},
		{controller, kmsg.IncrementalAlterConfigOpSet, "", nil},
		{controller, kmsg.IncrementalAlterConfigOpDelete, "", nil},
	} {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker,
			ResourceName: "2",
			Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "cordoned.log.dirs", Op: step.op, Value: &step.value}},
		}}
		res, err := req.RequestWith(t.Context(), step.via)
		if err != nil {
			t.Fatal(err)
		}
		if got := kerr.ErrorForCode(res.Resources[0].ErrorCode); !errors.Is(got, step.want) {
			t.Fatalf("step %d, %v %q: got %v, want %v", i, step.op, step.value, got, step.want)
		}
	}
}

// Operators write the largest value for "forever". It is more minutes than a time.Duration holds.
func TestLargestOffsetRetentionKeepsOffsets(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{Props: map[string]string{
		"offsets.retention.minutes":           "2147483647",
		"offsets.retention.check.interval.ms": "10",
		"offsets.topic.num.partitions":        "1",
	}})
	n.Start(t)
	ctx, admin := t.Context(), n.Admin(t)
	if _, err := admin.CreateTopic(ctx, 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	offsets := kadm.OffsetsList{{Topic: "t", At: 7}}.Offsets()
	if err := errors.Join(admin.CommitAllOffsets(ctx, "kept", offsets), admin.CommitAllOffsets(ctx, "unused", offsets)); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.DeleteOffsets(ctx, "unused", offsets.TopicsSet()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		t.Fatal(err)
	}
	testnode.Until(t, testnode.Patience, "an expiry check, which removes the group without offsets", func() error {
		groups, err := admin.ListGroups(ctx)
		if _, ok := groups["unused"]; ok {
			return fmt.Errorf("groups: %v", groups.Groups())
		}
		return err
	})
	if got, err := admin.FetchOffsets(ctx, "kept"); err != nil || got["t"][0].At != 7 {
		t.Fatalf("offsets: %+v, %v", got, err)
	}
}
