package config

import "strings"

// KeyDynamicSecurity, if false, makes ForListener leave out dynamic values.
const KeyDynamicSecurity = "weir.dynamic.security.enable"

// ForListener returns the settings that were written for this node as one listener sees them: a key with the prefix
// listener.name.NAME. replaces the key without it. Defaults are left out, as in a client's properties, so that
// nodes and tools share the code that reads TLS and SASL settings. The result holds passwords.
func (e *Effective) ForListener(name string) map[string]string {
	const prefixes = "listener.name."
	if !e.static.Bool(KeyDynamicSecurity) {
		e = NewEffective(e.static, nil, nil)
	}
	own := prefixes + strings.ToLower(name) + "."
	settings := make(map[string]string, len(e.current))
	for key := range e.current {
		if !strings.HasPrefix(key, prefixes) {
			settings[key] = e.currentResolved(key)
		}
	}
	for key := range e.current {
		if rest, ok := strings.CutPrefix(key, own); ok {
			settings[rest] = e.currentResolved(key)
		}
	}
	return settings
}

// currentResolved resolves a dynamic secret only when it is used, so a controller never reads for another node's configs.
func (e *Effective) currentResolved(key string) string {
	value, dynamic := e.perBroker[key]
	if !dynamic {
		return e.current[key]
	}
	value, _ = e.dynamicSecret(key, value, e.perBroker) // CheckReferences reports the error; the value is unusable
	return value
}
