package groupcli

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"weir/internal/common/base/escape"
	"weir/internal/ops/cli"
)

// Column is a column of a listing. It is as wide as its longest entry, at least Width; Width 0 is for a last column that is
// not filled up.
type Column struct {
	Title string
	Width int
	Fixed bool // it does not grow
}

// Print prints rows under their titles in the way of Apache Kafka's tools: a blank between the columns, none behind the last.
func Print(e *cli.Env, columns []Column, rows [][]string) {
	width := make([]int, len(columns))
	titles := make([]string, len(columns))
	for i, c := range columns {
		if titles[i] = c.Title; c.Width == 0 {
			continue
		}
		width[i] = c.Width
		if c.Fixed {
			continue
		}
		for _, r := range rows {
			width[i] = max(width[i], utf8.RuneCountInString(escape.Text(r[i])))
		}
	}
	for _, line := range append([][]string{titles}, rows...) {
		var b strings.Builder
		for i, text := range line {
			if i > 0 {
				b.WriteByte(' ')
			}
			fmt.Fprintf(&b, "%-*s", width[i], escape.Text(text))
		}
		e.Println(b.String())
	}
}

// Or is a value that may be missing, as text.
func Or(value any, known bool) string {
	if !known {
		return "-"
	}
	return fmt.Sprint(value)
}

// TellState says on standard error what is special about a group, and whether there is more to show.
func TellState(e *cli.Env, kind, id, state string) bool {
	switch state {
	case "Dead":
		e.MarkFailed()
		e.Errorf("\n%s group '%s' does not exist.", kind, id)
	case "Empty":
		e.Errorf("\n%s group '%s' has no active members.", kind, id)
	case "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling":
		e.Errorf("\nWarning: %s group '%s' is rebalancing.", kind, id)
	}
	return state != "Dead"
}
