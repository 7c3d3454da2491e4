// Package top is weir top, which ranks the clients by the load that they cause.
package top

import (
	"context"
	"fmt"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

const refreshInterval = 2 * time.Second

// Options are the command's flags.
type Options struct {
	By      string
	Limit   int // of rows; 0 means all
	Changed bool
	Errors  bool
	Once    bool
	// Offenders replaces the load with the senders of records that lack their schemas.
	Offenders bool
}

// Run prints the table. At a terminal it refreshes it until the context ends.
func Run(ctx context.Context, s *short.Session, o Options) error {
	refreshes := s.Terminal && !o.Once && !s.IsData()
	l, err := read(ctx, s.Client)
	if err != nil {
		return err
	}
	if !refreshes {
		for _, warning := range listWarnings(l, o) {
			s.Errorf("Warning: %s", warning)
		}
		return s.Print(tabulate(l, o, s.IsData()))
	}
	for ctx.Err() == nil {
		if err := draw(s.Stdout, l, err, o); err != nil {
			return err
		}
		clock.Sleep(ctx, clock.System{}, refreshInterval)
		l, err = read(ctx, s.Client)
	}
	return nil
}

func listWarnings(l load.Load, o Options) (warnings []string) {
	for _, u := range l.Unmeasured {
		warnings = append(warnings, u.String())
	}
	const recent = time.Minute
	if all := l.ListOffenders(); !o.Offenders && len(all) > 0 && all[0].Last.AgeMs < recent.Milliseconds() {
		warnings = append(warnings, "topic "+all[0].Topic+" gets records without its schema; see weir top --offenders")
	}
	return warnings
}

// read fails if no broker is measured, because an empty table would say that there is no load.
func read(ctx context.Context, c *client.Client) (load.Load, error) {
	l, err := load.Read(ctx, c)
	if err != nil || len(l.Reports) > 0 {
		return l, err
	}
	return l, explainUnmeasured(l.Unmeasured[0])
}

func explainUnmeasured(u load.Unmeasured) error {
	cause := u.Cause
	if client.IsUnauthorized(cause) {
		const hint = "this needs the rights DESCRIBE and DESCRIBE_CONFIGS on the cluster"
		cause = &cli.Failure{Text: cause.Error(), Hint: hint, Cause: cause}
	}
	return cli.Wrap(fmt.Sprintf("The load is not measured. Broker %d: ", u.Broker), cause)
}
