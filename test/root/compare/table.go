package compare

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// column is one system's part of the table.
type column struct {
	name      string
	yardstick yardstick
	results   map[string][]result // by the day's name
	aborted   map[string]int      // runs that left no trace, by the day's name
}

func newColumn(name string, y yardstick) column {
	return column{name: name, yardstick: y, results: map[string][]result{}, aborted: map[string]int{}}
}

// formatTable has a row for each day, and below it one for each finding. The first column is the tested system.
func formatTable(j judge, days []day, columns []column) string {
	header := []string{"day, or client and measure"}
	for _, c := range columns {
		header = append(header, c.name)
	}
	rows := [][]string{append(header, "verdict")}
	for _, d := range days {
		row := []string{d.String()}
		for _, c := range columns {
			row = append(row, summarize(c.results[d.String()]))
		}
		rows = append(rows, row)
		if slices.ContainsFunc(columns, func(c column) bool { return c.aborted[d.String()] > 0 }) {
			rows = append(rows, makeAbortedRow(d, columns))
		}
		rows = append(rows, listFindingRows(j, d, columns)...)
	}
	return "A day shows missing / repeats / errors / crashes or hangs / longest pause, " +
		"for all clients in its first run.\nA finding shows the value of each run.\n\n" + alignRows(rows)
}

// makeAbortedRow keeps a rare hang at a client's start from going unnoticed.
func makeAbortedRow(d day, columns []column) []string {
	row := []string{"  runs given up"}
	for _, c := range columns {
		row = append(row, strconv.Itoa(c.aborted[d.String()]))
	}
	return append(row, "the test's output has the cause")
}

func listFindingRows(j judge, d day, columns []column) (rows [][]string) {
	ours := columns[0].results[d.String()]
	for _, reference := range columns[1:] {
		for _, f := range j.against(reference).compare(d, ours, reference.results[d.String()]) {
			row := []string{fmt.Sprintf("  %s: %s", f.client, f.measure)}
			for _, c := range columns {
				row = append(row, listValues(f.cell, c.results[d.String()]))
			}
			detail := f.price
			for _, r := range ours {
				if f.verdict != accepted && r.examples[f.cell] != "" {
					detail = r.examples[f.cell]
				}
			}
			rows = append(rows, append(row, fmt.Sprintf("%s, against %s: %.140q", f.verdict, reference.name, detail)))
		}
	}
	return rows
}

// formatClients lists every value that is not zero, for all clients and runs.
func formatClients(days []day, columns []column) string {
	header := []string{"day", "client", "measure"}
	for _, c := range columns {
		header = append(header, c.name)
	}
	rows := [][]string{header}
	for _, d := range days {
		for _, which := range listCells() {
			row := []string{d.String(), which.client.String(), string(which.measure)}
			var all []result
			for _, c := range columns {
				all = append(all, c.results[d.String()]...)
				row = append(row, listValues(which, c.results[d.String()]))
			}
			if slices.ContainsFunc(all, func(r result) bool { return r.values[which] > 0 }) {
				rows = append(rows, row)
			}
		}
	}
	return alignRows(rows)
}

func summarize(runs []result) string {
	if len(runs) == 0 {
		return "no result"
	}
	sums := map[measure]float64{}
	var seconds float64
	for c, value := range runs[0].values {
		sums[c.measure] += value
		if c.measure == longest {
			seconds = max(seconds, value)
		}
	}
	return fmt.Sprintf("%g / %g / %g / %g / %.1f s",
		sums[missing], sums[repeats], sums[failures], sums[breakdowns], seconds)
}

func listValues(c cell, runs []result) string {
	var values []string
	for _, r := range runs {
		values = append(values, fmt.Sprint(math.Round(r.values[c]*10)/10))
	}
	return strings.Join(values, ", ")
}

func alignRows(rows [][]string) string {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, text := range row {
			widths[i] = max(widths[i], len(text))
		}
	}
	var table strings.Builder
	for _, row := range rows {
		var line strings.Builder
		for i, text := range row {
			fmt.Fprintf(&line, "%-*s   ", widths[i], text)
		}
		fmt.Fprintln(&table, strings.TrimRight(line.String(), " "))
	}
	return table.String()
}
