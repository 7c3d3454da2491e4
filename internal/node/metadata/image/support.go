package image

import "slices"

// ListLacking returns the ids of the nodes that are not known to list a feature in their registrations, in order.
// A controller's registration outlives its removal from the quorum, so only the voters count, if they are known.
func (i *Image) ListLacking(feature string, voters []int32) []int32 {
	lacks := func(features []FeatureRange) bool {
		_, listed := SupportedRange(features, feature)
		return !listed
	}
	ids := []int32{}
	for b := range i.Brokers() {
		if lacks(b.Features) {
			ids = append(ids, b.ID)
		}
	}
	for c := range i.Controllers() {
		mayLead := len(voters) == 0 || slices.Contains(voters, c.ID)
		if mayLead && lacks(c.Features) {
			ids = append(ids, c.ID)
		}
	}
	// If controllers register, one that has not done so has never run.
	mayRunUnregistered := !i.Features().ControllerRegistrations()
	for _, id := range voters {
		_, isBroker := i.Broker(id)
		_, isRegistered := i.Controller(id)
		if mayRunUnregistered && !isBroker && !isRegistered {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
