package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/clockguard"
)

const fixClock = "check the time service (NTP) of each node, and correct the clock that is wrong: no restart is needed"

// doubtedClocks reports the brokers that hold back deletion by time.
func doubtedClocks(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		v := b.Clock.Verdict
		f := Finding{
			Severity: Risk,
			Title:    fmt.Sprintf("broker %d has suspended deletion by time", b.ID),
			Cures: []Cure{{What: fixClock}, {
				What: "or, if the broker's clock is right, tolerate the difference",
				Cost: "whatever is too old by that clock is deleted, and smaller errors go unnoticed until the setting is removed", LosesData: true,
				Command: c.changeBroker("set", fmt.Sprint(b.ID), fmt.Sprintf("%s=%d",
					clockguard.MaxSkewKey, max(v.AheadMs, -v.AheadMs)+clockguard.DefaultMaxSkew.Milliseconds())),
			}},
		}
		switch {
		case v.State == clockguard.Stepped:
			f.Why = fmt.Sprintf("its wall clock has jumped and is %s its earlier time; it waits up to %s for the clock to be set back", relation(v.AheadMs), span(v.RemainingMs))
		case v.State == clockguard.Skewed:
			f.Title = fmt.Sprintf("broker %d deletes by the earlier of two clocks", b.ID)
			f.Why = fmt.Sprintf("its wall clock is %s that of controller %d", relation(v.AheadMs), v.Controller)
		case v.State == clockguard.Unconfirmed && (v.AheadMs < 0 || v.AheadMs > clockguard.MaxHold.Milliseconds()):
			f.Severity, f.Title = Advice, fmt.Sprintf("no other node has confirmed the wall clock of broker %d", b.ID)
			f.Why = fmt.Sprintf("it started %s the newest metadata record, after a long stop or with a wrong clock; deletion by time ignores that for another %s",
				relation(v.AheadMs), span(v.RemainingMs))
		default:
			continue
		}
		out = append(out, f)
	}
	return out
}

// unequalClocks compares the brokers' clocks with each other, which no broker can.
func unequalClocks(c *Cluster) []Finding {
	brokers := slices.DeleteFunc(slices.Clone(c.Brokers), func(b Broker) bool { return b.Clock.State == "" })
	slices.SortStableFunc(brokers, func(a, b Broker) int { return cmp.Compare(a.Clock.OffsetMs, b.Clock.OffsetMs) })
	if len(brokers) < 2 {
		return nil
	}
	first, last := brokers[0], brokers[len(brokers)-1]
	spread := last.Clock.OffsetMs - first.Clock.OffsetMs
	if spread <= clockguard.DefaultMaxSkew.Milliseconds() {
		return nil
	}
	return []Finding{{
		Severity: Risk,
		Title:    fmt.Sprintf("the clocks of brokers %d and %d differ by %s", first.ID, last.ID, span(spread)),
		Why: fmt.Sprintf("broker %d is %s this machine, and broker %d is %s it; a broker with a wrong clock may refuse producers' timestamps",
			first.ID, relation(first.Clock.OffsetMs), last.ID, relation(last.Clock.OffsetMs)),
		Cures: []Cure{{What: fixClock}},
	}}
}

func relation(aheadMs int64) string {
	if aheadMs < 0 && span(-aheadMs) > 0 {
		return span(-aheadMs).String() + " behind"
	}
	return span(max(aheadMs, 0)).String() + " ahead of"
}

func span(ms int64) time.Duration { return clock.Duration(ms, time.Millisecond).Round(time.Second) }
