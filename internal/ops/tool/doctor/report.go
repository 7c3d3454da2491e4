package doctor

import (
	"strconv"
	"strings"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/cli"
)

// colours of a terminal by severity.
var colours = map[doctor.Severity]string{doctor.Broken: "\x1b[1;31m", doctor.Risk: "\x1b[1;33m", doctor.Advice: "\x1b[1;36m"}

func printUnread(e *cli.Env, c *doctor.Cluster) {
	for _, what := range c.Unread {
		e.Errorf("not examined: %s", what)
	}
}

func report(e *cli.Env, c *doctor.Cluster, found []doctor.Finding) {
	partitions := 0
	c.EachPartition(func(admin.Topic, admin.Partition) { partitions++ })
	if c.ControllersOnly {
		e.Printf("cluster %s: controllers only\n", c.ID)
	} else {
		e.Printf("cluster %s: %d of %s alive%s, %s, %s\n",
			c.ID, len(c.Living()), cli.Count(len(c.Brokers), "broker"), unreached(c),
			cli.Count(len(c.Topics), "topic"), cli.Count(partitions, "partition"))
	}
	if len(found) == 0 {
		e.Printf("\nNothing is wrong that can be seen from outside.\n")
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

func printLibraries(e *cli.Env, advice []doctor.LibraryAdvice) {
	if len(advice) == 0 {
		return
	}
	e.Printf("\nNote: with default timeouts, these connected libraries can wait a minute when a broker's machine dies.\n")
	e.Printf("Give them the settings that these commands write, or else the proxy of weir cluster haproxy:\n")
	for _, a := range advice {
		name := string(a.Library)
		for _, library := range a.Clients {
			e.Printf("  %-13s weir user settings --client %s\n", name, library)
			name = ""
		}
	}
	e.Printf("docs/use/clients.md says which applications need neither.\n")
}

// unreached is a clause about the brokers that are known to run, but do not count as alive.
func unreached(c *doctor.Cluster) string {
	n := 0
	for _, b := range c.Brokers {
		if b.Fetches {
			n++
		}
	}
	if n == 0 {
		return ""
	}
	return " and " + strconv.Itoa(n) + " running but unreachable"
}

// table has a row for each finding, or for each cure where cells cannot nest.
func table(found []doctor.Finding, format cli.Format) cli.Table {
	if format == "table" {
		t := cli.Table{Columns: []string{"severity", "title", "why", "cure", "cost", "command"}}
		for _, f := range found {
			for _, c := range f.Cures {
				t.Add(f.Severity.String(), f.Title, f.Why, c.What, c.Cost, c.Command)
			}
		}
		return t
	}
	t := cli.Table{Columns: []string{"severity", "title", "why", "cures"}}
	for _, f := range found {
		cures := []map[string]string{}
		for _, c := range f.Cures {
			cures = append(cures, map[string]string{"what": c.What, "cost": c.Cost, "command": c.Command})
		}
		t.Add(f.Severity.String(), f.Title, f.Why, cures)
	}
	return t
}
