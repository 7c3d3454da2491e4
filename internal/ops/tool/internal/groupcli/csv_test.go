package groupcli

import (
	"io"
	"testing"

	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

func TestRefusedResetFailsWithOutput(t *testing.T) {
	for _, c := range []struct {
		output cli.Format
		id     string
		fails  bool
	}{{"json", "active", true}, {"json", "empty", false}, {"", "active", false}} {
		err := PrintPlan(&cli.Env{Stdout: io.Discard}, &cli.Given{Output: c.output}, []string{c.id}, group.Plan{"empty": nil}, PlanColumns())
		if (err != nil) != c.fails {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
