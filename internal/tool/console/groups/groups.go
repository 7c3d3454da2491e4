// Package groups is the console's Groups area.
package groups

import "weir/internal/tool/console/web"

// Register adds the area's pages.
func Register(*web.Router) {}
