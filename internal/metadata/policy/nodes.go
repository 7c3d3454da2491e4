package policy

import (
	"slices"

	"weir/internal/metadata/image"
)

// Feature is listed by the registration of a node that enforces protections and rules. It is never finalized.
func Feature() image.FeatureRange { return image.FeatureRange{Name: "weir.topic.policy", Max: 1} }

func lists(features []image.FeatureRange, wanted image.FeatureRange) bool {
	_, listed := image.SupportedRange(features, wanted.Name)
	return listed
}

// ListNonEnforcing returns the ids of the registered nodes that run Apache Kafka or an older Weir, in order.
func ListNonEnforcing(img *image.Image) []int32 {
	ids := []int32{}
	for b := range img.Brokers() {
		if !lists(b.Features, Feature()) {
			ids = append(ids, b.ID)
		}
	}
	for c := range img.Controllers() {
		if !lists(c.Features, Feature()) {
			ids = append(ids, c.ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// ControllersEnforce reports whether all controllers are known to enforce protections and rules.
func ControllersEnforce(img *image.Image) bool {
	known := false
	for c := range img.Controllers() {
		if !lists(c.Features, Feature()) {
			return false
		}
		known = true
	}
	return known
}
