package web

import (
	"strings"
	"time"

	"weir/internal/ops/cli/amount"
)

// ParseTime parses a form's time as the commands do: see amount.Time.
func ParseTime(text string, now time.Time) (time.Time, error) {
	t, err := amount.Time(text, now)
	if err != nil {
		return t, Invalid("Write the time as 2026-01-31 14:00:00 (UTC), in seconds or milliseconds since 1970 or as an age such as 15m or 7d, "+
			"after 1970 and before the year 10000, not as %.40q.", strings.TrimSpace(text))
	}
	return t, nil
}
