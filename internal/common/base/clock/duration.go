package clock

import "time"

// century leaves room to add two durations.
const century = 100 * 365 * 24 * time.Hour

// Duration returns n units, limited to a century in either direction. Settings use the largest integer for "never", which plain
// multiplication would turn into a negative duration that has always elapsed.
func Duration(n int64, unit time.Duration) time.Duration {
	limit := int64(century / unit)
	return time.Duration(min(max(n, -limit), limit)) * unit
}
