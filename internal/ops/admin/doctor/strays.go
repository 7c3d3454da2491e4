package doctor

import (
	"fmt"

	"weir/internal/ops/cli"
)

// strayFolders reports the logs and records that a broker has set aside and keeps until an operator removes them.
func strayFolders(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		strays := b.Damage.Strays
		if len(strays.Folders) == 0 {
			continue
		}
		f := Finding{
			Severity: Advice,
			Title: fmt.Sprintf("broker %d keeps %s in %s that it does not serve",
				b.ID, cli.Size(strays.Bytes), cli.Count(strays.Total, "stray folder")),
			Why: "it sets aside records behind damage after a crash, a second copy of a log, and a log that the metadata does not place on it; " +
				"they may include acknowledged records that no replica serves, so they are never deleted",
		}
		for _, s := range strays.Folders {
			f.Cures = append(f.Cures, Cure{
				What:    fmt.Sprintf("on broker %d, read this folder (%s), and produce again what the topic lacks", b.ID, cli.Size(s.Bytes)),
				Command: dumpCommand(s.Path),
			})
		}
		f.Cures = append(f.Cures, Cure{
			What: "remove the folders that you do not need to clear this finding; the broker can keep running", Cost: "their records", LosesData: true,
		})
		out = append(out, f)
	}
	return out
}

// dumpCommand prints the records in a folder.
func dumpCommand(folder string) string {
	return fmt.Sprintf(`for f in %s/*.log; do weir dump-log --print-data-log --files "$f"; done`, cli.Quote(folder))
}
