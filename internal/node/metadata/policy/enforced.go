package policy

import (
	"iter"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// ListEnforced yields the topics that refuse records without one of their schemas. It visits every topic's settings.
func ListEnforced(img *image.Image) iter.Seq2[string, config.Requirement] {
	return func(yield func(string, config.Requirement) bool) {
		for resource, settings := range img.ConfigResources() {
			if resource.Type != image.ResourceTopic {
				continue
			}
			r := config.ReadRequirement(resource.Name, settings)
			if r.Enforces() && !yield(resource.Name, r) {
				return
			}
		}
	}
}
