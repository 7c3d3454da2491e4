package doctor

import (
	"testing"

	"weir/internal/addon/registry"
	"weir/internal/ops/admin"
)

var registryCauses = []cause{
	{func(c *Cluster) {
		c.Registries = map[int32]*registry.Health{1: {Problem: "another runs"}, 2: {}, 3: {Problem: "another runs"}}
	}, Risk, "the schema registry is impaired on 2 brokers", "another runs (reported by 1"},
	{func(c *Cluster) { c.Registries = map[int32]*registry.Health{1: {Unreadable: 2}, 2: {Unreadable: 2}} },
		Advice, "the schema registry has skipped 2 unreadable records", "not served"},
	{func(c *Cluster) {
		unparsed := registry.Sample{Count: 3, Names: []string{"s version 2"}}
		c.Registries = map[int32]*registry.Health{1: {Unparsed: unparsed}, 2: {}}
	}, Advice, "the schema registry cannot parse 3 stored versions", "s version 2, 2 not shown"},
	{func(c *Cluster) { c.Registries = map[int32]*registry.Health{1: {Unchecked: 2}} },
		Advice, "the schema registry has yet to check 2 stored versions", "each run"},
	{func(c *Cluster) {
		c.Registries = map[int32]*registry.Health{1: {Importing: registry.Sample{Count: 1, Names: []string{":.c:"}}}}
	}, Risk, "the schema registry is in mode IMPORT", "in: :.c:"},
	{func(c *Cluster) {
		c.Topics[0].Name, c.Topics[0].Cleanup = registry.Topic, admin.Cleanup{Delete: true, Compact: true, RetentionMs: week, RetentionBytes: -1}
	}, Risk, "retention will delete the schemas in _schemas", "includes delete"},
}

func TestHealthyRegistryHasNoFinding(t *testing.T) {
	c := healthy()
	c.Registries = map[int32]*registry.Health{1: {}}
	c.Topics[0].Name, c.Topics[0].Cleanup = registry.Topic, admin.Cleanup{Compact: true, RetentionMs: week, RetentionBytes: -1}
	wantTitles(t, c)
}

func TestFlushedSchemasNeedNoFlushedOffsets(t *testing.T) {
	c := healthy()
	c.setFlushing(syncedByDefault, "__consumer_offsets", unsyncedByItself)
	c.Topics[0].Name, c.TopicSettings[registry.Topic] = registry.Topic, c.TopicSettings["t"]
	if got := unflushedState(c); got != nil {
		t.Errorf("found %+v", got)
	}
}
