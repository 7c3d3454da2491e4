package quota

import (
	"math"
	"time"
)

// MaxGroups is how many groups of clients a Ledger tracks separately under default quotas.
const MaxGroups = 50_000

// Window is the time over which usage is averaged.
type Window struct {
	Samples  int
	SampleMs int64
}

func (w Window) ms() int64 { return int64(w.Samples) * w.SampleMs }

// Ledger holds the recent usage of one kind of quota. It forgets a group once its usage has no effect any more.
//
// Under a default quota every new client id makes a new group. Beyond MaxGroups, the new groups of each user share one quota,
// and beyond twice that, all new groups do. Groups that the configuration names always have their own.
type Ledger struct {
	window  Window
	groups  map[group]*usage
	sweepMs int64 // when expired groups are removed next

	histories map[group]*history
}

type usage struct {
	rate      *Rate
	bucket    bucket // for mutations and for Spend
	expiresMs int64
	named     bool // see Quota
}

// NewLedger returns an empty Ledger.
func NewLedger(w Window) *Ledger {
	return &Ledger{window: w, groups: map[group]*usage{}, histories: map[group]*history{}}
}

// Len returns the number of groups that are tracked.
func (l *Ledger) Len() int { return len(l.groups) }

// Expire removes idle groups. It does the work at most once per window.
func (l *Ledger) Expire(nowMs int64) {
	if nowMs >= l.sweepMs {
		for key, u := range l.groups {
			if u.expiresMs <= nowMs {
				delete(l.groups, key)
				l.extendHistory(key, u.named, u.expiresMs, MaxShown)
			}
		}
		l.expireHistories(nowMs)
		l.sweepMs = nowMs + l.window.ms()
	}
}

func (l *Ledger) usageOf(q Quota, nowMs int64) *usage {
	l.Expire(nowMs)
	key, u := l.findGroup(q)
	if u == nil {
		u = new(usage)
		l.groups[key] = u
	}
	u.named = q.named
	return u
}

// findGroup returns the group that is charged for a quota, and its usage if it has any.
func (l *Ledger) findGroup(q Quota) (group, *usage) {
	var key group
	for i, candidate := range [...]group{q.group, {Client: Client{User: q.user}, overflow: true}, {overflow: true}} {
		key = candidate
		if u := l.groups[key]; u != nil {
			return key, u
		}
		if q.named || len(l.groups) < (i+1)*MaxGroups {
			break
		}
	}
	return key, nil
}

func (l *Ledger) rateOf(q Quota, nowMs int64) *Rate {
	u := l.usageOf(q, nowMs)
	if u.rate == nil {
		u.rate = NewRate(l.window.Samples, l.window.SampleMs)
	}
	u.expiresMs = max(u.expiresMs, nowMs+l.window.ms())
	return u.rate
}

// Record counts v and returns the throttle time, which is 0 within the quota.
func (l *Ledger) Record(q Quota, nowMs int64, v float64) int32 {
	r := l.rateOf(q, nowMs)
	r.Record(nowMs, v)
	return r.ThrottleMs(nowMs, 0, q.Limit)
}

// RecordWork counts time against a limit in percent. The throttle time is at most one sample, so that a single pause of the
// server does not stop a client for long.
func (l *Ledger) RecordWork(q Quota, nowMs int64, d time.Duration) int32 {
	return int32(min(int64(l.Record(q, nowMs, 100*d.Seconds())), l.window.SampleMs))
}

// MaxResponse returns the most bytes that a client without recent usage can get at once without being throttled.
func (w Window) MaxResponse(q Quota) int {
	return int(max(min(q.Limit*float64(w.ms()-w.SampleMs)/1000, math.MaxInt32), 1))
}

// Admit decides whether a response of size bytes is sent, and counts it if so. One that would exceed the quota is withheld, and so
// is every response of a client that another quota throttles.
//
// Waiting cannot make room for a response that is too large by itself, so a client without recent usage always gets it. If it exceeds
// the quota of a whole window, the client is then throttled for as long as the response takes at its rate.
func (l *Ledger) Admit(q Quota, nowMs int64, size float64, otherwiseThrottled bool) (throttleMs int32, send bool) {
	r := l.rateOf(q, nowMs)
	r.Record(nowMs, 0) // a withheld response starts a sample too
	takesMs := size / q.Limit * 1000
	oversized := takesMs >= float64(l.window.ms())
	switch {
	case oversized:
		throttleMs = r.ThrottleMs(nowMs, 0, q.Limit)
	case r.PerSecond(nowMs) > 0:
		throttleMs = r.ThrottleMs(nowMs, size, q.Limit)
	}
	if throttleMs > 0 || otherwiseThrottled {
		return throttleMs, false
	}
	r.Record(nowMs, size)
	if oversized {
		return roundMs(takesMs), true
	}
	return 0, true
}

// Room returns how many bytes a client may get now, or else how long it has to wait. It is for responses that can neither be withheld
// once they are made nor be followed by a throttle time. Spend counts them.
func (l *Ledger) Room(q Quota, nowMs int64) (size int, waitMs int32) {
	tokens := l.refill(q, nowMs).bucket.tokens
	total, elapsedMs := l.rateOf(q, nowMs).measure(nowMs)
	room := min(tokens, q.Limit*float64(elapsedMs)/1000-total)
	if room <= 0 {
		return 0, max(roundMs(-room/q.Limit*1000), 1)
	}
	return int(min(math.Ceil(room), math.MaxInt32)), 0
}

// Spend counts a response that Room has allowed. It may be larger, and several may have been allowed at once. The excess is a debt
// that outlasts the window.
func (l *Ledger) Spend(q Quota, nowMs int64, size float64) {
	l.spend(q, nowMs, size)
	l.rateOf(q, nowMs).Record(nowMs, size)
}
