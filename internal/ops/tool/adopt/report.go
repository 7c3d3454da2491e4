package adopt

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"weir/internal/common/config"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/cli"
)

// The severities, and with them the exit codes, are those of weir doctor.
const (
	// Advice is a difference that needs no action.
	Advice = doctor.Advice
	// Risk is something in use that would stop working.
	Risk = doctor.Risk
	// Broken means that Weir cannot take over the node.
	Broken = doctor.Broken
)

const titleWarnings = "the start would log warnings"

type finding struct {
	severity doctor.Severity
	title    string
	why      string
}

// Report collects findings. The zero value is ready for use.
type Report struct {
	summary  string
	outcome  string // what a step has done; it replaces the verdict
	findings []finding
}

func (r *Report) add(s doctor.Severity, title, format string, args ...any) {
	r.findings = append(r.findings, finding{s, title, fmt.Sprintf(format, args...)})
}

// Refuse adds a reason why the node would not start.
func (r *Report) Refuse(err error) { r.add(Broken, "Weir cannot run this node", "%v", err) }

// Stop adds the reason why a step was not begun.
func (r *Report) Stop(title string, err error) {
	r.add(Broken, title, "%v", err)
	r.outcome = outcomeUnchanged
}

// AddSettings adds the result of the server's configuration check.
func (r *Report) AddSettings(c *config.Report) {
	for _, problem := range c.Problems {
		r.Refuse(problem)
	}
	for _, w := range c.Warnings {
		r.add(Advice, titleWarnings, "%s", w)
	}
	for _, w := range c.Harmless {
		r.add(Advice, "settings that Weir does not need", "%s", w)
	}
}

// Skip records what could not be examined.
func (r *Report) Skip(what string) { r.add(Risk, "not examined", "%s", what) }

// Refused reports whether a finding stops the takeover.
func (r *Report) Refused() bool {
	return slices.ContainsFunc(r.findings, func(f finding) bool { return f.severity == Broken })
}

// LogHandler turns the warnings and errors that a start would log into findings.
func (r *Report) LogHandler() slog.Handler { return &logHandler{report: r} }

type logHandler struct {
	report *Report
	attrs  []slog.Attr
}

func (h *logHandler) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelWarn }

func (h *logHandler) WithGroup(string) slog.Handler { return h }

func (h *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &logHandler{h.report, slices.Concat(h.attrs, attrs)}
}

func (h *logHandler) Handle(_ context.Context, record slog.Record) error {
	words := []string{record.Message}
	for _, a := range slices.AppendSeq(slices.Clone(h.attrs), record.Attrs) {
		if a.Key != "logger" {
			words = append(words, a.String())
		}
	}
	if record.Level >= slog.LevelError {
		h.report.add(Risk, "the start would log errors", "%s", strings.Join(words, " "))
	} else {
		h.report.add(Advice, titleWarnings, "%s", strings.Join(words, " "))
	}
	return nil
}

// Print writes the findings, the worst first. Its error carries the exit code.
func (r *Report) Print(e *cli.Env, format cli.Format) error {
	var found []finding
	seen, worst := map[finding]bool{}, Advice
	for _, f := range r.findings {
		if !seen[f] {
			found, seen[f], worst = append(found, f), true, max(worst, f.severity)
		}
	}
	slices.SortStableFunc(found, func(a, b finding) int {
		return cmp.Or(cmp.Compare(b.severity, a.severity), cmp.Compare(a.title, b.title))
	})
	if format == "" {
		r.printText(e, found, worst)
	} else {
		t := cli.Table{Columns: []string{"severity", "title", "why"}}
		for _, f := range found {
			t.Add(f.severity.String(), f.title, f.why)
		}
		if err := e.Show(format, t); err != nil {
			return &cli.Failure{Text: err.Error(), Code: int(Broken)}
		}
	}
	if worst == Advice {
		return nil
	}
	return cli.Exit(int(worst))
}

func (r *Report) printText(e *cli.Env, found []finding, worst doctor.Severity) {
	if r.summary != "" {
		e.Printf("%s\n\n", r.summary)
	}
	for i, f := range found {
		if i == 0 || found[i-1].title != f.title {
			e.Printf("%s  %s\n", strings.ToUpper(f.severity.String()), f.title)
		}
		e.Printf("  %s\n", f.why)
		if i == len(found)-1 || found[i+1].title != f.title {
			e.Printf("\n")
		}
	}
	e.Printf("%s\n", cmp.Or(r.outcome, [...]string{
		Advice: "Go: Weir can take over this node.",
		Risk:   "Caution: Weir would start on this node, but read the risks above first.",
		Broken: "Stop: Weir cannot take over this node as it is.",
	}[worst]))
}

// abbreviate lists the first few names in order.
func abbreviate(names []string) string {
	const shown = 10
	names = slices.Sorted(slices.Values(names))
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
