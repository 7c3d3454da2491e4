package policy

import (
	"slices"

	"weir/internal/base/meaning"
	"weir/internal/metadata/image"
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
// A controller's registration outlives its removal from the quorum, so only the voters count, if they are known.
func ListNonEnforcing(img *image.Image, voters []int32) []int32 {
	ids := []int32{}
	for b := range img.Brokers() {
		if !lists(b.Features, Feature()) {
			ids = append(ids, b.ID)
		}
	}
	for c := range img.Controllers() {
		mayLead := len(voters) == 0 || slices.Contains(voters, c.ID)
		if mayLead && !lists(c.Features, Feature()) {
			ids = append(ids, c.ID)
		}
	}
	// If controllers register, one that has not done so has never run.
	mayRunUnregistered := !img.Features().ControllerRegistrations()
	for _, id := range voters {
		_, isBroker := img.Broker(id)
		_, isRegistered := img.Controller(id)
		if mayRunUnregistered && !isBroker && !isRegistered {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
