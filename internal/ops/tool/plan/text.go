package plan

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"weir/internal/ops/admin/sizing"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

const (
	// shownRows bounds each table of the text. JSON has all rows.
	shownRows   = 5
	notMeasured = "not measured"
)

func (r *result) printText(e *cli.Env) error {
	e.Printf("measured    %s and %s, for %s\n",
		cli.Count(len(r.m.Brokers), "broker"), cli.Count(len(r.m.Partitions), "partition"),
		r.m.sampled.Round(100*time.Millisecond))
	e.Printf("traffic     writes %s, reads %s\n", formatRate(r.Total.Rate), formatRate(r.Reads))
	for _, t := range []cli.Table{r.tabulateTopics(), r.tabulateDisks(), r.tabulateLosses()} {
		if len(t.Rows) == 0 {
			continue
		}
		e.Println()
		if err := e.Show("table", t); err != nil {
			return err
		}
	}
	e.Println()
	r.printArithmetic(e)
	e.Printf("%s\n", r.conclude())
	if r.o.Network == 0 && r.Need.Brokers > 0 {
		e.Println("This judges only the disks; --broker-network adds the network.")
	}
	printList(e, "Not measured", r.m.gaps)
	printList(e, "Assumed", r.assumptions)
	return nil
}

func printList(e *cli.Env, title string, lines []string) {
	if len(lines) > 0 {
		e.Printf("\n%s:\n", title)
	}
	for _, line := range lines {
		e.Printf("  %s\n", line)
	}
}

// shorten keeps the first rows of a table, and counts the others.
func shorten(rows [][]any) [][]any {
	if len(rows) <= shownRows+1 {
		return rows
	}
	return append(rows[:shownRows], []any{fmt.Sprintf("(%d more)", len(rows)-shownRows)})
}

func (r *result) tabulateTopics() cli.Table {
	t := cli.Table{Columns: []string{"topic", "now", "at retention"}}
	for _, u := range r.Topics {
		t.Add(u.Topic, formatBytes(u.Now), r.explainSize(u))
	}
	t.Rows = shorten(t.Rows)
	return t
}

func (r *result) explainSize(u sizing.TopicUsage) string {
	retention, size := r.m.Topics[u.Topic].Retention, formatBytes(u.AtRetention)
	switch {
	case !u.Rate.IsKnown() || u.Limit == sizing.UnknownLimit:
		return notMeasured
	case u.Limit == sizing.ByTime:
		span := amount.FormatSpan(float64(retention.Ms) / 1000)
		return fmt.Sprintf("%s × %s + segments awaiting deletion = %s", formatRate(u.Rate), span, size)
	case u.Limit == sizing.BySize:
		each := bytes(float64(retention.Bytes))
		return fmt.Sprintf("%d × at most %s + segments awaiting deletion = %s", u.Partitions, each, size)
	case u.Limit == sizing.Unlimited:
		return "no limit; grows by " + formatRate(u.Rate)
	case u.Limit == sizing.ByCompaction:
		return "compacted; counted as " + size
	}
	return "counted as " + size
}

func (r *result) tabulateDisks() cli.Table {
	t := cli.Table{Columns: []string{"disk", "size", "now", "at retention"}}
	if r.o.Growth > 0 {
		t.Columns = append(t.Columns, fmt.Sprintf("with %.0f %% growth", 100*r.o.Growth))
	}
	disks := map[int32]int{}
	for _, d := range r.Disks {
		disks[d.Broker]++
	}
	for _, d := range r.Disks {
		name := fmt.Sprintf("broker %d", d.Broker)
		if disks[d.Broker] > 1 {
			name += " " + d.Dirs[0]
		}
		row := []any{name, formatBytes(d.Size), formatUse(d.Now, d.Size)}
		if r.o.Growth > 0 {
			row = append(row, qualify(formatUse(d.AtRetention, d.Size), r.IsLowerBound))
		}
		last := qualify(formatUse(d.AfterGrowth, d.Size), r.IsLowerBound)
		if d.Fits == sizing.No {
			last += ": too full"
		}
		t.Add(append(row, last)...)
	}
	t.Rows = shorten(t.Rows)
	return t
}

// tabulateLosses shows the worst brokers, and then the worst zones.
func (r *result) tabulateLosses() cli.Table {
	t := cli.Table{Columns: []string{"lost", "writes", "busiest survivor", "rebuilt replicas"}}
	if r.o.Network > 0 {
		t.Columns = append(t.Columns, "network")
	}
	var single, zones [][]any
	for _, l := range r.Losses {
		row := []any{cli.NameBrokers(l.Brokers), describeWrites(l), describeSurvivor(l), r.describeRebuild(l)}
		if r.o.Network > 0 {
			row = append(row, describeNetwork(l))
		}
		if l.Zone == "" {
			single = append(single, row)
		} else {
			row[0] = "zone " + l.Zone
			zones = append(zones, row)
		}
	}
	t.Rows = slices.Concat(shorten(single), shorten(zones))
	return t
}

func describeWrites(l sizing.Loss) string {
	switch {
	case l.LosesQuorum:
		return "stop: too few controllers"
	case l.Stopped > 0:
		return "stop on " + cli.Count(l.Stopped, "partition")
	case l.Condition != "":
		return "only if " + string(l.Condition)
	case l.WritesGoOn == sizing.Unknown:
		return notMeasured
	}
	return "go on"
}

func describeSurvivor(l sizing.Loss) string {
	s := l.Survivor
	switch {
	case s == nil || s.After == 0:
		return "-"
	case s.Before == 0:
		return fmt.Sprintf("broker %d: %s, now none", s.Broker, formatRate(s.After))
	}
	return fmt.Sprintf("broker %d: %s, %.1f×", s.Broker, formatRate(s.After), s.After/s.Before)
}

func (r *result) describeRebuild(l sizing.Loss) string {
	use := qualify(formatPart(l.Fullest), r.IsLowerBound)
	switch {
	case l.Stranded > 0:
		return fmt.Sprintf("no broker for %d of %d", l.Stranded, l.Stranded+l.Rebuilt)
	case l.RebuiltFits == sizing.Yes && l.Rebuilt == 0:
		return "none"
	case l.RebuiltFits == sizing.Yes:
		return "fit: " + use
	case l.RebuiltFits == sizing.No:
		return "do not fit: " + use
	}
	return use
}

func describeNetwork(l sizing.Loss) string {
	if l.NetworkFits == sizing.No {
		return formatPart(l.Network) + ": too busy"
	}
	return qualify(formatPart(l.Network), l.NetworkFits == sizing.Unknown)
}

func (r *result) printArithmetic(e *cli.Env) {
	need, total := r.Need, r.Total
	if need.Brokers == 0 {
		return
	}
	e.Printf("data        %s now, %s at retention\n", formatBytes(total.Now), formatBytes(total.AtRetention))
	if r.o.Growth > 0 {
		e.Printf("growth      %s × %.2f, within the topics' limits = %s\n",
			formatBytes(total.AtRetention), 1+r.o.Growth, formatBytes(total.AfterGrowth))
	}
	if total.AfterGrowth > 0 {
		e.Printf("replicas    %s × %.3g = %s\n",
			formatBytes(total.AfterGrowth), need.Stored/total.AfterGrowth, formatBytes(need.Stored))
	}
	e.Printf("a broker    %s with %.0f %% kept free, less %s of other files = %s\n",
		formatBytes(need.Size), 100*r.o.Headroom, formatBytes(need.OtherFiles), formatBytes(need.Usable))
	e.Printf("disks       %s / %s = %s\n",
		formatBytes(need.Stored), formatBytes(need.Usable), cli.Count(need.ForDisks, "broker"))
	n := max(need.ForDisks, need.ForNetwork)
	if need.ForNetwork > 0 {
		e.Printf("network     in %s, out %s / %s/s = %s\n", formatRate(need.In),
			qualify(formatRate(need.Out), !r.Reads.IsKnown()), bytes(r.o.Network), cli.Count(need.ForNetwork, "broker"))
	}
	if failures := r.o.Failures; failures > 0 {
		e.Printf("failures    %d + %d that may be lost while the others hold everything = %s\n",
			n, failures, cli.Count(n+failures, "broker"))
		n += failures
	}
	if n < need.Replicas {
		e.Printf("replicas    %d copies of a record are on %d brokers\n", need.Replicas, need.Replicas)
		n = need.Replicas
	}
	if n < need.Brokers {
		e.Printf("zones       %d × %d, since each holds a copy = %s\n",
			need.Zones, need.Brokers/need.Zones, cli.Count(need.Brokers, "broker"))
	}
	e.Println()
}

func (r *result) conclude() string {
	need, present := r.Need, len(r.m.Brokers)
	switch {
	case need.Usable == 0:
		return "The number of brokers is unknown: other files and the headroom leave no room on a broker's disks."
	case need.Brokers == 0:
		return "The number of brokers is unknown, because the disks were not measured."
	}
	count := qualify(cli.Count(need.Brokers, "broker"), need.IsLowerBound)
	text := fmt.Sprintf("This load needs %s, and the cluster has %d.", count, present)
	switch {
	case need.Oversized != "":
		text += fmt.Sprintf(" But no disk can hold %s: shorten its retention, or add partitions.", need.Oversized)
	case need.Brokers > present:
	case slices.ContainsFunc(r.Disks, func(d sizing.Disk) bool { return d.Fits == sizing.No }):
		text += " A disk gets too full unless replicas move: see weir rebalance."
	case need.CanRemove == sizing.Yes:
		text += r.describeRemoval()
	case need.CanRemove == sizing.Unknown:
		text += " Too little was measured to say whether one could be removed."
	default:
		text += " None can be removed."
	}
	return text
}

// describeRemoval has its conditions in the same sentence, because an operator may read no further.
func (r *result) describeRemoval() string {
	var conditions []string
	if r.o.Capacity > 0 {
		conditions = append(conditions, "each broker has "+bytes(r.o.Capacity))
	}
	if slices.ContainsFunc(r.Topics, func(t sizing.TopicUsage) bool {
		return t.Limit == sizing.ByCompaction && t.Rate > 0 && !strings.HasPrefix(t.Topic, "__")
	}) {
		conditions = append(conditions, "the compacted topics do not grow")
	}
	if slices.Contains(r.m.Voters, r.Need.Removable) {
		conditions = append(conditions, "its controller stays or is replaced")
	} else if len(r.m.Voters) == 0 {
		conditions = append(conditions, "its node runs no controller")
	}
	text := fmt.Sprintf(" Broker %d could be emptied and removed", r.Need.Removable)
	if len(conditions) > 0 {
		text += ", if " + strings.Join(conditions, " and ")
	}
	return text + "."
}

func qualify(text string, isLowerBound bool) string {
	if isLowerBound && text != notMeasured {
		return "at least " + text
	}
	return text
}

func formatBytes(f sizing.Figure) string {
	if !f.IsKnown() {
		return notMeasured
	}
	return bytes(float64(f))
}

func formatRate(f sizing.Figure) string {
	if !f.IsKnown() {
		return notMeasured
	}
	return bytes(float64(f)) + "/s"
}

func formatUse(used, size sizing.Figure) string {
	if !size.IsKnown() {
		return formatBytes(used)
	}
	return formatPart(used / size)
}

// formatPart rounds up, so that what does not fit never shows as 100 %.
func formatPart(f sizing.Figure) string {
	if !f.IsKnown() {
		return notMeasured
	}
	return fmt.Sprintf("%.0f %%", max(math.Ceil(100*float64(f)-1e-9), 0))
}
