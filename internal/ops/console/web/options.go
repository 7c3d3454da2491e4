package web

import (
	"strings"

	"weir/internal/ops/admin/client"
)

// CommandOptions returns what a tool needs to print commands for this cluster. To connect, use Open.
func (id *Identity) CommandOptions() client.Options {
	return client.Options{Bootstrap: id.access.Bootstrap, Config: id.access.ConfigFile}
}

// Flag returns a flag and its value as arguments. A value that begins with a dash would be read as another flag.
func Flag(name, value string) []string {
	if strings.HasPrefix(value, "-") {
		return []string{name + "=" + value}
	}
	return []string{name, value}
}
