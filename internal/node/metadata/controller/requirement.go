package controller

import (
	"slices"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// checkRequirement refuses a change that makes a topic require schemas which it cannot have.
func checkRequirement(img *image.Image, res image.Resource, ops []configOp) *Error {
	for _, op := range ops {
		if res.Type != image.ResourceTopic || op.kind != opSet || op.value == nil {
			continue
		}
		if err := policy.CheckRequirement(img, res.Name, op.key, *op.value); err != nil {
			return invalidConfig(err)
		}
	}
	return nil
}

// checkNewRequirement does so for a new topic. It is not for restored ones, whose schemas may be restored after them.
func checkNewRequirement(img *image.Image, topic string, configs map[string]string) *Error {
	for _, key := range config.RequirementKeys() {
		if err := policy.CheckRequirement(img, topic, key, configs[key]); err != nil {
			return invalidConfig(err)
		}
	}
	return nil
}

// mayDiverge reports whether other nodes may have another value than this controller, so that a change that seems to
// be none needs a record too. Apache Kafka leaves these keys out of its snapshots, which any node may have loaded.
func mayDiverge(res image.Resource, key string) bool {
	return res.Type == image.ResourceTopic && slices.Contains(config.RequirementKeys(), key)
}
