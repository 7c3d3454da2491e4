package load

import (
	"slices"
	"testing"

	"weir/internal/traffic"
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
