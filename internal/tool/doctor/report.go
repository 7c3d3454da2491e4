package doctor

import (
	"strings"

	"weir/internal/tool/cli"
)

// colours of a terminal by severity.
var colours = map[Severity]string{Broken: "\x1b[1;31m", Risk: "\x1b[1;33m", Advice: "\x1b[1;36m"}

func (c *Cluster) printUnread(e *cli.Env) {
	for _, what := range c.Unread {
		e.Errorf("not examined: %s", what)
	}
}

func report(e *cli.Env, c *Cluster, found []Finding) {
	partitions := 0
	c.partitions(func(Topic, Partition) { partitions++ })
	if c.ControllersOnly {
		e.Printf("cluster %s: controllers only\n", c.ID)
	} else {
		e.Printf("cluster %s: %d of %s alive, %s, %s\n", c.ID, len(c.living()), count(len(c.Brokers), "broker"),
			count(len(c.Topics), "topic"), count(partitions, "partition"))
	}
	if len(found) == 0 {
		e.Printf("\nNothing is wrong that can be seen from outside.\n")
		return
	}
	for _, f := range found {
		label := "%s"
		if e.Terminal {
			label = colours[f.Severity] + label + "\x1b[0m"
		}
		e.Printf("\n"+label+"  %s\n", strings.ToUpper(f.Severity.String()), f.Title)
		e.Printf("  why   %s\n", f.Why)
		for _, cure := range f.Cures {
			e.Printf("  fix   %s\n", cure.What)
			if cure.Cost != "" {
				e.Printf("        costs: %s\n", cure.Cost)
			}
			if cure.Command != "" {
				e.Printf("        $ %s\n", cure.Command)
			}
		}
	}
}
