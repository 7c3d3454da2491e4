package web

import (
	"context"
	"time"

	g "maragu.dev/gomponents"

	"weir/internal/ops/console/ui"
)

// pageWait is how long a page waits for a part that it can also load afterwards.
const pageWait = 400 * time.Millisecond

// Briefly is WithTimeout for the optional parts of a page.
func (r *Request) Briefly() (*Request, context.CancelFunc) { return r.WithTimeout(pageWait) }

// WithTimeout returns a copy of the request that stops waiting for Cached, whose load continues. Call the function afterwards.
func (r *Request) WithTimeout(timeout time.Duration) (*Request, context.CancelFunc) {
	limited := *r
	ctx, cancel := context.WithTimeout(r.Ctx, timeout)
	limited.Ctx = ctx
	return &limited, cancel
}

// Live returns a ui.Live region for the handler that serves src. Content that is ready soon is part of the page.
func (r *Request) Live(id, src string, every time.Duration, region func(*Request) (g.Node, error), placeholder ...g.Node) g.Node {
	brief, cancel := r.Briefly()
	defer cancel()
	content, err := region(brief)
	switch {
	case err == nil:
		return ui.Live(id, src, every, content)
	case brief.Ctx.Err() == nil:
		return ui.Live(id, src, every, ErrorNode(err))
	case len(placeholder) > 0:
		return ui.Live(id, src, every, ui.Pending(), g.Group(placeholder))
	}
	return ui.Live(id, src, every)
}

// Incomplete warns that a part of what is shown is missing because of err. It returns nil for nil.
func Incomplete(title string, err error) g.Node {
	if err == nil {
		return nil
	}
	p := describeError(err)
	return ui.Notice(ui.Warn, title, ui.Text(p.text))
}
