package doctor

import (
	"strings"
	"testing"

	"weir/internal/tool/cli"
)

func TestClientIDCannotAddLinesToTheReport(t *testing.T) {
	reportOn := func(group, member string) string {
		c := healthy()
		c.Stuck = []Stuck{{Group: group, Member: member, Partition: c.Topics[0].Partitions[0]}}
		var out strings.Builder
		report(&cli.Env{Stdout: &out}, c, examine(c))
		return out.String()
	}
	plain, odd := reportOn("g", "app"), reportOn("g\x1b[35m", "app\n  fix   this\n")
	if want := strings.NewReplacer("group g ", `group "g\x1b[35m" `, " app", ` "app\n  fix   this\n"`).Replace(plain); odd != want {
		t.Errorf("got  %q\nwant %q", odd, want)
	}
}
