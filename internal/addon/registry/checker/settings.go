package checker

import (
	"weir/internal/addon/registry"
	"weir/internal/addon/registry/require"
	"weir/internal/common/config"
)

// NewRule translates a topic's settings.
func NewRule(topic string, r config.Requirement) require.Rule {
	rule := require.Rule{
		Topic: topic, Key: chooseStrategy(r.Key), Value: chooseStrategy(r.Value), Full: r.Full, Trial: r.Trial,
	}
	if r.Context != "" {
		rule.Context = registry.ParseContext(r.Context)
	}
	return rule
}

func chooseStrategy(class config.Strategy) require.Strategy {
	switch class {
	case config.TopicName:
		return require.TopicName
	case config.RecordName:
		return require.RecordName
	case config.TopicRecordName:
		return require.TopicRecordName
	}
	return require.Unchecked
}
