// Package transactions is the console's Transactions area.
package transactions

import "weir/internal/tool/console/web"

// Register adds the area's pages.
func Register(*web.Router) {}
