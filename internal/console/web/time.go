package web

import (
	"strconv"
	"strings"
	"time"
)

// minEpochMillis is in 1973. A smaller number is more likely a year, an offset or seconds, and would silently mean the oldest record.
const minEpochMillis = 100_000_000_000

// ParseTime parses a form's time: a date with an optional time and zone, milliseconds since 1970, or an age such as 15m or 7d.
// The result is never before 1970, because negative times are codes in ListOffsets.
func ParseTime(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	t, ok := parseTime(text, now)
	switch {
	case !ok:
		return time.Time{}, Invalid(
			"Write the time as 2026-01-31 14:00:00 (UTC), in milliseconds since 1970 or as an age such as 15m or 7d, not as %.40q.", text)
	case t.UnixMilli() < 0 || t.UTC().Year() > 9999:
		return time.Time{}, Invalid("The time must be after 1970 and before the year 10000, and %.40q is not.", text)
	}
	return t, nil
}

func parseTime(text string, now time.Time) (time.Time, bool) {
	if ms, err := strconv.ParseInt(text, 10, 64); err == nil {
		return time.UnixMilli(ms), ms == 0 || ms >= minEpochMillis
	}
	if age, err := time.ParseDuration(text); err == nil {
		return now.Add(-age.Abs()), true
	}
	if number, ok := strings.CutSuffix(text, "d"); ok {
		days, err := strconv.ParseUint(strings.TrimPrefix(number, "-"), 10, 16)
		return now.UTC().AddDate(0, 0, -int(days)), err == nil
	}
	text = strings.Replace(strings.TrimSuffix(text, " UTC"), " ", "T", 1)
	for _, clock := range []string{"T15:04:05", "T15:04", ""} {
		for _, zone := range []string{"", "Z07:00", "Z0700", "Z07"} {
			if t, err := time.Parse(time.DateOnly+clock+zone, text); err == nil {
				return t, true
			}
		}
	}
	return time.Time{}, false
}
