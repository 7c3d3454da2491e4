// Package doctor is weir doctor, weir doctor partition and weir safe-to-stop. It prints what admin/doctor finds.
package doctor

import (
	"context"
	"errors"
	"os"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/cli"
)

// Options are those of the three commands.
type Options struct {
	client.Options
	Output  cli.Format
	Quick   bool // do not watch groups for their progress
	Clients bool // print the timeouts for the connected libraries
}

// Run examines a cluster and prints what it finds. The exit code is 2 when something is broken, 1 when something is at risk
// or could not be examined.
func Run(ctx context.Context, e *cli.Env, o Options) error {
	o.Env, o.Doctor = e, true
	c, err := client.Connect(o.Options)
	if err != nil {
		return err
	}
	defer c.Close()
	cluster, err := doctor.Collect(ctx, c, doctor.Options{
		ConnectFlags: o.Flags(), Controllers: o.Controllers, Quick: o.Quick, Status: e.Status,
	})
	e.Status("")
	if err != nil {
		return broken(ctx, err)
	}
	printUnread(e, cluster)
	found := doctor.Check(cluster)
	if o.Output != "" {
		if err := e.Show(o.Output, table(found, o.Output)); err != nil {
			return err
		}
	} else {
		report(e, cluster, found)
		if o.Clients {
			printLibraries(e, doctor.AdviseLibraries(cluster))
		}
	}
	if code := exitCode(found); code != 0 {
		return cli.Exit(code)
	}
	return nil
}

// broken gives the exit code of a broken cluster to one that cannot be read at all.
func broken(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var f *cli.Failure
	if !errors.As(err, &f) {
		f = &cli.Failure{Text: err.Error()}
	}
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
		f.Hint = strings.TrimPrefix(f.Hint+"; a starting node responds only once a majority of the controllers runs: see its log", "; ")
	}
	f.Code = int(doctor.Broken)
	return f
}

func exitCode(found []doctor.Finding) int {
	code := 0
	for _, f := range found {
		code = max(code, int(f.Severity))
	}
	return code
}
