package bench

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/test/harness/testnode"
)

// figure names a row of a table.
type figure struct {
	Name string `json:"name"`
	Unit string `json:"unit"`
	More bool   `json:"more_is_better,omitempty"`
	// Neutral marks a figure that describes the load, so that neither more nor less is better.
	Neutral bool `json:"neutral,omitempty"`
}

// row is a figure with the value of each round.
type row struct {
	figure
	Samples map[side][]float64 `json:"samples"`
}

// result is what one workload measured.
type result struct {
	testnode.Source
	Name          string  `json:"name"`
	Kafka         string  `json:"kafka,omitempty"` // the release of Apache Kafka, if the run included it
	Date          string  `json:"date"`
	Seconds       float64 `json:"seconds"`
	OthersPercent float64 `json:"other_processes_cpu_percent"`
	KafkaCPU      usages  `json:"kafka_cpu,omitempty"` // of the rounds in Rows
	Rows          []*row  `json:"rows"`

	SyncedKafkaCPU usages `json:"synced_kafka_cpu,omitempty"`

	// Only paired loads have these.
	CapCores         float64 `json:"cap_cores,omitempty"`
	WarmUpUnfinished bool    `json:"warm_up_unfinished,omitempty"`
}

// compiling returns the CPU times of the sides that have compilers.
func (r *result) compiling() map[side]*usages {
	return map[side]*usages{kafkaSide: &r.KafkaCPU, syncedKafkaSide: &r.SyncedKafkaCPU}
}

func (r *result) cold(s side) bool {
	return s.isKafka() && (r.WarmUpUnfinished || r.compiling()[s].cold())
}

// dropOldestRound makes the first round of every side part of the warm-up.
func (r *result) dropOldestRound() {
	for _, rounds := range r.compiling() {
		if len(*rounds) > 0 {
			*rounds = (*rounds)[1:]
		}
	}
	for _, row := range r.Rows {
		for s, values := range row.Samples {
			row.Samples[s] = values[1:]
		}
	}
}

// others returns the sides that Weir was compared with.
func (r *result) others() []side {
	all := []side{kafkaSide, syncedKafkaSide, baselineSide, unsyncedSide, floorSide}
	return slices.DeleteFunc(all, func(s side) bool {
		return !slices.ContainsFunc(r.Rows, func(w *row) bool { return len(w.Samples[s]) > 0 })
	})
}

// row returns nil if the row or the whole result is missing.
func (r *result) row(name string) *row {
	if r == nil {
		return nil
	}
	if i := slices.IndexFunc(r.Rows, func(w *row) bool { return w.Name == name }); i >= 0 {
		return r.Rows[i]
	}
	return nil
}

// put records one round's value, unless the side is warming up.
func (b *Bench) put(f figure, v float64) {
	b.Helper()
	if math.IsNaN(v) || math.IsInf(v, 0) {
		b.Fatalf("%s of %s is %v", f.Name, b.side, v)
	}
	if b.result == nil {
		return
	}
	r := b.result.row(f.Name)
	if r == nil {
		r = &row{f, map[side][]float64{}}
		b.result.Rows = append(b.result.Rows, r)
	}
	r.Samples[b.side] = append(r.Samples[b.side], rounded(v))
	b.progress("%s: %s %s", f.Name, readable(v), f.Unit)
}

func median(values []float64) float64 {
	s := slices.Sorted(slices.Values(values))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}

// ratio divides Weir's median by that of another side.
func (r *row) ratio(other side) (float64, bool) {
	ours, theirs := r.Samples[weirSide], r.Samples[other]
	if len(ours) == 0 || len(theirs) == 0 || median(theirs) == 0 {
		return 0, false
	}
	return median(ours) / median(theirs), true
}

// cell formats a side's median and the range of its rounds.
func (r *row) cell(s side) string {
	switch v := r.Samples[s]; len(v) {
	case 0:
		return ""
	case 1:
		return readable(v[0])
	default:
		return fmt.Sprintf("%s (%s–%s)", readable(median(v)), readable(slices.Min(v)), readable(slices.Max(v)))
	}
}

// overlaps reports whether the range of Weir's rounds overlaps that of another side's.
func (r *row) overlaps(other side) bool {
	ours, theirs := r.Samples[weirSide], r.Samples[other]
	return slices.Min(ours) <= slices.Max(theirs) && slices.Min(theirs) <= slices.Max(ours)
}

func (r *row) ratioCell(other side) string {
	switch ratio, ok := r.ratio(other); {
	case !ok || r.Neutral:
		return ""
	case r.overlaps(other):
		return readable(ratio) + " (noisy)"
	default:
		return readable(ratio)
	}
}

// table returns a header and the result's rows. name labels a side.
func (r *result) table(name func(side) string) [][]string {
	lines := [][]string{{"", "unit", name(weirSide)}}
	for _, s := range r.others() {
		lines[0] = append(lines[0], name(s), "ratio")
	}
	for _, row := range r.Rows {
		cells := []string{row.Name, row.Unit, row.cell(weirSide)}
		for _, s := range r.others() {
			cells = append(cells, row.cell(s), row.ratioCell(s))
		}
		lines = append(lines, cells)
	}
	return lines
}

// worstRatio divides Weir's worst round by the best round of another side.
func (r *row) worstRatio(other side) float64 {
	ours, theirs := r.Samples[weirSide], r.Samples[other]
	if r.More {
		return slices.Min(ours) / slices.Max(theirs)
	}
	return slices.Max(ours) / slices.Min(theirs)
}

// reaches reports whether a ratio is at least as good as the bound.
func (f figure) reaches(ratio, bound float64) bool {
	if f.More {
		return ratio >= bound
	}
	return ratio <= bound
}

// sign returns what reaches compares with.
func (f figure) sign() string {
	if f.More {
		return "≥"
	}
	return "≤"
}

// judge returns the goal's ratios beside their bounds, and the outcome.
func (g goal) judge(res *result, name func(side) string) (ratios, outcome string) {
	r := res.row(g.row)
	if r == nil {
		return "", notMeasured
	}
	var parts []string
	outcome = goalMissed
	for _, s := range res.others() {
		ratio, ok := r.ratio(s)
		bound := g.bounds[s]
		if !ok || bound == 0 {
			continue
		}
		worst := r.worstRatio(s)
		switch {
		case r.reaches(worst, bound):
			outcome = goalMet
		case r.reaches(ratio, bound) && outcome == goalMissed:
			outcome = goalNoisy
		}
		parts = append(parts,
			fmt.Sprintf("%s × %s (at worst %.2f, goal %s %g)", readable(ratio), name(s), worst, r.sign(), bound))
	}
	if len(parts) == 0 {
		return "", notMeasured
	}
	if slices.ContainsFunc(res.others(), func(s side) bool { return g.bounds[s] != 0 && res.cold(s) }) {
		outcome += notWarm
	}
	return strings.Join(parts, ", or "), outcome
}

// The outcomes of a goal.
const (
	goalMet     = "met"
	goalNoisy   = "too noisy to tell"
	goalMissed  = "missed"
	notMeasured = "not measured"
	notWarm     = ", but Apache Kafka was not warm" // follows another outcome
)

// goalTable returns a header and the goals of the groups.
func goalTable(groups []group, all results, name func(side) string) [][]string {
	lines := [][]string{{"load", "measure", "Weir's median", "outcome"}}
	for _, g := range groups {
		for _, w := range g.workloads {
			for _, goal := range w.goals {
				ratios, outcome := goal.judge(all.find(w.name), name)
				lines = append(lines, []string{w.title, goal.row, ratios, outcome})
			}
		}
	}
	return lines
}

// printResults writes each result's table, and then the goals.
func printResults(w io.Writer, selected []group, all results) error {
	name := func(s side) string { return string(s) }
	for _, res := range all {
		fmt.Fprintf(w, "\n%s\n%s", res.Name, res.compilerNote())
		if err := writeColumns(w, res.table(name)); err != nil {
			return err
		}
	}
	if goals := goalTable(selected, all, name); len(goals) > 1 {
		fmt.Fprintln(w)
		return writeColumns(w, goals)
	}
	return nil
}

// compilerNote returns a line for each side of Apache Kafka, which says how warm it was.
func (r *result) compilerNote() string {
	var note strings.Builder
	for _, s := range r.others() {
		rounds := r.compiling()[s]
		if rounds == nil || len(*rounds) == 0 {
			continue
		}
		fmt.Fprintf(&note, "Compiling took %.1f %% of %s's CPU time in the measured rounds",
			rounds.compilerPercent(), s.title())
		if rounds.cold() {
			note.WriteString(", so it was not warm, and the ratios favour Weir")
		}
		note.WriteString(".\n")
	}
	return note.String()
}

// writeColumns pads each column to its widest cell; the first one is set flush left, the others flush right.
func writeColumns(w io.Writer, lines [][]string) error {
	var widths [16]int
	for _, line := range lines {
		for i, cell := range line {
			widths[i] = max(widths[i], len([]rune(cell)))
		}
	}
	for _, line := range lines {
		var b strings.Builder
		for i, cell := range line {
			pad := strings.Repeat(" ", widths[i]-len([]rune(cell)))
			if i == 0 {
				b.WriteString(cell + pad)
			} else {
				b.WriteString("  " + pad + cell)
			}
		}
		if _, err := fmt.Fprintln(w, strings.TrimRight(b.String(), " ")); err != nil {
			return err
		}
	}
	return nil
}

// readable formats a value with thousands separators and three significant digits, or two below 1.
func readable(v float64) string {
	if v <= 0 {
		return "0"
	}
	magnitude := int(math.Floor(math.Log10(v)))
	if v < 1 {
		return strconv.FormatFloat(v, 'f', 1-magnitude, 64)
	}
	if v < 100 {
		return strconv.FormatFloat(v, 'f', 2-magnitude, 64)
	}
	step := math.Pow10(magnitude - 2)
	digits := []byte(strconv.FormatFloat(math.Round(v/step)*step, 'f', 0, 64))
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = slices.Insert(digits, i, ',')
	}
	return string(digits)
}

// rounded keeps four significant digits, so that a file of results shows what changed and not noise.
func rounded(v float64) float64 {
	if v == 0 {
		return 0
	}
	scale := math.Pow(10, 3-math.Floor(math.Log10(math.Abs(v))))
	return math.Round(v*scale) / scale
}
