package config

import (
	"slices"
	"strings"
)

// isUnknownListener reports a listener.name.NAME. prefix that no other setting explains. Such a typo would silently turn off
// ssl.client.auth, for example.
func (l *loader) isUnknownListener(name string) bool {
	if _, set := l.settings["listeners"]; !set || name == "" {
		return false
	}
	for _, key := range []string{
		"listeners", "listener.security.protocol.map", "controller.listener.names",
		"inter.broker.listener.name", "security.inter.broker.protocol",
	} {
		if slices.ContainsFunc(strings.Split(l.settings[key].value, ","), func(entry string) bool {
			known, _, _ := strings.Cut(entry, ":")
			return strings.EqualFold(strings.TrimSpace(known), name)
		}) {
			return false
		}
	}
	return true
}
