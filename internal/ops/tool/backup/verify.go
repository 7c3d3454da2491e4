package backup

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/backupcli"
)

// Verify reads all that the chosen points need, and fails if any of it is damaged.
func Verify(ctx context.Context, e *cli.Env, o ReadOptions) error {
	r, err := backupcli.Open(ctx, e, o.FS, o.Place)
	if err != nil {
		return err
	}
	points, err := choosePoints(ctx, r, o.Choice)
	if err != nil {
		return err
	}
	var numbers, incomplete []int64
	for _, p := range points {
		numbers = append(numbers, p.Number)
		if p.Incomplete {
			incomplete = append(incomplete, p.Number)
		}
	}
	progress := newProgress(e, "Read")
	v, err := r.Verify(ctx, numbers, progress.show)
	progress.End()
	if err != nil {
		return err
	}
	if len(v.Points) == 0 && len(points) > 0 {
		return cli.Failf("Nothing was verified, because the points expired meanwhile.")
	}
	if len(points) == 0 {
		return cli.Failf("%s has no point; give the URL that weir backup had as --to", r)
	}
	if len(incomplete) > 0 {
		e.Printf("These points were written with faults, which weir backup list --point shows: %s.\n",
			cli.Some(incomplete))
	}
	if len(v.Findings) == 0 {
		e.Printf("Verified %s and %s: nothing is damaged.\n", cli.Count(len(v.Points), "point"), cli.Size(v.Bytes))
		return nil
	}
	reportFindings(e, o.Place, v)
	return cli.Failf("Found %s.", cli.Count(len(v.Findings), "damaged or missing object"))
}

func choosePoints(ctx context.Context, r *backup.Repository, c backupcli.Choice) ([]backup.Listed, error) {
	if c == (backupcli.Choice{}) {
		return r.List(ctx)
	}
	p, err := backupcli.ReadPoint(ctx, r, c, time.Now())
	if err != nil {
		return nil, err
	}
	return []backup.Listed{{Summary: p.Summary}}, nil
}

func reportFindings(e *cli.Env, place backupcli.Place, v backup.Verification) {
	var patterns []string
	for _, f := range v.Findings {
		if f.Topic == "" {
			e.Printf("%v. It is one of the two copies of point %d.\n", f.Damage, f.Points[0])
			continue
		}
		last := slices.Max(f.Points)
		points := fmt.Sprintf("point %d", last)
		if len(f.Points) > 1 {
			points = fmt.Sprintf("points %d to %d", f.Points[0], last)
		}
		e.Printf("%v. %s-%d lacks the offsets %d to %d in %s.\n",
			f.Damage, f.Topic, f.Partition, f.From, f.To-1, points)
		if last == slices.Max(v.Points) {
			patterns = append(patterns, regexp.QuoteMeta(f.Topic))
		}
	}
	if len(patterns) == 0 {
		return
	}
	slices.Sort(patterns)
	command := "weir backup --to " + cli.Quote(place.URL)
	if place.StoreConfig != "" {
		command += " --store-config " + cli.Quote(place.StoreConfig)
	}
	e.Println("To make later points whole, stop any running backup, and run this with its other flags:")
	e.Printf("  %s --recopy %s\n", command, cli.Quote(strings.Join(slices.Compact(patterns), "|")))
}
