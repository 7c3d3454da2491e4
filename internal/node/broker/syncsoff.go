package broker

import (
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// warnOfSyncsOff names the stored settings that turn syncs off, at the start and whenever their resource changes.
// The loading of the node's file has warned of a line there.
func (b *Broker) warnOfSyncsOff(img *image.Image, changed []image.Resource, node string) {
	const message = config.KeySync + "=false: " + config.SyncsOffRisk
	var topics []string
	for _, r := range changed {
		switch {
		case !config.TurnsSyncsOff(img.Configs(r.Type, r.Name)[config.KeySync]):
		case r.Type == image.ResourceTopic:
			topics = append(topics, r.Name)
		case r.Type == image.ResourceBroker && r.Name == "":
			b.logger.Warn(message, "set_for", "the cluster")
		case r.Type == image.ResourceBroker && r.Name == node:
			b.logger.Warn(message, "set_for", "this broker")
		}
	}
	if len(topics) > 0 {
		b.logger.Warn(message, "set_for", "topics", "topics", len(topics), "example", topics[0])
	}
}
