package image

import (
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/uuid"
)

// Origin names what a cluster's metadata began with. It is the value of weir.adopted.export, which the controller lets
// nobody change in a cluster that weir restore has made.
type Origin string

// RestoreOrigin returns the origin of a cluster that is restored by a plan.
func RestoreOrigin(plan uuid.UUID) Origin { return Origin(meaning.RestoreOriginPrefix + plan.String()) }

// RehearsalOrigin returns the origin of a cluster that rehearses a plan.
func RehearsalOrigin(plan uuid.UUID) Origin {
	return Origin(meaning.RehearsalOriginPrefix + plan.String())
}

// IsRestored reports whether the cluster began with another one's objects. A rehearsal does too.
func (o Origin) IsRestored() bool {
	return strings.HasPrefix(string(o), meaning.RestoreOriginPrefix) || o.IsRehearsal()
}

// IsRehearsal reports whether the cluster only reads the store.
func (o Origin) IsRehearsal() bool {
	return strings.HasPrefix(string(o), meaning.RehearsalOriginPrefix)
}
