package bench

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
)

// figure names a row of a table.
type figure struct {
	Name string `json:"name"`
	Unit string `json:"unit"`
	More bool   `json:"more_is_better,omitempty"`
	// Neutral marks a figure that describes the load, so that neither more nor less is better.
	Neutral bool `json:"neutral,omitempty"`
	// goal is the ratio of Weir to Apache Kafka to reach; 0 means none. Only the terminal shows it.
	goal float64
	// floorGoal is the largest ratio of Weir to the floor that is good enough; 0 means none.
	floorGoal float64
	// limit is the largest value of Weir's that is good enough; 0 means none.
	limit float64
}

// row is a figure with the value of each round.
type row struct {
	figure
	Samples map[side][]float64 `json:"samples"`
}

// result is what one workload measured.
type result struct {
	Name    string `json:"name"`
	Commit  string `json:"commit"`
	Product string `json:"product"`         // see productHash
	Kafka   string `json:"kafka,omitempty"` // the release of Apache Kafka, if the run included it
	Date    string `json:"date"`
	Rounds  int    `json:"rounds"`
	// WarmUpRounds are those of Apache Kafka. Steady is false if the time limit ended them.
	WarmUpRounds  int     `json:"warm_up_rounds"`
	Steady        bool    `json:"steady"`
	Seconds       float64 `json:"seconds"`
	OthersPercent float64 `json:"other_processes_cpu_percent"`
	// CompilerPercent is the part of Apache Kafka's CPU time that its compilers took after the warm-up.
	CompilerPercent float64 `json:"compiler_cpu_percent"`
	Rows            []*row  `json:"rows"`
}

func (r *result) row(name string) *row {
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
	if f.Unit != perRequest {
		b.progress("%s: %s %s", f.Name, number(v), f.Unit)
	}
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
func (r *row) cell(s side, format func(float64) string) string {
	switch v := r.Samples[s]; len(v) {
	case 0:
		return ""
	case 1:
		return format(v[0])
	default:
		return fmt.Sprintf("%s (%s–%s)", format(median(v)), format(slices.Min(v)), format(slices.Max(v)))
	}
}

// verdict returns the row's goal and whether it is met.
func (r *row) verdict() (goal, outcome string) {
	value, ok := r.ratio(kafkaSide)
	bound := r.goal
	if r.limit > 0 && len(r.Samples[weirSide]) > 0 {
		value, bound, ok = median(r.Samples[weirSide]), r.limit, true
	}
	if !ok || bound == 0 {
		return "", ""
	}
	return r.compare(value, bound)
}

func (r *row) compare(value, bound float64) (goal, outcome string) {
	goal, met := "≤ "+number(bound), value <= bound
	if r.More {
		goal, met = "≥ "+number(bound), value >= bound
	}
	if met {
		return goal, "met"
	}
	return goal, "missed"
}

// printTable compares Weir with the other side.
func printTable(w io.Writer, results []*result, other side) error {
	lines := [][]string{{"", "unit", "weir", string(other), "ratio", "goal", "", "floor"}}
	for _, res := range results {
		lines = append(lines, []string{res.Name})
		for _, r := range res.Rows {
			ratio := ""
			if v, ok := r.ratio(other); ok {
				ratio = number(v)
			}
			goal, outcome := r.verdict()
			lines = append(lines, []string{
				"  " + r.Name, r.Unit, r.cell(weirSide, number), r.cell(other, number), ratio, goal, outcome, r.cell(floorSide, number),
			})
			if v, ok := r.ratio(floorSide); ok && r.floorGoal > 0 {
				goal, outcome = r.compare(v, r.floorGoal)
				lines = append(lines, []string{"  " + r.Name + " ÷ the floor's", "", "", "", number(v), goal, outcome})
			}
		}
	}
	if err := writeColumns(w, lines); err != nil {
		return err
	}
	for _, res := range results {
		if note := res.compilerNote(); note != "" {
			if _, err := fmt.Fprintf(w, "%s: %s.\n", res.Name, note); err != nil {
				return err
			}
		}
	}
	return nil
}

// compilerNote warns if Apache Kafka was measured before it was warm.
func (r *result) compilerNote() string {
	if r.CompilerPercent <= 100*compilingShare {
		return ""
	}
	return fmt.Sprintf("compiling still took %.0f %% of Apache Kafka's CPU time, so the ratios favour Weir", r.CompilerPercent)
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

// number writes three significant digits, or whole numbers.
func number(v float64) string {
	switch a := math.Abs(v); {
	case a >= 100:
		return fmt.Sprintf("%.0f", v)
	case a >= 10:
		return fmt.Sprintf("%.1f", v)
	case a >= 1:
		return fmt.Sprintf("%.2f", v)
	}
	return fmt.Sprintf("%.3f", v)
}

// rounded keeps four significant digits, so that a file of results shows what changed and not noise.
func rounded(v float64) float64 {
	if v == 0 {
		return 0
	}
	scale := math.Pow(10, 3-math.Floor(math.Log10(math.Abs(v))))
	return math.Round(v*scale) / scale
}
