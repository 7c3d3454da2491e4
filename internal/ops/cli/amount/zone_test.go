package amount

import (
	"testing"
	"time"
)

func TestTimeFarAheadIsRefused(t *testing.T) {
	now := time.Date(2026, 1, 31, 20, 0, 0, 0, time.FixedZone("", 8*3600))
	for text, refused := range map[string]bool{
		"20260124200000": true, "2026013114": true, "2062-01-31T14:00:00Z": true, "2026-01-31T19:00:00": true,
		"2026-02-01T20:00:00Z": false, "1769889600000": false, "now": false, "": false,
	} {
		if err := CheckFuture(text, now); (err != nil) != refused {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestOnlyAFutureTimeWithoutAZoneIsDoubted(t *testing.T) {
	now := time.Date(2026, 1, 31, 20, 0, 0, 0, time.FixedZone("", 8*3600))
	for text, doubted := range map[string]bool{
		"2026-01-31T19:00:00": true, " 2026-01-31 19:00": true, "2026-02-01": true,
		"2026-01-31T11:00:00": false, "2026-01-31T19:00:00Z": false, "2026-01-31 19:00 UTC": false, "2026-01-31T23:00+08": false,
		"1h": false, "now": false, "4000000000": false, "": false,
	} {
		if err := CheckZone(text, now); (err != nil) != doubted {
			t.Errorf("%q: %v", text, err)
		}
		if err := CheckZone(text, now.UTC()); err != nil {
			t.Errorf("%q in UTC: %v", text, err)
		}
	}
	const want = "2026-01-31 19:00:00 UTC (2026-02-01 03:00:00 local time), 7 h in the future"
	if got := DescribeTime(now.Add(7*time.Hour), now); got != want {
		t.Error(got)
	}
}
