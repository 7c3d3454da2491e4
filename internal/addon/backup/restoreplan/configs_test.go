package restoreplan

import (
	"testing"

	"weir/internal/addon/backup"
	"weir/internal/common/config"
)

func TestRenamedTopicOnlyTriesItsSchemas(t *testing.T) {
	for _, c := range []struct {
		name     string
		strategy config.Strategy
		enforces bool
	}{
		{"orders", config.TopicName, true},
		{"copy", config.RecordName, true},
		{"copy", config.TopicName, false},
		{"copy", config.TopicRecordName, false},
	} {
		source := &backup.Topic{Name: "orders", Replicas: 1, Configs: map[string]string{
			config.KeyRequireValueSchema: "true", config.KeyValueStrategy: string(c.strategy),
		}}
		plan := New(&backup.Point{}, []Topic{{Name: c.name, Source: source}}, Cluster{Brokers: 1})
		if r := config.ReadRequirement(c.name, plan.Topics[0].Configs); !r.Applies() || r.Enforces() != c.enforces {
			t.Errorf("%s with %s: got %+v", c.name, c.strategy, r)
		}
	}
}
