package cleaner

import "weir/internal/config"

// Enabled reports whether the cleaner should run.
func Enabled(s *config.Static) bool { return s.Bool("log.cleaner.enable") }
