package accesslog

import (
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
)

const (
	// maxUses bounds the memory of one connection. Only topics that exist and that the client may use count.
	maxUses = 10_000
	// forgetInterval keeps a connection with more uses from repeating its lines all the time.
	forgetInterval = 15 * time.Minute
	// retryInterval is the pause before a dropped line is tried again, so that a burst cannot hide a client that stays.
	retryInterval = 10 * time.Second
)

// Use is the reading or the writing of a topic.
type Use struct {
	Topic uuid.UUID
	Write bool
}

// Uses remembers what was recorded for one connection. The zero value is ready. It is not safe for concurrent use.
type Uses struct {
	retryMs  map[Use]int64 // 0 for a use that has its line
	last     Use           // has its line; saves a lookup for each further partition
	forgetMs int64         // the earliest time at which a full map is emptied
	period   int64         // see Log
}

// NeedsLine reports whether the caller should call RecordUse. It takes no lock and allocates nothing.
func (l *Log) NeedsLine(uses *Uses, use Use) bool {
	if !l.Enabled() {
		return false
	}
	if period := l.period.Load(); period != uses.period {
		*uses = Uses{period: period}
	}
	if use == uses.last {
		return false
	}
	retryMs, known := uses.retryMs[use]
	if known && retryMs == 0 {
		uses.last = use
		return false
	}
	return !known || clock.Millis(l.clock.Now()) >= retryMs
}

// RecordUse queues the line of a connection's first read or write of a topic. The share group may be empty.
func (l *Log) RecordUse(uses *Uses, use Use, from Client, topic, shareGroup string) {
	nowMs := clock.Millis(l.clock.Now())
	_, isRetry := uses.retryMs[use]
	if !isRetry && len(uses.retryMs) >= maxUses {
		if nowMs < uses.forgetMs {
			l.countDrop()
			return
		}
		*uses = Uses{period: uses.period, forgetMs: nowMs + forgetInterval.Milliseconds()}
	}
	if uses.retryMs == nil {
		uses.retryMs = map[Use]int64{}
	}
	action := "read"
	if use.Write {
		action = "write"
	}
	queued := l.enqueue(from, isRetry, "action", action, "topic", topic, "share_group", shareGroup)
	if queued {
		uses.retryMs[use] = 0
		return
	}
	uses.retryMs[use] = nowMs + retryInterval.Milliseconds()
	if !isRetry {
		l.countDrop()
	}
}
