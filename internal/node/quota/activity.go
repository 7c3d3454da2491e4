package quota

import (
	"cmp"
	"slices"
	"strings"

	"weir/internal/common/base/tally"
)

// MaxShown bounds the groups that metrics show for each kind of quota, because clients choose their ids.
const MaxShown = 1000

// Both times are those of Kafka's metrics.
const (
	throttleSampleMs = 30_000    // half of the time over which throttle times are averaged
	historyMs        = 3_600_000 // how long an idle group is shown
)

// history holds what only metrics need of a group. It outlasts the group's usage, because a client that waits for
// longer than the window has none. It has no effect on any quota.
type history struct {
	current, previous throttleSample
	throttledUntilMs  int64 // until then the samples are shown
	activeMs          int64
	named             bool
}

type throttleSample struct{ startMs, totalMs, count int64 }

func (h *history) averageThrottleMs(nowMs int64) float64 {
	if h == nil || h.current.count == 0 || nowMs >= h.throttledUntilMs {
		return 0
	}
	return float64(h.current.totalMs+h.previous.totalMs) / float64(h.current.count+h.previous.count)
}

// extendHistory notes when a group was active. It returns nil for a new group under a default quota, if the ledger
// has limit histories already.
func (l *Ledger) extendHistory(key group, named bool, activeMs int64, limit int) *history {
	h := l.histories[key]
	if h == nil {
		if !named && len(l.histories) >= limit {
			return nil
		}
		h = new(history)
		l.histories[key] = h
	}
	h.named, h.activeMs = named, activeMs
	return h
}

func (l *Ledger) expireHistories(nowMs int64) {
	crowded := len(l.histories) > 2*MaxShown
	for key, h := range l.histories {
		dispensable := !h.named && nowMs >= h.throttledUntilMs
		if nowMs-h.activeMs >= historyMs || crowded && dispensable {
			delete(l.histories, key)
		}
	}
}

// RecordThrottle notes a throttle time for VisitActivity.
func (l *Ledger) RecordThrottle(q Quota, nowMs int64, throttleMs int32) {
	key, _ := l.findGroup(q)
	h := l.extendHistory(key, q.named, nowMs, MaxGroups)
	if h == nil {
		return
	}
	if nowMs-h.current.startMs >= throttleSampleMs {
		h.previous, h.current = h.current, throttleSample{startMs: nowMs}
	}
	if nowMs-h.previous.startMs >= 2*throttleSampleMs {
		h.previous = throttleSample{}
	}
	h.current.totalMs += int64(throttleMs)
	h.current.count++
	h.throttledUntilMs = nowMs + int64(throttleMs) + 2*throttleSampleMs
}

// Activity is the recent use of a quota by the clients that share it.
type Activity struct {
	Client             // a name is empty if the quota does not depend on it
	Overflow   bool    // the group holds the clients beyond MaxGroups
	Rate       float64 // in the unit of the limit
	ThrottleMs float64 // the average over the throttled requests, or 0
	named      bool
}

// VisitActivity calls visit for the groups that have used their quota in the last hour, in no order. The ledger may
// change during visit; a group may then be visited twice.
func (l *Ledger) VisitActivity(nowMs int64, visit func(Activity)) {
	l.Expire(nowMs)
	for key, u := range l.groups {
		a := Activity{Client: key.Client, Overflow: key.overflow, named: u.named}
		a.ThrottleMs = l.histories[key].averageThrottleMs(nowMs)
		if u.rate != nil {
			a.Rate = u.rate.PerSecond(nowMs)
		}
		visit(a)
	}
	for key, h := range l.histories {
		if l.groups[key] == nil {
			a := Activity{Client: key.Client, Overflow: key.overflow, named: h.named}
			a.ThrottleMs = h.averageThrottleMs(nowMs)
			visit(a)
		}
	}
}

// SelectShown reorders all and returns at most MaxShown groups. Throttled groups have the first claim to half of the
// places, and those that the configuration names to the rest, so that neither sort can hide the other.
func SelectShown(all []Activity) []Activity {
	if len(all) <= MaxShown {
		return all
	}
	slices.SortFunc(all, compareActivity)
	shown, rest := slices.Clone(all[:MaxShown/2]), all[MaxShown/2:]
	for _, named := range []bool{true, false} {
		for _, a := range rest {
			if a.named == named && len(shown) < MaxShown {
				shown = append(shown, a)
			}
		}
	}
	return shown
}

// compareActivity puts throttled groups first, then named ones, then the busiest.
func compareActivity(a, b Activity) int {
	order := cmp.Or(
		cmp.Compare(tally.OneIf(b.ThrottleMs > 0), tally.OneIf(a.ThrottleMs > 0)),
		cmp.Compare(tally.OneIf(b.named), tally.OneIf(a.named)),
		cmp.Compare(b.Rate, a.Rate),
	)
	if order != 0 {
		return order
	}
	return cmp.Or(strings.Compare(a.User, b.User), strings.Compare(a.ID, b.ID))
}
