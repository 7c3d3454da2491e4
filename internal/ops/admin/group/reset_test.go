package group

import "testing"

func TestDistanceCountsOnlyRecordsInTheLog(t *testing.T) {
	const none, start, end = -1, 80, 100
	for _, c := range []struct {
		before, after int64
		want          Distance
	}{
		{90, end, Distance{Skipped: 10}},
		{90, start, Distance{Repeated: 10}},
		{none, end, Distance{Skipped: 20}},
		{none, start, Distance{}},
		{500, end, Distance{}},
		{500, start, Distance{Repeated: 20}},
		{10, start, Distance{Lost: 70}},
		{10, end, Distance{Lost: 70, Skipped: 20}},
	} {
		var got Distance
		got.add(c.before, c.after, start, end)
		if got != c.want {
			t.Errorf("from %d to %d: got %+v, want %+v", c.before, c.after, got, c.want)
		}
	}
}
