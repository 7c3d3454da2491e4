package bench

import (
	"fmt"
	"slices"
	"strings"
)

// Pages that renderDocs returns, relative to the repository.
const (
	summaryFile = "docs/reference/performance.md"
	pausesFile  = "docs/reference/pauses.md"
	tablesFile  = "bench/RESULTS.md"
)

// renderDocs returns every page that shows results, by file name. It reads the other text of the READMEs from root.
func renderDocs(root string, f, paired resultFile) (map[string]string, error) {
	pauses, err := readPauses()
	if err != nil {
		return nil, err
	}
	backups, err := readBackupSection()
	if err != nil {
		return nil, err
	}
	others := summarizeOthers(f.Results) + backups
	goals := markdown(goalTable(groups(), f.Results, side.title), 4)
	summary := fmt.Sprintf(summaryPage, f.conditions(), summarizePaired(paired), summarizeKafka(f.Results), others)
	pages := map[string]string{
		summaryFile: summary,
		tablesFile:  fmt.Sprintf(tablesPage, f.conditions(), goals, renderPairedTables(paired)+renderTables(f.Results)),
		pausesFile:  pauses.render(),
	}
	for name, text := range pages {
		pages[name] = strings.ReplaceAll(text, "´", "`")
	}
	for _, r := range readmes {
		if pages[r.file], err = r.render(root, f, paired, pauses); err != nil {
			return nil, err
		}
	}
	return pages, nil
}

func (s side) title() string {
	return map[side]string{
		weirSide: "Weir", kafkaSide: "Apache Kafka", baselineSide: "the baseline",
		unsyncedSide: "Weir without syncs", syncedKafkaSide: "synced Apache Kafka", floorSide: "the minimal server",
	}[s]
}

// list joins the different values of a field. There are several if a load was repeated later.
func (all results) list(field func(*result) string) string {
	var values []string
	for _, r := range all {
		if v := field(r); v != "" && !slices.Contains(values, v) {
			values = append(values, v)
		}
	}
	return strings.Join(values, " and ")
}

func (all results) weirTitle() string {
	return strings.TrimSpace(weirSide.title() + " " + all.list(func(r *result) string { return r.Release }))
}

func (all results) kafkaTitle() string {
	return strings.TrimSpace(kafkaSide.title() + " " + all.list(func(r *result) string { return r.Kafka }))
}

func (f resultFile) conditions() string {
	if len(f.Results) == 0 {
		return "No run has been recorded. ´make bench´ fills in this page."
	}
	return fmt.Sprintf(conditionsText, f.Results.list(func(r *result) string { return r.Describe() }),
		f.Results.kafkaTitle(), f.Results.list(func(r *result) string { return r.Date }),
		f.Machine.CPUs, f.Machine.CPU, f.Machine.MemoryGB, f.Machine.Kernel)
}

// markdown returns a table whose columns after the first textColumns are set flush right, or nothing if there is only a header.
func markdown(lines [][]string, textColumns int) string {
	if len(lines) == 1 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\n")
	for i, cells := range lines {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(cells, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|%s%s\n", strings.Repeat("---|", textColumns), strings.Repeat("---:|", len(cells)-textColumns))
		}
	}
	return b.String()
}

func (r *row) medianCell(s side) string { return readable(median(r.Samples[s])) + " " + r.Unit }

// summaryRows returns the rows that the manual shows of the comparison with a side.
func (w workload) summaryRows(res *result, other side) (rows []*row) {
	for _, name := range w.summary {
		if r := res.row(name); r != nil && len(r.Samples[other]) > 0 {
			rows = append(rows, r)
		}
	}
	return rows
}

// summarizeKafka tabulates the loads in which Apache Kafka was warm. Of the others it shows only where Weir lost even so.
func summarizeKafka(all results) string {
	lines := [][]string{{"load", "measure", "Weir", "Apache Kafka", "ratio"}}
	var cold strings.Builder
	for _, w := range slices.Concat(clusterWorkloads(), syncWorkloads(), tlsWorkloads(), singleWorkloads()) {
		res := all.find(w.name)
		rows := w.summaryRows(res, kafkaSide)
		if res == nil || !res.KafkaCPU.cold() {
			for _, r := range rows {
				lines = append(lines, []string{w.title, r.Name, r.medianCell(weirSide), r.medianCell(kafkaSide), r.ratioCell(kafkaSide)})
			}
			continue
		}
		fmt.Fprintf(&cold, "- %s: %.1f %%.", w.title, res.KafkaCPU.compilerPercent())
		for _, r := range rows {
			if ratio, _ := r.ratio(kafkaSide); !r.overlaps(kafkaSide) && r.More == (ratio < 1) {
				fmt.Fprintf(&cold, " %s was worse with Weir even so (ratio %s).", r.Name, readable(ratio))
			}
		}
		cold.WriteString("\n")
	}
	if cold.Len() == 0 {
		return markdown(lines, 2)
	}
	return markdown(lines, 2) + "\nThese loads are only in the full results, because compiling took too much of Apache Kafka's CPU time:\n\n" + cold.String()
}

// summarizeOthers tabulates the loads without Apache Kafka, and the sides that change whether a system syncs.
func summarizeOthers(all results) string {
	lines := [][]string{{"load", "measure", "compared with", "Weir", "the other", "ratio"}}
	for _, w := range defaultWorkloads() {
		res := all.find(w.name)
		if res == nil {
			continue
		}
		for _, s := range res.others() {
			if res.cold(s) || slices.Contains(res.others(), kafkaSide) && sideProperties[s] == nil {
				continue
			}
			for _, r := range w.summaryRows(res, s) {
				lines = append(lines, []string{w.title, r.Name, s.title(), r.medianCell(weirSide), r.medianCell(s), r.ratioCell(s)})
			}
		}
	}
	return markdown(lines, 3)
}

// disturbedPercent is the share of CPU time in other processes above which the page mentions it.
const disturbedPercent = 15

func (r *result) disturbanceNote() string {
	if r.OthersPercent <= disturbedPercent {
		return ""
	}
	return fmt.Sprintf("The kernel and other processes took %.0f %% of the CPU time.\n", r.OthersPercent)
}

func renderTables(all results) string {
	var b strings.Builder
	for _, g := range groups() {
		fmt.Fprintf(&b, "\n## %s\n", g.title)
		for _, w := range g.workloads {
			fmt.Fprintf(&b, "\n### %s\n\n%s\n\n", w.title, w.about)
			res := all.find(w.name)
			if res == nil {
				fmt.Fprintf(&b, "Not measured (´ONLY=%s´).\n", w.name)
				continue
			}
			rounds := 0
			for _, r := range res.Rows {
				rounds = max(rounds, len(r.Samples[weirSide]))
			}
			fmt.Fprintf(&b, "%d rounds with %s (´ONLY=%s´).\n%s", rounds, res.Describe(), w.name, res.compilerNote())
			b.WriteString(res.disturbanceNote())
			b.WriteString(markdown(res.table(side.title), 2))
		}
	}
	return b.String()
}

// In these texts ´ stands for a backquote.
const (
	conditionsText = `´make bench´ measured %s, and %s, on %s.
The machine had %d cores (%s), %d GB of memory and Linux %s.
Brokers and clients shared it and talked over loopback, so the ratios say more than the absolute figures.`

	summaryPage = `# Performance

<!-- Generated by "go test ./bench -run TestPage -page" from bench/results/bench.json and bench/page.go. -->

%s

Unless a row says otherwise, three nodes keep three replicas, and records have 1 KiB and are written with ´acks=all´.
CPU is the brokers' time, and GB count record values.
A ratio is Weir's median divided by the other's: for rates higher is better, and for
the rest lower. A ratio is marked as noisy if the rounds of the two overlap, so that another run could reverse it.

[The full results](../../bench/RESULTS.md) have the method, the spread of the rounds and the goals. [Pauses after a failure](pauses.md) have their own page.
%s
## Compared with Apache Kafka

The two systems take turns, with the same ´server.properties´.
Both keep their defaults for syncs, so **only Weir syncs each write to disk** before it acknowledges it.
Except at its start, Apache Kafka is warm: its JVM spends less than 5 %% of its CPU time on compiling.
%s
Only the sustained writes, which come from a light test client, last long enough for Apache Kafka to wait for the disk.
The other loads fit in the page cache.

Apache Kafka sends records unchecked. Weir verifies them, unless they were appended
or verified within about a minute, as in these loads.
A first read of older records is slower than with Apache Kafka, and takes more CPU time.

## Durable writes and replication

By default, Weir syncs a write on every replica before it acknowledges it. These rows compare that with Weir without
syncs, and with an Apache Kafka that syncs too (´log.flush.interval.messages=1´).
The minimal server has no protocol or checks. It only appends, replicates and syncs.
%s
## Limits of these figures

- All nodes and clients share the cores and one disk. The ratios may differ on larger machines, so measure your own load.
- Stock clients take much of a small machine, which limits the rate of both systems.
- The speed of a virtual machine varies, so two runs can differ by more than the rounds of one.
- Apache Kafka's memory depends on its heap, which has the default of 1 GiB per node and can be set lower.
`

	tablesPage = `# Benchmark results

<!-- Generated by "go test ./bench -run TestPage -page" from bench/results/bench.json and bench/page.go. -->

These are all the tables behind the manual's [summary](../docs/reference/performance.md). [Benchmarks](README.md) has the method and the commands.

%s

A cell shows the median, with the lowest and highest round in parentheses.
A ratio is Weir's median divided by the one to its left.
It is marked as noisy if their rounds overlap, so that another run could reverse it.

## Goals

A goal is met only if it holds even at worst, between Weir's worst round and the other side's best.
If only the medians reach it, the result is too noisy to tell.
%s%s`
)
