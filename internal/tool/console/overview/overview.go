// Package overview is the console's Overview area.
package overview

import "weir/internal/tool/console/web"

// Register adds the area's pages.
func Register(*web.Router) {}
