package groupcli

import (
	"slices"
	"strings"
	"time"

	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// Targets are the ways to say where offsets go, all of which consumer groups have.
var Targets = []string{"to-earliest", "to-latest", "to-current", "to-offset", "to-datetime", "by-duration", "shift-by", "from-file"}

// TargetOptions are the flags for some of Targets.
func TargetOptions(names ...string) []cli.Option {
	all := []cli.Option{
		{Name: "to-earliest", Help: "to the first record that there still is"},
		{Name: "to-latest", Help: "to the end: only new records are read"},
		{Name: "to-current", Help: "to the group's current offsets; to the end where it has committed nothing"},
		{Name: "to-offset", Arg: "offset", Help: "to this offset, or to the nearest one that there is"},
		{Name: "to-datetime", Arg: "time", Help: "to the first record of this time or later: YYYY-MM-DDThh:mm:ss.sss, in UTC unless a zone such as +02:00 follows"},
		{Name: "by-duration", Arg: "duration", Help: "to the first record of the last P7D, PT2H30M, …"},
		{Name: "shift-by", Arg: "n", Help: "by n records forwards, or backwards with a minus"},
		{Name: "from-file", Arg: "file.csv", Help: "to what the file says, as --export prints it"},
	}
	return slices.DeleteFunc(all, func(o cli.Option) bool { return !slices.Contains(names, o.Name) })
}

// ParseTarget reads the flag that is given of Targets, --to-earliest without one; groups are those that a file may name.
func ParseTarget(e *cli.Env, g *cli.Given, groups []string, now time.Time) (*group.Target, error) {
	name := "to-earliest"
	if given := g.Given(Targets...); len(given) > 0 {
		name = given[0]
	}
	switch name {
	case "to-offset", "shift-by":
		n, err := g.Long(name, 0)
		return group.NewTarget(name, n), err
	case "to-datetime":
		at, err := Time(g.Value(name))
		if err != nil {
			return nil, err
		}
		switch doubt := amount.CheckZone(g.Value(name), now); {
		case doubt == nil:
			e.Hint("--to-datetime is %s", amount.DescribeTime(at, now))
		case e.Native():
			return nil, doubt
		default: // Apache Kafka's tool accepts it
			e.Hint("%v", doubt)
		}
		return group.NewTarget(name, at.UnixMilli()), nil
	case "by-duration":
		d, err := cli.Duration(g.Value(name))
		return group.NewTarget(name, now.Add(-d).UnixMilli()), err
	case "from-file":
		if g.Has("topic") {
			e.Hint("--topic is ignored: with --from-file, the file names the partitions")
		}
		plan, err := ReadPlan(e, g.Value(name), groups)
		return group.NewFileTarget(plan), err
	}
	return group.NewTarget(name, 0), nil
}

// CheckTargets refuses a line with more than one of the ways that a tool knows, or none.
func CheckTargets(g *cli.Given, known []string) error {
	given := g.Given(known...)
	if len(given) == 0 {
		return cli.Failf("Option '[reset-offsets]' requires one of the following scenarios: %s", strings.Join(known, ", "))
	}
	if len(given) > 1 {
		return g.Alone(given[0], given[1:]...)
	}
	return nil
}
