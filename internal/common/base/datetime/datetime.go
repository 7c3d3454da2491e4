// Package datetime reads the ordinary spellings of a date with an optional time of day.
package datetime

import (
	"strings"
	"time"
)

// Parse reads texts such as 2026-01-31T14:00:00.5Z, 2026-01-31 15:00 +01 and 2026-01-31. One that names no zone is
// read in the assumed one.
func Parse(text string, assumed *time.Location) (t time.Time, hasZone, ok bool) {
	if date, ok := strings.CutSuffix(text, " UTC"); ok {
		text, assumed, hasZone = date, time.UTC, true
	}
	for _, clock := range []string{"T15:04:05", "T15:04", " 15:04:05", " 15:04", ""} {
		for _, zone := range []string{"Z07:00", "", "Z0700", "Z07", " Z07:00", " Z0700", " Z07"} {
			if t, err := time.ParseInLocation(time.DateOnly+clock+zone, text, assumed); err == nil {
				return t, hasZone || zone != "", true
			}
		}
	}
	return time.Time{}, false, false
}
