package quota

// bucket holds the partitions that a group may still create or delete, or the bytes that it may Spend. It starts full, with a window's
// worth, and may go into debt.
type bucket struct {
	tokens   float64
	filledMs int64
	started  bool
}

// Allowance is what one request may create or delete. A nil *Allowance has no limit.
type Allowance struct {
	limit      float64
	tokens     float64
	taken      float64
	strict     bool
	throttleMs int32
}

// Take reports whether n partitions may be created or deleted, and counts them if so. A strict allowance refuses while the bucket is
// in debt; any other grants everything and sets a throttle time instead.
func (a *Allowance) Take(n int) bool {
	if a == nil {
		return true
	}
	granted := !a.strict || a.taken <= a.tokens
	if granted {
		a.taken += float64(n)
	}
	if !granted || !a.strict {
		a.throttleMs = roundMs((a.taken - a.tokens) / a.limit * 1000)
	}
	return granted
}

// ThrottleMs returns the throttle time for the request's response.
func (a *Allowance) ThrottleMs() int32 { return a.throttleMs }

// Allow returns the allowance of a request. Settle must follow before the next Allow.
func (l *Ledger) Allow(q Quota, nowMs int64, strict bool) *Allowance {
	return &Allowance{limit: q.Limit, tokens: l.refill(q, nowMs).bucket.tokens, strict: strict}
}

// Settle removes what a request has taken from its group's bucket.
func (l *Ledger) Settle(q Quota, nowMs int64, a *Allowance) { l.Spend(q, nowMs, a.taken) }

func (l *Ledger) spend(q Quota, nowMs int64, tokens float64) {
	u := l.refill(q, nowMs)
	u.bucket.tokens -= tokens
	u.expiresMs += int64(roundMs(tokens / q.Limit * 1000))
}

// refill adds the tokens earned since the last call. The group expires when its bucket is full again.
func (l *Ledger) refill(q Quota, nowMs int64) *usage {
	u := l.usageOf(q, nowMs)
	tokens := q.Limit * float64(l.window.ms()) / 1000
	full := tokens
	if b := u.bucket; b.started {
		tokens = min(full, b.tokens+q.Limit*float64(nowMs-b.filledMs)/1000)
	}
	u.bucket = bucket{tokens: tokens, filledMs: nowMs, started: true}
	u.expiresMs = nowMs + 1 + int64(roundMs((full-tokens)/q.Limit*1000))
	return u
}
