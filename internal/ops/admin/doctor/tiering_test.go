package doctor

import (
	"slices"
	"testing"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/common/config"
	"weir/internal/ops/admin"
)

func (c *Cluster) setStores(stores ...string) {
	c.Settings = map[int32]Settings{}
	for i, store := range stores {
		c.Settings[int32(i+1)] = Settings{tier.StoreKey: {Value: store}}
	}
}

func (c *Cluster) addRemoteMetadata(retentionMs string) {
	t := c.addInternal(tier.MetadataTopic, 1, 2, 3)
	t.Cleanup = admin.Cleanup{Delete: true, RetentionBytes: -1}
	t.Cleanup.Set("retention.ms", retentionMs)
	c.TopicSettings = map[string]Settings{t.Name: {"retention.ms": {Value: retentionMs}}}
}

var tierCauses = []cause{
	{func(c *Cluster) {
		c.Remote = admin.RemoteUsage{part(0): {WaitMs: lateUpload.Milliseconds()}, part(1): {WaitMs: time.Hour.Milliseconds()}, part(2): {WaitMs: 1}}
	}, Risk, "uploads to remote storage are late on 2 partitions", "t-1 has waited for 1h0m0s on broker 2"},
	{func(c *Cluster) { c.setStores("s3://a", "s3://a", "") }, Advice, "the brokers name different stores for tiered storage", "no store on 3, s3://a on 1, 2"},
	{func(c *Cluster) { c.setStores("s3://a", "s3://b"); c.setTopicKey(config.TieredKey, "true") },
		Risk, "the brokers name different stores for tiered storage", "s3://b on 2"},
	{func(c *Cluster) { c.addRemoteMetadata("1000") },
		Risk, "the settings of __remote_log_metadata can lose the list of remote segments",
		"__remote_log_metadata retention.ms=-1"},
}

func TestHealthyTieringHasNoFinding(t *testing.T) {
	c := healthy()
	c.setStores("s3://a", "s3://a") // the third runs Apache Kafka
	c.addRemoteMetadata("-1")
	c.Remote = admin.RemoteUsage{part(0): {WaitMs: time.Minute.Milliseconds(), Pending: tier.Amount{Segments: 9}}}
	wantTitles(t, c)
}

func TestFullDiskShortensOnlyTheLocalRetentionOfATieredTopic(t *testing.T) {
	c := healthy()
	c.Topics[0].Cleanup = admin.Cleanup{Delete: true, RetentionMs: week, RetentionBytes: -1}
	c.TopicSettings = map[string]Settings{"t": {config.TieredKey: {Value: "true"}, localRetentionKey: {Value: "-2"}}}
	c.Brokers[0].Dirs = []Dir{{Path: "/data", Total: 1000, Free: 100}}
	c.grow("t")
	want := []string{c.setTopic("t", "local.retention.ms=3600000")}
	if found := Check(c); len(found) != 1 || !slices.Equal(listCommands(found[0]), want) {
		t.Errorf("%+v", found)
	}
}
