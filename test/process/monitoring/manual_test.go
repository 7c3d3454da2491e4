package monitoring

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

var rewrite = flag.Bool("rewrite", false, "write the tables of docs/reference/metrics.md again")

const (
	manualFile    = "../../../docs/reference/metrics.md"
	alertsFile    = "../../../monitoring/alerts.yml"
	dashboardFile = "../../../monitoring/dashboard.json"
	generatedMark = "<!-- The rest is generated: go test ./test/process/monitoring -short -rewrite -->\n"
)

type alertRule struct {
	Alert       string
	For         string
	Labels      struct{ Severity string }
	Annotations struct{ Summary, Action string }
}

func readAlerts(t *testing.T) []alertRule {
	text, err := os.ReadFile(alertsFile)
	var file struct{ Groups []struct{ Rules []alertRule } }
	check(t, err, yaml.Unmarshal(text, &file))
	return file.Groups[0].Rules
}

// testManual compares the manual's tables with the alert rules and with what the nodes export.
func (c *cluster) testManual(t *testing.T) {
	var tables strings.Builder
	tables.WriteString("\n## All alerts\n\n| alert | severity | after | what to do |\n|---|---|---|---|\n")
	for _, a := range readAlerts(t) {
		if a.Annotations.Summary == "" || a.Annotations.Action == "" {
			t.Errorf("%s needs a summary and an action", a.Alert)
		}
		fmt.Fprintf(&tables, "| %s | %s | %s | %s |\n", a.Alert, a.Labels.Severity, cmp.Or(a.For, "0s"), a.Annotations.Action)
	}
	// This metric exists only while a rebalance has waited for five seconds, which none does here.
	rows := map[string]string{
		"weir_group_rebalance_waiting_seconds": "| `weir_group_rebalance_waiting_seconds` | gauge | group | " +
			"How long a rebalance has waited for members, for the 20 groups that have waited longest, for 5 s at least. |\n",
	}
	for _, s := range scrape(t, c.Nodes...) {
		if !strings.HasPrefix(s.name, "go_") && !strings.HasPrefix(s.name, "process_") {
			rows[s.name] = fmt.Sprintf("| `%s` | %s | %s | %s |\n", s.name, s.kind, strings.Join(slices.Sorted(maps.Keys(s.labels)), ", "), s.help)
		}
	}
	tables.WriteString("\n## All metrics\n\n| name | type | labels | meaning |\n|---|---|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		tables.WriteString(rows[name])
	}
	text, err := os.ReadFile(manualFile)
	check(t, err)
	prose, old, _ := strings.Cut(string(text), generatedMark)
	if *rewrite {
		check(t, os.WriteFile(manualFile, []byte(prose+generatedMark+tables.String()), 0o644))
	} else if diff := gocmp.Diff(old, tables.String()); diff != "" {
		t.Errorf("docs/reference/metrics.md is out of date; run go test ./test/process/monitoring -short -rewrite:\n%s", diff)
	}
}
