package ui

import (
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/escape"
)

// Empty says that there is nothing to show, why, and what to do next.
func Empty(title, hint string, actions ...g.Node) g.Node {
	return state(Neutral, IconEmpty, title, hint, actions)
}

// Failure says that something could not be loaded or done. The detail may have several lines.
func Failure(title, detail string, actions ...g.Node) g.Node {
	return state(Bad, IconError, title, detail, append([]g.Node{h.Role("alert")}, actions...))
}

// Denied says that the user lacks a right, such as "Describe on the cluster".
func Denied(right string, actions ...g.Node) g.Node {
	return state(Warn, IconLock, "Not authorized", "This needs the right "+right+".", append([]g.Node{h.Role("alert")}, actions...))
}

func state(tone Tone, icon IconName, title, detail string, rest []g.Node) g.Node {
	return h.Div(h.Class(tone.class("state tone-")),
		h.Span(h.Class("state-icon"), Icon(icon)),
		h.Strong(Text(title)),
		g.If(detail != "", h.P(g.Text(escape.Lines(detail).String()))),
		g.Group(rest),
	)
}

// Loading holds the place of content that is on its way.
func Loading(label string) g.Node {
	return h.Div(h.Class("loading"), h.Role("status"), h.Span(h.Class("spinner")), Text(label))
}

// Notice returns a message within a page: a result, a warning or a finding.
func Notice(tone Tone, title string, content ...g.Node) g.Node {
	return h.Div(h.Class(tone.class("notice tone-")), tone.icon(),
		h.Div(h.Class("notice-body"), g.If(title != "", h.Strong(Text(title))), g.Group(content)),
	)
}

// Sentences shows each text as a notice of its own.
func Sentences(tone Tone, texts []string) g.Node {
	return g.Map(texts, func(text string) g.Node { return Notice(tone, "", h.P(Text(Capitalize(text)))) })
}
