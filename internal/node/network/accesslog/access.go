// Package accesslog adds logins, and the first reads and writes of topics, to the log of administrative changes.
package accesslog

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/wake"
	"weir/internal/common/security/principal"
)

const (
	accessMessage  = "client access"
	droppedMessage = "client access lines were dropped"

	maxTextBytes           = 512
	maxQueuedLines         = commonBurst + reserveBurst
	droppedWarningInterval = time.Second
)

// Log records logins, and each connection's first read and write of a topic. Requests only queue lines, and Run
// writes them. It is safe for concurrent use. A nil *Log records nothing.
type Log struct {
	logger  *slog.Logger
	clock   clock.Clock
	work    chan struct{}
	enabled atomic.Bool
	period  atomic.Int64 // how often the recording was turned off
	dropped atomic.Int64

	mu       sync.Mutex
	budget   budget
	queue    []slog.Record
	reported int64 // the part of dropped that warnings have covered
}

// New returns a Log that is turned off.
func New(logger *slog.Logger, c clock.Clock) *Log {
	return &Log{logger: logger, clock: c, budget: newBudget(), work: make(chan struct{}, 1)}
}

// SetEnabled turns the recording on or off, also for open connections.
func (l *Log) SetEnabled(on bool) {
	wasOn := l.enabled.Swap(on)
	if wasOn && !on {
		l.period.Add(1)
	}
}

// Enabled reports whether the recording is on. It costs one atomic load.
func (l *Log) Enabled() bool { return l != nil && l.enabled.Load() }

// Dropped returns how many lines were dropped since the start.
func (l *Log) Dropped() int64 { return l.dropped.Load() }

// Client is the other end of a connection.
type Client struct {
	Principal principal.Principal
	ID        string // may be empty
	Host      netip.Addr
	Port      int
}

// Login describes a successful authentication.
type Login struct {
	Listener  string
	Mechanism string
	Renewal   bool // the connection was authenticated before
}

// RecordLogin queues the line of a login. An anonymous client has not logged in.
func (l *Log) RecordLogin(from Client, login Login) {
	if !l.Enabled() || from.Principal.Same(principal.Anonymous()) {
		return
	}
	action := "login"
	if login.Renewal {
		action = "renew_login"
	}
	queued := l.enqueue(from, false, "action", action, "listener", login.Listener, "mechanism", login.Mechanism)
	if !queued {
		l.countDrop()
	}
}

// enqueue reports whether there was room for the line. Its fields are keys and values in turn.
func (l *Log) enqueue(from Client, isRetry bool, fields ...string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) >= maxQueuedLines {
		return false
	}
	now := l.clock.Now()
	admitted := l.budget.admit(now, from.Principal.Name, isRetry)
	if !admitted {
		return false
	}
	line := slog.NewRecord(now, slog.LevelInfo, accessMessage, 0)
	fields = append(fields, "principal", from.Principal.String(), "client_id", from.ID, "host", from.Host.String())
	for i := 0; i < len(fields); i += 2 {
		if key, value := fields[i], fields[i+1]; value != "" {
			line.AddAttrs(slog.String(key, escape.Truncated(value, maxTextBytes)))
		}
	}
	line.AddAttrs(slog.Int("port", from.Port))
	if from.Principal.Token {
		line.AddAttrs(slog.Bool("delegation_token", true))
	}
	l.queue = append(l.queue, line)
	wake.Signal(l.work)
	return true
}

func (l *Log) countDrop() {
	l.dropped.Add(1)
	wake.Signal(l.work)
}

// Run writes the queued lines until ctx ends.
func (l *Log) Run(ctx context.Context) {
	for clock.Wait(ctx, l.clock, l.work) {
		dropped := l.Flush(ctx)
		if dropped > 0 {
			clock.Sleep(ctx, l.clock, droppedWarningInterval)
		}
	}
}

// Flush writes the queued lines. It warns of those that were dropped since the last call, and returns their number.
// The logger's level is ignored, so that it cannot silently undo the setting.
func (l *Log) Flush(ctx context.Context) (dropped int64) {
	l.mu.Lock()
	lines := l.queue
	l.queue = nil
	dropped = l.dropped.Load() - l.reported
	l.reported += dropped
	l.mu.Unlock()

	if dropped > 0 {
		warning := slog.NewRecord(l.clock.Now(), slog.LevelWarn, droppedMessage, 0)
		warning.AddAttrs(slog.Int64("dropped_lines", dropped))
		lines = append(lines, warning)
	}
	for _, line := range lines {
		err := l.logger.Handler().Handle(ctx, line)
		if err != nil && line.Message == accessMessage {
			l.countDrop()
		}
	}
	return dropped
}
