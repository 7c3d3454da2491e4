package broker_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/addon/tier"
	"weir/internal/common/base/notice"
)

const tieredProperties = `
weir.remote.storage.url=file:///bucket
rlmm.config.remote.log.metadata.topic.num.partitions=3
log.initial.task.delay.ms=1
log.retention.check.interval.ms=100
`

func TestSingleNodeTiersAndReadsBackAfterARestart(t *testing.T) {
	t.Parallel()
	const properties, records = nodeProperties + tieredProperties, 5
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	disk := formatted(t, properties)
	disk.SetNow(time.Now)
	if err := disk.MkdirAll("/bucket", 0o755); err != nil {
		t.Fatal(err)
	}
	b := runningNode(t, properties, disk)
	c := plain(t, b)
	admin := kadm.NewClient(c)
	settings := map[string]*string{"remote.storage.enable": new("true"), "local.retention.ms": new("1"), "internal.segment.bytes": new("100")}
	if _, err := admin.CreateTopic(ctx, 1, 1, settings, "t"); err != nil {
		t.Fatal(err)
	}
	for i := range records {
		if err := c.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for {
		local, err := admin.ListLocalLogStartOffsets(ctx, "t")
		if err != nil {
			t.Fatal(err)
		}
		if local["t"][0].Offset == records {
			break
		}
		time.Sleep(20 * time.Millisecond) // nothing announces a local deletion
	}
	checkTieringIsProtected(ctx, t, admin)
	c.Close()
	stopNode(t, b)

	b = runningNode(t, properties, disk)
	defer stopNode(t, b)
	c = newClient(t, b, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().AtStart()}}))
	defer c.Close()
	for next := 0; next < records; {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for _, r := range fetches.Records() {
			if string(r.Value) != fmt.Sprint(next) {
				t.Fatalf("read %q at %d, want %d", r.Value, r.Offset, next)
			}
			next++
		}
	}
}

func checkTieringIsProtected(ctx context.Context, t *testing.T, admin *kadm.Client) {
	refused := func(what string, want, got, err error) {
		if err != nil || !errors.Is(got, want) {
			t.Errorf("%s: %v, %v; want %v", what, got, err, want)
		}
	}
	for topic, value := range map[string]string{"t": "false", tier.MetadataTopic: "true"} {
		altered, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "remote.storage.enable", Value: &value}}, topic)
		if err != nil {
			t.Fatal(err)
		}
		refused("remote.storage.enable of "+topic, kerr.InvalidConfig, altered[0].Err, nil)
	}
	deleted, err := admin.DeleteTopics(ctx, tier.MetadataTopic)
	refused("deletion", kerr.PolicyViolation, deleted.Error(), err)
	added, err := admin.CreatePartitions(ctx, 1, tier.MetadataTopic)
	refused("more partitions", kerr.InvalidPartitions, added.Error(), err)
	cut, err := admin.DeleteRecords(ctx, kadm.Offsets{tier.MetadataTopic: {0: {Topic: tier.MetadataTopic, At: -1}}})
	refused("DeleteRecords", kerr.InvalidTopicException, cut.Error(), err)
}

func TestMissingStoreIsNamedAndTheNodeStarts(t *testing.T) {
	t.Parallel()
	n := startNoticeNode(t, tieredProperties)
	defer n.client.Close()
	n.want(notice.RemoteStoreUnusable, "file:///bucket", "err", "does not exist")
	if err := n.produce(&kgo.Record{Topic: "t"}, "remote.storage.enable", "true"); err != nil {
		t.Error(err)
	}
}
