// Package records is the console's Records area.
package records

import "weir/internal/tool/console/web"

// Register adds the area's pages.
func Register(*web.Router) {}
