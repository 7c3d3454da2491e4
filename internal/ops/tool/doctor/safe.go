package doctor

import (
	"context"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/cli"
)

// RunSafeToStop says whether clients would notice that a node is stopped. The exit code is 0 when they would not.
func RunSafeToStop(ctx context.Context, e *cli.Env, o Options, id int32) error {
	o.Env = e
	c, err := client.Connect(o.Options)
	if err != nil {
		return err
	}
	defer c.Close()
	reasons, err := doctor.StopRisks(ctx, c, id)
	if err != nil {
		return err
	}
	if o.Output != "" {
		t := cli.Table{Columns: []string{"node", "safe", "reasons"}}
		t.Add(id, len(reasons) == 0, append([]string{}, reasons...))
		if err := e.Show(o.Output, t); err != nil {
			return err
		}
	} else if len(reasons) == 0 {
		e.Printf("node %d can be stopped: every partition stays readable and writable, and the controllers keep a majority\n", id)
	} else {
		e.Printf("node %d should not be stopped now:\n", id)
		for _, r := range reasons {
			e.Printf("  %s\n", r)
		}
	}
	if len(reasons) > 0 {
		return cli.Exit(1)
	}
	return nil
}
