package ui

import (
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// Live returns a region that the script refreshes from src while the page is visible. Without content it loads at once.
//
// The response is an HTML fragment, which is shown whatever its status, except that 401 means that the session has ended.
// If it contains an element with the region's id, only that element's content is used, so src may be the page itself.
// A refresh changes only what differs. Give an id to elements that move, so that focus and open details move with them.
func Live(id, src string, every time.Duration, content ...g.Node) g.Node {
	return h.Div(h.ID(id), h.Class("region"), h.Data("src", src), g.If(every > 0, h.Data("every", ID(every.Milliseconds()))),
		g.If(len(content) == 0, g.Group{Pending(), Loading("Loading…")}), g.Group(content))
}

// Pending is an attribute for a Live region whose content is a placeholder: it loads at once.
func Pending() g.Node { return h.Aria("busy", "true") }

// Stream returns an element that reads server-sent events from src once the page has loaded, and never reconnects.
// [Replace], [Append] and [Prepend] name the events. Its data-state is "running", then "done", "stopped" (by [StopButton] or Esc,
// which closes the connection) or "failed". The error of a "failed" event is shown at its top.
func Stream(id, src string, content ...g.Node) g.Node {
	return h.Div(h.ID(id), h.Class("region"), h.Data("stream", src), h.Data("state", "running"), g.Group(content))
}

// StopButton stops the Stream that contains it, and afterwards says that the stream was stopped or broke off.
func StopButton(label string) g.Node {
	return g.Group{
		Button(Plain, label, h.Type("button"), h.Data("stop", ""), h.Data("when", "running")),
		h.Span(h.Data("when", "stopped"), Badge(Neutral, "Stopped")),
		h.Span(h.Data("when", "failed"), Badge(Bad, "Interrupted")),
	}
}

// WhileRunning is an attribute for an element of a Stream that is hidden once the stream has ended.
func WhileRunning() g.Node { return h.Data("when", "running") }

// Replace returns the name of an event whose data replaces the content of the element with the given id.
func Replace(id string) string { return "replace " + id }

// Append returns the name of an event whose data is added at the end of an element. If keep is positive, the oldest children
// beyond that number are removed.
func Append(id string, keep int) string { return "append " + id + " " + ID(keep) }

// Prepend is like Append, but adds at the start.
func Prepend(id string, keep int) string { return "prepend " + id + " " + ID(keep) }
