// Package notice is how a node says that something holds up a client or removes data. One call, [Report], writes a rate-limited
// log line and remembers the event on the node's bounded [Board], which the doctor reads with DescribeConfigs.
//
// The board travels with the node's loggers (see [Board.Attach]), so whatever has a logger can report. A core has none,
// and returns an [Event] instead. Only paths that fail or remove something call this package.
package notice

import (
	"context"
	"log/slog"
	"time"
)

// Event is a call of Report as a value.
type Event struct {
	Kind    Kind
	Subject string
	Attrs   []any
}

// New returns an event.
func New(kind Kind, subject string, attrs ...any) Event { return Event{kind, subject, attrs} }

// Report reports the event.
func (e Event) Report(logger *slog.Logger) { Report(logger, e.Kind, e.Subject, e.Attrs...) }

// LogOnly is the value of an attribute that is left out of the report, because it may contain names that its reader must not see.
type LogOnly string

// Report logs and remembers an event. The subject is a name in the kind's scope, and attrs are pairs of a key and a value.
// Other names that need a permission belong under the keys that [Notice.Redact] knows, or in a LogOnly value.
// A logger without a board logs every event.
func Report(logger *slog.Logger, kind Kind, subject string, attrs ...any) {
	s := specs[kind]
	if b := boardOf(logger); b != nil {
		count, due := b.add(kind, subject, attrs, true)
		if !due {
			return
		}
		if count > 1 {
			attrs = append(attrs[:len(attrs):len(attrs)], "times", count)
		}
	} else if s.frequent {
		return
	}
	line := []any{string(s.scope), clip(subject)}
	for _, a := range attrs {
		switch text := a.(type) {
		case string:
			a = clip(text)
		case LogOnly:
			a = clipTo(string(text), maxLogOnlyBytes)
		}
		line = append(line, a)
	}
	logger.Log(context.Background(), s.level, s.message, line...)
}

// Remember is Report for a caller that writes the line itself, as part of an audit trail or of a family of lines.
func Remember(logger *slog.Logger, kind Kind, subject string, attrs ...any) {
	if b := boardOf(logger); b != nil {
		b.add(kind, subject, attrs, false)
	}
}

// Recall remembers an event that an earlier run or another node has reported, for the rest of its time. It neither logs
// nor counts the event again.
func Recall(logger *slog.Logger, kind Kind, subject string, at time.Time, attrs ...any) {
	if b := boardOf(logger); b != nil {
		b.recall(kind, subject, at, attrs)
	}
}

// Forget removes a notice whose cause has ended.
func Forget(logger *slog.Logger, kind Kind, subject string) {
	if b := boardOf(logger); b != nil {
		b.remove(kind, subject)
	}
}

// Attach returns a logger whose reports go to the board, whatever its level.
func (b *Board) Attach(logger *slog.Logger) *slog.Logger {
	return slog.New(handler{logger.Handler(), b})
}

func boardOf(logger *slog.Logger) *Board {
	h, _ := logger.Handler().(handler)
	return h.board
}

type handler struct {
	slog.Handler
	board *Board
}

// Handle watches the warnings that have no kind, so that the doctor learns of any that lasts. Their attributes stay in the log,
// because they may name what the doctor's user must not see.
func (h handler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelWarn && h.board != nil && !hasKind(r.Message) {
		Report(slog.New(h), WarningRepeats, r.Message)
	}
	return h.Handler.Handle(ctx, r)
}

func hasKind(message string) bool {
	for _, s := range specs {
		if s.message == message {
			return true
		}
	}
	return false
}

func (h handler) WithAttrs(a []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(a), h.board}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.board}
}
