// Package brokers is the console's Brokers area.
package brokers

import "weir/internal/tool/console/web"

// Register adds the area's pages.
func Register(*web.Router) {}
