package web

import (
	"math"
	"net/url"
	"strings"
	"testing"
	"time"
)

func FuzzParseTime(f *testing.F) {
	now := time.Date(2026, 1, 31, 14, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		" 2026-01-31 14:00 ":          "2026-01-31T14:00:00Z",
		"2026-01-31":                  "2026-01-31T00:00:00Z",
		"2026-01-31 14:00:01.158 UTC": "2026-01-31T14:00:01.158Z",
		"2026-01-31T14:00+02:00":      "2026-01-31T12:00:00Z",
		"1769868000000":               "2026-01-31T14:00:00Z",
		"15m":                         "2026-01-31T13:45:00Z",
		"7d":                          "2026-01-24T14:00:00Z",
		"1769868000":                  "2026-01-31T14:00:00Z",
		"2026":                        "Write the time as",
		"14:00":                       "Write the time as",
		"":                            "Write the time as",
		"1969-12-31":                  "after 1970",
		"1769868000000000":            "before the year 10000",
	} {
		f.Add(text)
		at, err := ParseTime(text, now)
		got := at.UTC().Format(time.RFC3339Nano)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			f.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		if at, err := ParseTime(text, now); err == nil && at.UnixMilli() < 0 {
			t.Errorf("%q gives %s", text, at)
		}
	})
}

func TestIntNamesTheViolatedBound(t *testing.T) {
	for text, want := range map[string]string{
		"x":                     `Partitions must be a whole number, not "x".`,
		"1,5":                   `Partitions must be a whole number, not "1,5".`,
		"-1,000":                `Partitions must be a whole number of at least 1, not "-1,000".`,
		"0":                     `Partitions must be a whole number of at least 1, not "0".`,
		"-99999999999999999999": `Partitions must be a whole number of at least 1, not "-99999999999999999999".`,
		"2147483648":            `Partitions must be a whole number of at most 2,147,483,647, not "2147483648".`,
	} {
		r := &Request{Form: url.Values{"partitions": {text}}}
		if _, err := r.Int("partitions", 0, 1, math.MaxInt32); err == nil || err.Error() != want {
			t.Errorf("%q gives %v, want %s", text, err, want)
		}
	}
}
