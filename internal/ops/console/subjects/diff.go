package subjects

import (
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/escape"
	"weir/internal/ops/console/ui"
)

const (
	maxDiffCells = 1 << 20 // beyond it, all lines between the first and the last change count as replaced
	contextLines = 5
)

type change string

const (
	kept    change = "  "
	removed change = "- "
	added   change = "+ "
)

// run is a sequence of lines with the same change.
type run struct {
	change change
	lines  []string
}

// diff returns the changes from a to b that keep a longest common subsequence.
func diff(a, b []string) (runs []run) {
	add := func(c change, lines ...string) {
		if last := len(runs) - 1; last >= 0 && runs[last].change == c {
			runs[last].lines = append(runs[last].lines, lines...)
		} else if len(lines) > 0 {
			runs = append(runs, run{c, slices.Clone(lines)})
		}
	}
	for ; len(a) > 0 && len(b) > 0 && a[0] == b[0]; a, b = a[1:], b[1:] {
		add(kept, a[0])
	}
	n, m := len(a), len(b)
	for n > 0 && m > 0 && a[n-1] == b[m-1] {
		n, m = n-1, m-1
	}
	i, j := 0, 0
	if n+1 <= maxDiffCells/(m+1) {
		for common := countCommon(a[:n], b[:m]); i < n && j < m; {
			switch {
			case a[i] == b[j]:
				add(kept, a[i])
				i, j = i+1, j+1
			case common[i+1][j] >= common[i][j+1]:
				add(removed, a[i])
				i++
			default:
				add(added, b[j])
				j++
			}
		}
	}
	add(removed, a[i:n]...)
	add(added, b[j:m]...)
	add(kept, a[n:]...)
	return runs
}

// countCommon returns, at [i][j], the length of a longest common subsequence of a[i:] and b[j:].
func countCommon(a, b []string) [][]uint16 {
	common := make([][]uint16, len(a)+1)
	common[len(a)] = make([]uint16, len(b)+1)
	for i := range slices.Backward(a) {
		common[i] = make([]uint16, len(b)+1)
		for j := range slices.Backward(b) {
			if a[i] == b[j] {
				common[i][j] = common[i+1][j+1] + 1
			} else {
				common[i][j] = max(common[i+1][j], common[i][j+1])
			}
		}
	}
	return common
}

func renderDiff(before, after string) g.Node {
	if before == after {
		return h.P(ui.Muted("The text and the references are the same."))
	}
	return h.Pre(h.Class("pre schema-diff"), h.Code(g.Map(diff(strings.Split(before, "\n"), strings.Split(after, "\n")), renderRun)))
}

func renderRun(r run) g.Node {
	element, lines := h.Span, r.lines
	switch hidden := len(lines) - 2*contextLines; {
	case r.change == added:
		element = h.Ins
	case r.change == removed:
		element = h.Del
	case hidden > 1:
		lines = slices.Concat(lines[:contextLines], []string{"… " + ui.Count(hidden, "unchanged line")}, lines[contextLines+hidden:])
	}
	return element(g.Text(escape.Lines(string(r.change) + strings.Join(lines, "\n"+string(r.change))).String()))
}
