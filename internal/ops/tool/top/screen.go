package top

import (
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/term"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/cli"
)

const clearScreen = "\x1b[H\x1b[2J"

// window is the size of a terminal, in characters.
type window struct{ width, height int }

// measureWindow returns the size of the terminal at standard output, or an unlimited window if that is unknown.
func measureWindow() window {
	width, height, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil || width <= 0 || height <= 0 {
		return window{math.MaxInt, math.MaxInt}
	}
	return window{width, height}
}

// draw replaces the screen with one write, so that it does not flicker. A failure to read replaces the table.
func draw(out io.Writer, l load.Load, readErr error, o Options) error {
	period := "averages of the last 10 to 15 s"
	if o.Offenders {
		period = "since the brokers started"
	}
	lines := []string{time.Now().Format(time.TimeOnly) + "  " + period + "; Ctrl-C ends"}
	if readErr != nil {
		lines = append(lines, "", escape.Text(readErr.Error()))
	} else {
		var err error
		lines, err = measureWindow().layOut(lines[0], l, o)
		if err != nil {
			return err
		}
	}
	_, err := fmt.Fprintln(out, clearScreen+strings.Join(lines, "\n"))
	return err
}

// layOut returns lines that fit the window, because any more would scroll the heaviest rows out of sight.
func (w window) layOut(title string, l load.Load, o Options) ([]string, error) {
	lines := []string{title, ""}
	for _, warning := range listWarnings(l, o) {
		lines = append(lines, "Warning: "+escape.Text(warning))
	}
	const otherLines = 3 // the columns' titles, the sum of the other rows, and the cursor
	if room := max(w.height-len(lines)-otherLines, 1); o.Limit == 0 || o.Limit > room {
		o.Limit = room
	}
	t := tabulate(l, o, false)
	columns := len(t.Columns)
	table, err := w.fitTable(&t, o)
	if err != nil {
		return nil, err
	}
	if len(t.Columns) < columns {
		lines[1] = "A wider window shows more columns."
	}
	lines = append(lines, table...)
	for i, line := range lines {
		if w.isTooWide(line) {
			lines[i] = string([]rune(line)[:w.width])
		}
	}
	return lines, nil
}

func (w window) isTooWide(line string) bool { return utf8.RuneCountInString(line) > w.width }

// fitTable shortens long names, and then removes the least important columns, until the table is narrow enough.
func (w window) fitTable(t *cli.Table, o Options) ([]string, error) {
	optional := []string{"library", "change", "errors/s", "conns", "out/s", "in/s", "address"}
	needed := []string{o.By}
	if o.Changed {
		needed = append(needed, "change")
	}
	if o.Errors {
		needed = append(needed, "errors/s")
	}
	if load.By(o.By) == load.ByTopic {
		needed = t.Columns
	}
	optional = slices.DeleteFunc(optional, func(column string) bool { return slices.Contains(needed, column) })
	for step := 0; ; step++ {
		var text strings.Builder
		if err := (&cli.Env{Stdout: &text}).Show("table", *t); err != nil {
			return nil, err
		}
		lines := strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
		switch {
		case !slices.ContainsFunc(lines, w.isTooWide), step > len(optional):
			return lines, nil
		case o.Offenders: // the end of a reason is cut, and not its middle
			return lines, nil
		case step == 0:
			const minNameRunes, namesPerLine = 20, 4
			shortenCells(t, max(w.width/namesPerLine, minNameRunes))
		default:
			removeColumn(t, optional[step-1])
		}
	}
}

func shortenCells(t *cli.Table, maxRunes int) {
	for _, row := range t.Rows {
		for i, cell := range row {
			if text, isText := cell.(string); isText {
				row[i] = shorten(text, maxRunes)
			}
		}
	}
}

func removeColumn(t *cli.Table, name string) {
	column := slices.Index(t.Columns, name)
	if column < 0 {
		return
	}
	t.Columns = slices.Delete(t.Columns, column, column+1)
	for i, row := range t.Rows {
		t.Rows[i] = slices.Delete(row, column, column+1)
	}
}
