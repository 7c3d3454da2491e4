package controller

import "github.com/twmb/franz-go/pkg/kerr"

// takeMutations charges the creation or deletion of partitions to the client's quota. It is the last check of a topic, so that
// refused changes cost nothing.
func (s Step) takeMutations(partitions int) *Error {
	if s.Mutations.Take(partitions) {
		return nil
	}
	return refuseCode(kerr.ThrottlingQuotaExceeded)
}
