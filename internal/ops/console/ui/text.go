package ui

import (
	"fmt"
	"strconv"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/escape"
)

// Tone is the meaning of a colour. Components pair it with an icon or a word.
type Tone string

// The tones.
const (
	Neutral Tone = "neutral"
	Good    Tone = "good"
	Info    Tone = "info"
	Warn    Tone = "warn"
	Bad     Tone = "bad"
)

func (t Tone) class(prefix string) string {
	if t == "" {
		t = Neutral
	}
	return prefix + string(t)
}

func (t Tone) icon() g.Node {
	switch t {
	case Good:
		return Icon(IconCheck)
	case Warn:
		return Icon(IconWarning)
	case Bad:
		return Icon(IconError)
	default:
		return Icon(IconInfo)
	}
}

const (
	maxNameRunes    = 256 // every topic name fits
	maxTooltipRunes = 1024
)

// Text returns s as text on one line, with control characters, bidi controls and invalid bytes escaped.
func Text(s string) g.Node { return g.Text(escape.Text(s)) }

// Textf is Text with a format.
func Textf(format string, args ...any) g.Node { return Text(fmt.Sprintf(format, args...)) }

// Tooltip returns a title attribute.
func Tooltip(s string) g.Node { return h.Title(escape.Text(shorten(s, maxTooltipRunes))) }

// Name shows a name that a client chose. It cannot reorder or hide the text around it, wraps anywhere and is cut when very long.
func Name(s string) g.Node {
	if s == "" {
		return Muted("(empty)")
	}
	short := shorten(s, maxNameRunes)
	return g.El("bdi", h.Class("name"), g.If(short != s, Tooltip(s)), g.Text(escape.Name(short)))
}

// EscapedName is Name for what a broker has escaped and shortened already.
func EscapedName(s string) g.Node {
	if s == "" {
		return None()
	}
	return g.El("bdi", h.Class("name"), Text(s))
}

// ShortName is Name for a narrow place: beyond limit characters it keeps both ends, and the whole name is its tooltip.
func ShortName(s string, limit int) g.Node {
	short := shortenTo(s, limit, limit/2)
	return h.Span(g.If(short != s, Tooltip(s)), Name(short))
}

// NameLink returns a Name that is a link.
func NameLink(href, name string) g.Node { return h.A(h.Href(href), Name(name)) }

// shorten replaces the middle of s when it has more than limit characters: generated names differ at their ends.
func shorten(s string, limit int) string { return shortenTo(s, limit, limit/4) }

func shortenTo(s string, limit, tail int) string {
	if len(s) <= limit {
		return s
	}
	var starts []int
	for i := range s {
		starts = append(starts, i)
	}
	if len(starts) <= limit {
		return s
	}
	return s[:starts[limit-tail-1]] + "…" + s[starts[len(starts)-tail]:]
}

// Muted returns secondary text.
func Muted(s string) g.Node { return h.Span(h.Class("muted"), Text(s)) }

// None stands for a missing value.
func None() g.Node { return Muted("–") }

// Code returns inline text in a fixed-width font.
func Code(s string) g.Node { return h.Code(Text(s)) }

// Pre returns a block of text in a fixed-width font. Newlines and tabs are kept, other control characters are escaped.
func Pre(s string) g.Node {
	// The parser drops a newline that directly follows <pre>, but not one within <code>.
	return h.Pre(h.Class("pre"), h.Code(g.Text(escape.Lines(s).String())))
}

// Command returns a shell command with a button that copies it. The caller has quoted its words.
func Command(line string) g.Node {
	return h.Div(h.Class("command"), Pre(line), iconButton(iconCopy, "Copy", h.Data("copy", "")))
}

// Badge returns a short status.
func Badge(tone Tone, label string) g.Node {
	return h.Span(h.Class(tone.class("badge tone-")), g.If(tone == Good || tone == Warn || tone == Bad, tone.icon()), Text(label))
}

// Stat is a headline figure.
type Stat struct {
	Label string
	Value string
	Note  string
	Tone  Tone
	URL   string // makes it a link
}

// Stats returns a row of figures.
func Stats(stats ...Stat) g.Node {
	return h.Div(h.Class("stats"), g.Map(stats, func(s Stat) g.Node {
		element := h.Div
		if s.URL != "" {
			element = h.A
		}
		return element(h.Class(s.Tone.class("stat tone-")), g.If(s.URL != "", h.Href(s.URL)),
			h.Span(h.Class("stat-label"), Text(s.Label)),
			h.Span(h.Class("stat-value"), Text(s.Value), g.If(s.Tone == Warn || s.Tone == Bad, s.Tone.icon())),
			g.If(s.Note != "", h.Span(h.Class("stat-note"), Text(s.Note))),
		)
	}))
}

// Fact is a labelled value.
type Fact struct {
	Label string
	Value g.Node
}

// Facts returns a list of labelled values. Those without a value are left out.
func Facts(facts ...Fact) g.Node {
	return h.Dl(h.Class("facts"), g.Map(facts, func(f Fact) g.Node {
		return g.If(f.Value != nil, g.Group{h.Dt(Text(f.Label)), h.Dd(f.Value)})
	}))
}

// Progress returns a bar with a label. It is indeterminate if total is not positive.
func Progress(label string, done, total int64) g.Node {
	known := total > 0
	done = max(0, min(done, total))
	return h.Label(h.Class("progress"),
		h.Span(Text(label)),
		g.If(known, h.Span(h.Class("muted"), g.Text(Percent(done, total)))),
		h.Progress(g.If(known, g.Group{h.Value(strconv.FormatInt(done, 10)), h.Max(strconv.FormatInt(total, 10))})),
	)
}
