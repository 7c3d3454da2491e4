package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
)

// checkTiering refuses a change of settings that would strand a topic's remote segments, or tier what brokers need locally.
func checkTiering(res image.Resource, before, after map[string]string) *Error {
	switch {
	case res.Type != image.ResourceTopic:
	case !config.HoldsState(res.Name):
		if err := config.ValidateTopicChange(before, after); err != nil {
			return invalidConfig(err)
		}
	case config.Tiered(after) && !config.Tiered(before):
		return refuse(kerr.InvalidConfig, "The internal topic %s cannot use remote storage.", res.Name)
	}
	return nil
}

// beginTieringPeriod returns the record of a new period, if a topic's changes turn its tiering off, or on again.
// Replicas then know which copies may be on their way out, even if they have missed both changes.
func beginTieringPeriod(s Step, res image.Resource, changes []records.Versioned) []records.Versioned {
	t, exists := s.Image.Topic(res.Name)
	if res.Type != image.ResourceTopic || !exists {
		return nil
	}
	wasTiered := config.Tiered(s.Image.Configs(res.Type, res.Name))
	switches := func(v records.Versioned) bool {
		r, ok := v.Record.(*records.ConfigRecord)
		return ok && r.Name == config.TieredKey && wasTiered != (r.Value != nil && config.IsTrue(*r.Value))
	}
	if !slices.ContainsFunc(changes, switches) || !wasTiered && s.Image.TieringPeriod(t.ID).IsZero() {
		return nil
	}
	return []records.Versioned{protectionRecord(image.TieringPeriodKey(t.ID), new(uuid.Random(s.Rand).String()))}
}

// checkTieredDeletion keeps the list of remote segments while a topic depends on it. Apache Kafka allows the deletion.
func checkTieredDeletion(img *image.Image, t *image.Topic) *Error {
	if !config.HoldsState(t.Name) || config.IsStateTopic(t.Name) {
		return nil
	}
	for res, overrides := range img.ConfigResources() {
		if res.Type == image.ResourceTopic && config.Tiered(overrides) && !config.HoldsState(res.Name) {
			return refuse(kerr.PolicyViolation, "%s cannot be deleted while a topic has %s=true: its remote records would be lost.", t.Name, config.TieredKey)
		}
	}
	return nil
}
