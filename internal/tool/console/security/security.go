// Package security is the console's Security area.
package security

import "weir/internal/tool/console/web"

// Register adds the area's pages.
func Register(*web.Router) {}
