package policy

import (
	"strings"

	"weir/internal/common/config"
)

// CoversByPrefix reports whether the protection is a prefix that covers a name.
func (p Protection) CoversByPrefix(name string) bool {
	return p.IsPrefix && strings.HasPrefix(name, p.Name) && !config.HoldsState(name)
}

// SelectCovering returns the protections that cover a topic.
func SelectCovering(all []Protection, topic string) (found []Protection) {
	for _, p := range all {
		if p == (Protection{Name: topic}) || p.CoversByPrefix(topic) {
			found = append(found, p)
		}
	}
	return found
}

// MayTrimDespiteProtection reports whether MayTrim can hold for a topic that Explain calls protected. It is for
// clients, which have no image.
func MayTrimDespiteProtection(topic string) bool { return isRepartition(topic) }
