package configs

import (
	"strings"

	"weir/internal/common/config"
	"weir/internal/ops/cli"
)

// keyHint names a key that is probably mistyped. Other unknown keys may belong to a plug-in or to a newer server.
func keyHint(kind, name string) string {
	scope, ok := map[string]config.Scope{"topics": config.ScopeTopic, "brokers": config.ScopeBroker}[kind]
	if !ok {
		return ""
	}
	var known []string
	for _, k := range config.Keys(scope) {
		if k.Name == name {
			return ""
		}
		if !k.Internal {
			known = append(known, k.Name)
		}
	}
	if k, ok := config.Lookup(config.ScopeTopic, name); ok && len(k.Synonyms) > 0 { // a topic's key, given for a broker
		return name + " is not a known setting of brokers; did you mean " + k.Synonyms[0] + "?"
	}
	if suggestion := cli.Suggest(name, known); suggestion != "" || strings.HasPrefix(name, "weir.") {
		return name + " is not a known setting of " + kind + suggestion
	}
	return ""
}
