package policy

import (
	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/image"
)

// Feature is listed by the registration of a node that enforces protections and rules. It is never finalized.
func Feature() image.FeatureRange {
	return image.FeatureRange{Name: meaning.FeatureTopicPolicy, Max: 1}
}

func lists(features []image.FeatureRange, wanted image.FeatureRange) bool {
	_, listed := image.SupportedRange(features, wanted.Name)
	return listed
}

// ListNonEnforcing returns the ids of the nodes that are not known to enforce protections and rules, in order.
func ListNonEnforcing(img *image.Image, voters []int32) []int32 {
	return img.ListLacking(meaning.FeatureTopicPolicy, voters)
}
