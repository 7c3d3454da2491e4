// Package adminlog writes one line for each administrative change, with the client that made it.
//
// It reads only a request and its response. A line has just the fields that its describer names, so a new field of a request
// cannot bring a secret into the log.
package adminlog

import (
	"context"
	"fmt"
	"hash/crc32"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/loggers"
	"weir/internal/common/security/principal"
)

// Message is the message of every line.
const Message = "administrative change"

const (
	maxTextBytes = 512
	maxListBytes = 4096

	// Lines that a client can cause without an administrator's rights are limited.
	lineBurst      = 1000
	linesPerSecond = 1

	// A consumer that assigns its own partitions commits with the same request as a reset of offsets, but it never stops.
	// Nor does Kafka Streams, which deletes what it has read of its repartition topics. So only the start of a series is logged.
	seriesLines = 5
	seriesPause = 15 * time.Minute
	maxSeries   = 10_000
)

// Client is the sender of a request.
type Client struct {
	Principal principal.Principal
	ID        string
	Host      netip.Addr
	Port      int // 0 if unknown
	// Via names the request that made the node act for the client, as in the automatic creation of a topic.
	Via string
}

// Log is safe for concurrent use.
type Log struct {
	logger                  *slog.Logger
	clock                   clock.Clock
	unknownLines, userLines *loggers.Limiter

	mu     sync.Mutex
	series map[seriesKey]series
}

type seriesKey struct {
	host  netip.Addr
	port  int
	group uint32 // a checksum, because a name can be long
}

// series is the commits of one connection for one group, or its deletions in repartition topics.
type series struct {
	logged int
	last   time.Time
}

// New returns a Log.
func New(logger *slog.Logger, c clock.Clock) *Log {
	return &Log{
		logger: logger, clock: c, series: map[seriesKey]series{},
		unknownLines: loggers.NewLimiter(lineBurst, linesPerSecond), userLines: loggers.NewLimiter(lineBurst, linesPerSecond),
	}
}

// Write logs what a request has changed or may have changed. The caller has checked it with [Covers].
func (l *Log) Write(ctx context.Context, from Client, req kmsg.Request, res kmsg.Response) {
	group, routine := findSeries(req)
	if routine && l.extendSeries(from, group, 0) >= seriesLines {
		return
	}
	var all changes
	describers[kmsg.Key(req.Key())](&all, req, res)
	for _, c := range all {
		c.byUser = routine
		l.write(ctx, from, c)
	}
	if routine && len(all) > 0 {
		l.extendSeries(from, group, 1)
	}
}

// WriteSchemaChange logs a request that has changed the schema registry, or may have. Producers register schemas too.
func (l *Log) WriteSchemaChange(ctx context.Context, from Client, method, target string, unknown bool) {
	l.write(ctx, from, change{action: "alter_schemas", attrs: []any{"request", method + " " + target}, unknown: unknown, byUser: method == "POST"})
}

// findSeries reports whether running applications send such a request again and again, and for which group, if any.
func findSeries(req kmsg.Request) (group string, routine bool) {
	switch q := req.(type) {
	case *kmsg.OffsetCommitRequest:
		return q.Group, true
	case *kmsg.DeleteRecordsRequest:
		return "", !slices.ContainsFunc(q.Topics, func(t kmsg.DeleteRecordsRequestTopic) bool {
			return !strings.HasSuffix(t.Topic, "-repartition")
		})
	}
	return "", false
}

// WriteTakeover logs that InitProducerId has aborted another producer's transaction, which its response does not show.
func (l *Log) WriteTakeover(ctx context.Context, from Client, transactionalID string) {
	l.write(ctx, from, change{action: "abort_transaction", attrs: []any{"transactional_id", transactionalID}, byUser: true})
}

// extendSeries notes a request, and returns how many of its series were logged.
func (l *Log) extendSeries(from Client, group string, logged int) int {
	key, now := seriesKey{from.Host, from.Port, crc32.ChecksumIEEE([]byte(group))}, l.clock.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	s, known := l.series[key]
	if !known && len(l.series) >= maxSeries {
		clear(l.series)
	}
	if known && now.Sub(s.last) < seriesPause {
		logged += s.logged
	}
	l.series[key] = series{logged, now}
	return logged
}

func (l *Log) write(ctx context.Context, from Client, c change) {
	if !c.setsLevel && !l.logger.Enabled(ctx, slog.LevelInfo) {
		return
	}
	now, dropped, due := l.clock.Now(), 0, true
	if c.unknown {
		dropped, due = l.unknownLines.Admit(now)
	} else if c.byUser {
		dropped, due = l.userLines.Admit(now)
	}
	if !due {
		return
	}
	attrs := append([]any{"action", c.action}, c.attrs...)
	if c.partitions != nil {
		attrs = append(attrs, "topic", c.topic, "partitions", c.partitions)
	}
	attrs = append(attrs, "principal", from.Principal.String(), "client_id", from.ID, "host", from.Host.String())
	if from.Via != "" {
		attrs = append(attrs, "via", from.Via)
	}
	if c.unknown {
		attrs = append(attrs, "outcome", "unknown")
	}
	if dropped > 0 {
		attrs = append(attrs, "dropped_lines", dropped)
	}
	for i, a := range attrs {
		switch a := a.(type) {
		case string:
			attrs[i] = sanitize(a)
		case []string:
			attrs[i] = join(a)
		}
	}
	line := slog.NewRecord(now, slog.LevelInfo, Message, 0)
	line.Add(attrs...)
	_ = l.logger.Handler().Handle(ctx, line) // as in slog.Logger: a log that fails cannot be reported anywhere
}

// sanitize bounds and escapes a client's text.
func sanitize(s string) string {
	s = escape.Text(s[:min(len(s), maxTextBytes+1)])
	if len(s) > maxTextBytes {
		return strings.ToValidUTF8(s[:maxTextBytes], "") + "…"
	}
	return s
}

func join(items []string) string {
	var shown []string
	size := 0
	for i, item := range items {
		item = sanitize(item)
		if size += len(item) + len(", "); size > maxListBytes {
			shown = append(shown, fmt.Sprintf("and %d more", len(items)-i))
			break
		}
		shown = append(shown, item)
	}
	return strings.Join(shown, ", ")
}
