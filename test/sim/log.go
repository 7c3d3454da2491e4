package sim

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/node/replication"
)

// timed tells the world's time instead of ours.
type timed struct {
	slog.Handler
	clock *clock.Manual
}

// Handle implements slog.Handler.
func (t timed) Handle(ctx context.Context, r slog.Record) error {
	r.Time = time.UnixMilli(0).Add(t.clock.Now().Sub(begin)).UTC()
	return t.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (t timed) WithAttrs(a []slog.Attr) slog.Handler {
	return timed{t.Handler.WithAttrs(a), t.clock}
}

// checkedLog sees the errors that a broker only logs.
type checkedLog struct {
	slog.Handler
	n *node
}

// Handle implements slog.Handler.
func (l checkedLog) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == replication.CheckpointFailed {
		for a := range r.Attrs {
			l.n.checkCheckpoint(errors.New(a.String()))
		}
	}
	return l.Handler.Handle(ctx, r)
}

func (n *node) newLoggers() *loggers.Set {
	level := slog.LevelError
	if n.logger.Enabled(context.Background(), slog.LevelInfo) {
		level = slog.LevelInfo
	}
	return loggers.New(checkedLog{n.logger.Handler(), n}, level)
}

// WithAttrs implements slog.Handler.
func (l checkedLog) WithAttrs(a []slog.Attr) slog.Handler {
	return checkedLog{l.Handler.WithAttrs(a), l.n}
}
