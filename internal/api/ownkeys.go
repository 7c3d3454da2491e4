package api

import (
	"slices"

	"weir/internal/config"
)

// withDetectionKey adds the default of the key by which other nodes recognize fast failure detection, if it is requested
// by name. A full listing shows Weir's own keys only where they are set.
func withDetectionKey(eff *config.Effective, entries []config.Entry, names []string) []config.Entry {
	isKey := func(e config.Entry) bool { return e.Name == config.KeyFastDetection }
	if !slices.Contains(names, config.KeyFastDetection) || slices.ContainsFunc(entries, isKey) {
		return entries
	}
	entry, _ := eff.Describe(config.KeyFastDetection)
	return append(slices.Clip(entries), entry)
}
