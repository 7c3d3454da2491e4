package doctor

import (
	"slices"
	"testing"

	"weir/internal/common/base/clockguard"
	"weir/internal/ops/admin"
)

func wantTitles(t *testing.T, c *Cluster, want ...string) {
	t.Helper()
	var got []string
	for _, f := range Check(c) {
		got = append(got, f.Title)
	}
	if !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}

func TestClockFindings(t *testing.T) {
	const hour = 3_600_000
	c := healthy()
	for i := range 2 { // the third reports nothing, and this machine's clock is wrong
		c.Brokers[i].Clock = admin.Clock{Verdict: clockguard.Verdict{State: clockguard.Trusted}, OffsetMs: hour}
	}
	wantTitles(t, c)
	c.Brokers[0].Clock.Verdict = clockguard.Verdict{State: clockguard.Unconfirmed, AheadMs: hour}
	wantTitles(t, c)
	c.Brokers[0].Clock.AheadMs = 25 * hour
	wantTitles(t, c, "no other node has confirmed the wall clock of broker 1")
	c.Brokers[0].Clock.State = clockguard.Skewed
	wantTitles(t, c, "broker 1 deletes by the earlier of two clocks")
	c.Brokers[0].Clock = admin.Clock{Verdict: clockguard.Verdict{State: clockguard.Stepped, AheadMs: -2 * hour}, OffsetMs: -hour}
	wantTitles(t, c, "the clocks of brokers 1 and 2 differ by 2h0m0s", "broker 1 has suspended deletion by time")
}
