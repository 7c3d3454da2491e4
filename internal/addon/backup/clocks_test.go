package backup

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

const hoursPerYear = 365 * 24

func TestFindMisdated(t *testing.T) {
	for want, hours := range map[string][]int{
		"[]": {1, 2, 2, 3}, "[2]": {1, 99, 3, 4}, "[3]": {2, 3, 0, 5}, "[2 3]": {1, 99, 3},
		"[4 5]": {5, 6, 7, 1, 2, 8}, "[1]": {99, 2, 3}, "[1 2]": {2, 1},
	} {
		var listed []Listed
		for i, hour := range hours {
			summary := Summary{Number: int64(i + 1), Time: time.Unix(int64(hour)*3600, 0)}
			listed = append(listed, Listed{Summary: summary})
		}
		listed = append(listed, Listed{Damage: new(Damage)})
		if got := fmt.Sprint(slices.Sorted(maps.Keys(FindMisdated(listed)))); got != want {
			t.Errorf("%v: got %s, want %s", hours, got, want)
		}
	}
}

func TestExpiryWithAWrongClock(t *testing.T) {
	const y = hoursPerYear
	for name, test := range map[string]struct {
		hours []int
		want  string // the remaining points, the misdated ones, and whether a gap does not count
	}{
		"a good clock":       {[]int{1, 2, 3, 4, 5, 6, 7}, "[4 5 6 7] [] false"},
		"the first is ahead": {[]int{y, 2, 3, 4, 5, 6, 7}, "[4 5 6 7] [] false"},
		"one is ahead":       {[]int{1, 2, y, 4, 5, 6, 7, 8}, "[5 6 7 8] [] false"},
		"the last is ahead":  {[]int{1, 2, 3, 4, y}, "[1 2 3 4 5] [] true"},
		"one is behind":      {[]int{1, 2, 3, -y, 5}, "[2 3 4 5] [4] false"},
		"two are behind":     {[]int{1, 2, 3, -2 * y, -y}, "[1 2 3 4 5] [4] false"},
		"weekly runs":        {[]int{0, 168, 336, 504}, "[3 4] [] false"},
		"two are ahead":      {[]int{1, 2, 3, 4, y, y + 1}, "[2 3 4 5 6] [] true"},
		"two were ahead":     {[]int{1, 2, 3, 4, y, y + 1, 5, 6, 7, 8, 9}, "[8 9 10 11] [] false"},
		"long after a pause": {[]int{1, 2, 3, y, y + 1, y + 2, y + 3, y + 4}, "[5 6 7 8] [] false"},
		"pairs of runs":      {[]int{0, 1, 168, 169, 336, 337, 504, 505}, "[4 5 6 7 8] [] true"},
	} {
		r := newRig(t)
		origin := r.now
		var result Expiry
		for _, hour := range test.hours {
			r.now = origin.Add(time.Duration(hour-1) * time.Hour)
			var err error
			result, err = r.Expire(t.Context(), r.commit("a", "."), Retention{Keep: 3 * time.Hour})
			r.ok(err)
		}
		numbers, err := r.listNumbers(t.Context())
		r.ok(err)
		if got := fmt.Sprint(numbers, result.Misdated, result.Leap.Gap > 0); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestAllPointsOfARestoreStay(t *testing.T) {
	r := newRig(t)
	var newest *Point
	for range 6 {
		newest = r.commit("a", ".")
	}
	restoring := []Range{ParseSourceRange("backup-point-3-ab-until--5" + SourceFirst + "2")}
	result, err := r.Expire(t.Context(), newest, Retention{Keep: time.Hour, Restoring: restoring})
	if err != nil || result.Points != 2 || fmt.Sprint(result.Restoring) != "[3 2]" {
		t.Errorf("got %+v and %v", result, err)
	}
}
