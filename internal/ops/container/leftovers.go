package container

import (
	"slices"
	"strings"

	"weir/internal/common/base/lazy"
	"weir/internal/common/config"
	"weir/internal/common/config/inforce"
)

var (
	// harmlessKey matches common tuning, and the ids. A node does not start with another id than its data has.
	harmlessKey = lazy.Regexp(`^((node|broker)\.id|auto\.create\.topics\.enable|num\.partitions|` +
		`group\.initial\.rebalance\.delay\.ms|log\.flush\.interval\.(messages|ms)|` +
		`(compression|socket|replica\.fetch)\..+)$`)
	listenerKey = lazy.Regexp(`^((advertised\.)?listeners|listener\.security\.protocol\.map|` +
		`inter\.broker\.listener\.name)$`)
	// restriction matches a key=value that may keep clients out. A config provider can supply any protocol.
	restriction = lazy.Regexp(`(?i)\bssl\b|sasl|^authorizer\.|^host\.name=|\$\{`)
)

// isHarmless reports whether a setting that may never have applied is known not to lose or hide records, weaken
// durability or grant access. all are the node's settings from every source.
func isHarmless(s config.Setting, all []config.Setting) bool {
	key, isKnown := config.Lookup(config.ScopeBroker, s.Key)
	switch {
	case !isKnown, strings.Contains(s.Value, "${"):
		return false
	case !key.Honoured, harmlessKey().MatchString(s.Key):
		return true
	case listenerKey().MatchString(s.Key):
		return !slices.ContainsFunc(all, mayRestrictAccess)
	case s.Key == "min.insync.replicas", s.Key == "default.replication.factor":
		return false // without these keys, Weir chooses more than the table's defaults
	}
	return inforce.IsAsSafeAsDefault(key, s.Value)
}

func mayRestrictAccess(s config.Setting) bool {
	return restriction().MatchString(s.Key + "=" + s.Value)
}
