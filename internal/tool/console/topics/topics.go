// Package topics is the console's Topics area.
package topics

import "weir/internal/tool/console/web"

// Register adds the area's pages.
func Register(*web.Router) {}
