package amount

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/base/datetime"
)

// Both are in 1973. A smaller number is more likely a year, a date or an offset, and would silently mean the oldest record.
const (
	minEpochSeconds = 100_000_000
	minEpochMillis  = 1000 * minEpochSeconds
)

// Time reads a point in time: an age such as 15m or 7d, "now", a date with an optional time and zone (UTC without one), or
// seconds or milliseconds since 1970. The result is never before 1970, because negative times are codes in ListOffsets.
func Time(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	t, ok := parseTime(text, now, time.UTC)
	switch {
	case !ok:
		return time.Time{}, fmt.Errorf(
			"%.40q is not a time: write an age such as 15m or 7d, 2026-01-31T14:00:00Z, 2026-01-31T15:00:00+01:00, or seconds or milliseconds since 1970", text)
	case t.UnixMilli() < 0 || t.UTC().Year() > 9999:
		return time.Time{}, fmt.Errorf("%.40q is not between 1970 and the year 9999", text)
	}
	return t, nil
}

// CheckZone returns an error for a time that was probably read off the local clock: it names no zone, lies in the future as UTC,
// and means another moment in the zone of now. Records before such a time are all records.
func CheckZone(text string, now time.Time) error {
	text = strings.TrimSpace(text)
	utc, _ := parseTime(text, now, time.UTC)
	local, _ := parseTime(text, now, now.Location())
	if utc.Equal(local) || !utc.After(now) {
		return nil
	}
	return fmt.Errorf("%s has no zone, so it is read as UTC and lies %s; write %s for local time, or %s for UTC",
		text, distance(utc, now), local.Format(time.RFC3339Nano), utc.Format(time.RFC3339Nano))
}

// maxAhead covers any zone, and a clock that is wrong.
const maxAhead = 48 * time.Hour

// CheckFuture is CheckZone for a time before which records are deleted or skipped. It also returns an error for one
// that lies far ahead, as a date without separators does.
func CheckFuture(text string, now time.Time) error {
	text = strings.TrimSpace(text)
	if t, _ := parseTime(text, now, time.UTC); t.After(now.Add(maxAhead)) {
		return fmt.Errorf("%s means %s; write a date as 2026-01-31T14:00:00Z, or now for the present",
			text, DescribeTime(t, now))
	}
	return CheckZone(text, now)
}

// DescribeTime says how a time was understood: in UTC, in the zone of now if that differs, and by its age.
func DescribeTime(t, now time.Time) string {
	text, local := t.UTC().Format(time.DateTime)+" UTC", t.In(now.Location())
	if _, offset := local.Zone(); offset != 0 {
		text += " (" + local.Format(time.DateTime) + " local time)"
	}
	return text + ", " + distance(t, now)
}

func distance(t, now time.Time) string {
	seconds := float64(now.UnixMilli()-t.UnixMilli()) / 1000
	if seconds < 0 {
		return Roughly(-seconds) + " in the future"
	}
	return Roughly(seconds) + " ago"
}

func parseTime(text string, now time.Time, assumed *time.Location) (time.Time, bool) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		if n >= minEpochMillis {
			return time.UnixMilli(n), true
		}
		return time.Unix(n, 0), n == 0 || n >= minEpochSeconds
	}
	if text == "now" {
		return now, true
	}
	if age, ok := durationIn(1, "").sum(strings.TrimPrefix(text, "-")); ok {
		ms, _ := age.Float64()
		return time.UnixMilli(now.UnixMilli() - int64(min(ms, 1<<53))), true
	}
	t, _, ok := datetime.Parse(text, assumed)
	return t, ok
}
