package bench

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// rival returns the side that ran beside Weir in a paired load.
func (r *result) rival() side { return r.others()[0] }

func (r *row) pairedRatio(rival side) interval {
	return estimateRatio(r.Samples[weirSide], r.Samples[rival])
}

func (r *row) meanCell(s side) string { return readable(geometricMean(r.Samples[s])) + " " + r.Unit }

// table returns a header and the rows of a result. Goals apply only beside Apache Kafka.
func (l pairedLoad) table(res *result) [][]string {
	rival := res.rival()
	lines := [][]string{{"", "rounds", weirSide.title(), rival.title(), ratioHeading, "goal"}}
	for _, r := range res.Rows {
		var ratio, goal string
		if !r.Neutral {
			ratio = r.pairedRatio(rival).String()
		}
		if bound, ok := l.goals[r.Name]; ok && rival == kafkaSide {
			goal = fmt.Sprintf("%s %g: %s", r.sign(), bound, r.pairedRatio(rival).judge(r.figure, bound))
			if res.cold(rival) {
				goal += notWarm
			}
		}
		rounds := fmt.Sprint(len(r.Samples[weirSide]))
		lines = append(lines, []string{r.Name, rounds, r.meanCell(weirSide), r.meanCell(rival), ratio, goal})
	}
	return lines
}

const ratioHeading = "ratio (95 % interval)"

// pairedNotes returns lines with the cap, and with what may have distorted the result.
func (r *result) pairedNotes() string {
	var notes strings.Builder
	if r.CapCores != uncapped {
		fmt.Fprintf(&notes, "Each cluster was capped at %g cores.\n", r.CapCores)
	}
	notes.WriteString(r.compilerNote())
	if r.WarmUpUnfinished {
		notes.WriteString("The warm-up reached its limit before Apache Kafka was warm, which may favour Weir.\n")
	}
	return notes.String() + r.disturbanceNote()
}

func printPaired(w io.Writer, all results) error {
	for _, l := range pairedLoads() {
		res := all.find(l.name)
		if res == nil {
			continue
		}
		fmt.Fprintf(w, "\n%s\n%s", l.name, res.pairedNotes())
		if err := writeColumns(w, l.table(res)); err != nil {
			return err
		}
	}
	return nil
}

// renderPairedTables returns the section of the full results.
func renderPairedTables(f resultFile) string {
	var b strings.Builder
	b.WriteString(pairedHeading)
	if len(f.Results) > 0 {
		fmt.Fprintf(&b, "\n%s\n", f.conditions())
	}
	b.WriteString("\nA goal is met or missed only if the whole interval is on one side of it.\n")
	for _, l := range pairedLoads() {
		fmt.Fprintf(&b, "\n### %s\n\n%s\n\n", l.title, l.about)
		res := f.Results.find(l.name)
		if res == nil {
			fmt.Fprintf(&b, "Not measured (´ONLY=%s´).\n", l.name)
			continue
		}
		fmt.Fprintf(&b, "Measured with %s (´ONLY=%s´).\n%s", res.Describe(), l.name, res.pairedNotes())
		b.WriteString(markdown(l.table(res), 1))
	}
	return b.String()
}

// stillCompiling marks a load in which Apache Kafka was not warm. To leave the load out could hide a poor result.
const stillCompiling = " (Kafka was not fully warm, which favours Weir)"

// isBesideKafka reports whether a paired result exists, and compares Weir with Apache Kafka.
func (r *result) isBesideKafka() bool { return r != nil && r.rival() == kafkaSide }

// summarizePaired returns the section of the manual, or nothing if no paired load has run beside Apache Kafka.
func summarizePaired(f resultFile) string {
	if !slices.ContainsFunc(f.Results, (*result).isBesideKafka) {
		return ""
	}
	lines := [][]string{{"load", "measure", weirSide.title(), kafkaSide.title(), ratioHeading}}
	for _, l := range pairedLoads() {
		res := f.Results.find(l.name)
		if !res.isBesideKafka() {
			continue
		}
		title := l.title
		if res.cold(kafkaSide) {
			title += stillCompiling
		}
		for _, r := range res.Rows {
			if !r.Neutral {
				ratio := r.pairedRatio(kafkaSide).String()
				lines = append(lines, []string{title, r.Name, r.meanCell(weirSide), r.meanCell(kafkaSide), ratio})
			}
		}
	}
	return pairedHeading + "\n" + f.conditions() + "\n" + markdown(lines, 2)
}

const pairedHeading = `
## Paired loads

Two clusters of three nodes get the same load on 12 partitions at the same time. A capped cluster may use only a part
of a core, so that its brokers set the rate, and not the client or the disk. Both have their default settings, with
which **only Weir syncs each write to disk**. CPU leaves out the JVM's compilers. The disk's bytes are those of all
three replicas for each byte of values, after a final sync. Each round gives a ratio of Weir to the other cluster, and
the tables show geometric means.
`
