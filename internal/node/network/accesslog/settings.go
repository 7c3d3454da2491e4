package accesslog

import "weir/internal/common/config"

// IsConfigured reports whether the configuration turns the Log on.
func IsConfigured(c *config.Effective) bool { return c.Bool("weir.admin.log.access.enable") }
