package web

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	g "maragu.dev/gomponents"
)

const (
	streamTimeout      = time.Hour
	streamWriteTimeout = 30 * time.Second
	maxStreams         = 32 // each may hold a consumer and its buffers
)

// Events that the router sends after a stream's handler has returned. All mean that the browser must not reconnect.
const (
	EventDone   = "done"
	EventFailed = "failed" // its data is the rendered error
	eventEnded  = "ended"  // of the session
)

// Stream sends server-sent events whose data is HTML. It is safe for concurrent use until its handler returns.
type Stream struct {
	mu sync.Mutex
	w  http.ResponseWriter
}

// Stream serves server-sent events until the handler returns. The request's context ends when the browser closes the stream.
func (rt *Router) Stream(path string, stream func(*Request, *Stream) error) {
	rt.streamPaths = append(rt.streamPaths, path)
	rt.handle("GET", path, streamTimeout, func(w http.ResponseWriter, r *Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		w.Header().Set("X-Accel-Buffering", "no")
		s := &Stream{w: w}
		err := rt.runStream(r, s, stream)
		switch {
		case r.Identity.ctx.Err() != nil, err != nil && r.Identity.IsRevoked(r.Ctx):
			err = s.Send(eventEnded, nil)
		case errors.Is(r.Ctx.Err(), context.Canceled):
			return
		case r.Ctx.Err() != nil:
			err = s.Send(EventFailed, errorNode(problem{title: "Stopped after an hour", text: "Reload the page to continue."}))
		case err != nil:
			err = s.Send(EventFailed, errorNode(describeError(err)))
		default:
			err = s.Send(EventDone, nil)
		}
		if err != nil {
			rt.options.Logger.Debug("a browser did not read the end of a console stream", "err", err)
		}
	})
}

// IsStream reports whether a path serves a stream.
func (rt *Router) IsStream(path string) bool { return slices.Contains(rt.streamPaths, path) }

func (rt *Router) runStream(r *Request, s *Stream, stream func(*Request, *Stream) error) error {
	defer rt.streams.Add(-1)
	if rt.streams.Add(1) > maxStreams {
		return newError(http.StatusServiceUnavailable, "The console is busy", "%d searches and live views are open. Close one and retry.", maxStreams)
	}
	if err := s.write([]byte(": open\n\n")); err != nil {
		return err
	}
	return stream(r, s)
}

// Send writes one event, and blocks while the browser is behind. The name is a constant; the node may be nil.
func (s *Stream) Send(event string, node g.Node) error {
	var html strings.Builder
	if node != nil {
		if err := node.Render(&html); err != nil {
			return err
		}
	}
	var b bytes.Buffer
	b.WriteString("event: " + event + "\n")
	// A carriage return ends a line of the stream too, so what follows it would be read as a field.
	for line := range strings.SplitSeq(strings.ReplaceAll(html.String(), "\r", "&#13;"), "\n") {
		b.WriteString("data: " + line + "\n")
	}
	b.WriteByte('\n')
	return s.write(b.Bytes())
}

func (s *Stream) write(data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	control := http.NewResponseController(s.w)
	if err := control.SetWriteDeadline(time.Now().Add(streamWriteTimeout)); err != nil {
		return err
	}
	if _, err := s.w.Write(data); err != nil {
		return err
	}
	if err := control.Flush(); err != nil {
		return err
	}
	return control.SetWriteDeadline(time.Time{}) // a quiet stream is not a stalled one
}
