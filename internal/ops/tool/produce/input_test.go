package produce

import (
	"io"
	"strings"
	"testing"

	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

func TestLinesAreHandedOverInGroupsWithoutWaitingForMore(t *testing.T) {
	stdin, typist := io.Pipe()
	defer func() { _ = typist.Close() }()
	o := Options{}
	groups := o.readRecords(t.Context(), &cli.Env{Stdin: stdin, Stderr: io.Discard}, admin.Topic{Name: "t"})
	if _, err := io.WriteString(typist, strings.Repeat("line\n", maxGroup+3)+"unfinished"); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{maxGroup, 3} {
		if got := len(<-groups); got != want {
			t.Errorf("a group has %d records, not %d", got, want)
		}
	}
}
