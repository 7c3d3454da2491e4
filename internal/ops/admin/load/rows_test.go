package load

import (
	"fmt"
	"slices"
	"testing"

	"weir/internal/node/measure/traffic"
)

func TestWeirHasNoVersionAmongLibraries(t *testing.T) {
	var report traffic.Report
	for _, library := range []string{"weir 4.3.1", "weir 1", "weirdo 2"} {
		report.Rows = append(report.Rows, &traffic.Row{Library: library})
	}
	rows := Load{Reports: map[int32]traffic.Report{1: report}}.Group(ByUser)
	if got, want := rows[0].Libraries, []string{"weir", "weirdo 2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// observe feeds a broker's table with 100 requests in each second for which nameAt returns a client id.
func observe(seconds int64, nameAt func(second int64) string) Load {
	table := traffic.NewTable(traffic.ClockReading{})
	for second := range seconds {
		now := traffic.ClockReading{MonotonicMs: 1000 * second}
		if second > 0 && second%5 == 0 {
			table.Rotate(now)
		}
		if id := nameAt(second); id != "" {
			source := traffic.Source{Client: traffic.Client{User: "shop", ID: id}}
			table.Add(&traffic.Sample{Source: source, Counts: traffic.Counts{Requests: 100}}, now)
		}
	}
	report := table.Report(nil, traffic.ClockReading{MonotonicMs: 1000 * seconds})
	return Load{Reports: map[int32]traffic.Report{1: report}}
}

func TestChangeOfAClientThatBeganWithinTheEarlierPeriod(t *testing.T) {
	for _, c := range []struct {
		began, now int64 // seconds since the broker's start
		want       string
	}{
		{0, 3000, ""}, {225, 3000, ""}, {294, 3000, ""}, {4, 22, ""}, {4, 17, "?"},
		{60, 100, "new"}, {225, 330, "new"}, {299, 3000, "new"}, {600, 3000, "new"},
		{525, 4000, ""}, // the earlier period has moved on
	} {
		l := observe(c.now, func(second int64) string {
			if second < c.began {
				return ""
			}
			return "app"
		})
		for _, by := range []By{ByClient, ByUser, ByAddress} {
			row := l.Group(by)[0]
			got := row.DescribeChange()
			if !row.HasBefore {
				got = "?"
			}
			if got != c.want {
				t.Errorf("%+v, by %s: got %q", c, by, got)
			}
		}
	}
}

func TestIDsThatReplaceEachOtherAreNoChangeOfTheirUser(t *testing.T) {
	row := observe(1000, func(second int64) string { return fmt.Sprint("job-", second/5) }).Group(ByUser)[0]
	if row.Before.Requests != row.Now.Requests {
		t.Errorf("%v requests a second before, and %v now", row.Before.Requests, row.Now.Requests)
	}
}
