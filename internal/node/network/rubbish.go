package network

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
)

// frameError tells why what a peer sent is no request. The connection is closed and one line logged.
type frameError struct {
	reason   string
	tooLarge bool // it may be a client's request
	isTLS    bool
}

func (e *frameError) Error() string { return e.reason }

func looksLikeTLS(first []byte) bool { return bytes.HasPrefix(first, []byte{0x16, 3}) }

// guess names the protocol that the first bytes of a connection look like, or "".
func guess(first []byte, listener Protocol) string {
	if looksLikeTLS(first) {
		return "looks like TLS: this listener is " + listener.String()
	}
	for _, verb := range []string{"GET ", "POST", "PUT ", "HEAD", "OPTI", "DELE", "PATC", "CONN", "PRI "} {
		if bytes.HasPrefix(first, []byte(verb)) {
			return "looks like HTTP: this listener speaks the Kafka protocol"
		}
	}
	if bytes.HasPrefix(first, []byte("SSH-")) {
		return "looks like SSH: this listener speaks the Kafka protocol"
	}
	return ""
}

// badFrame makes the error for a frame that starts with these bytes: what they look like, or else the plain reason.
func (c *Conn) badFrame(first []byte, format string, args ...any) *frameError {
	if g := guess(first, c.Protocol()); g != "" {
		return &frameError{reason: g, isTLS: looksLikeTLS(first)}
	}
	return &frameError{reason: fmt.Sprintf(format, args...)}
}

// logLimiter lets a burst of lines through and then one a second, each saying how many were left out.
type logLimiter struct {
	logger  *slog.Logger
	clock   clock.Clock
	limiter *loggers.Limiter
}

const logBurst = 10

func newLogLimiter(logger *slog.Logger, c clock.Clock) *logLimiter {
	return &logLimiter{logger: logger, clock: c, limiter: loggers.NewLimiter(logBurst, 1)}
}

func (l *logLimiter) warn(msg string, args ...any) { l.log(slog.LevelWarn, msg, args...) }

func (l *logLimiter) log(level slog.Level, msg string, args ...any) {
	dropped, ok := l.limiter.Admit(l.clock.Now())
	if !ok {
		return
	}
	if dropped > 0 {
		args = append(args, "similar_lines_left_out", dropped)
	}
	l.logger.Log(context.Background(), level, msg, args...)
}
