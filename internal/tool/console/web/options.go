package web

import "weir/internal/tool/client"

// CommandOptions returns what a tool needs to print commands for this cluster. To connect, use Open.
func (id *Identity) CommandOptions() client.Options {
	return client.Options{Bootstrap: id.access.Bootstrap, Config: id.access.ConfigFile}
}
