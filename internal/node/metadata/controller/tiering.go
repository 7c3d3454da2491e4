package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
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
