package handover

import (
	"math"
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/node/replication/isr"
)

func TestLinkIsSilentOnlyAfterACut(t *testing.T) {
	random := rng.New(1)
	for _, fetchEvery := range []int{1, 2, 5, 40, 1 << 30} { // from busy to throttled or without partitions
		var follower, leader Link
		keepalive := false
		for tick := range 1000 {
			fetch := random.IntN(fetchEvery) == 0
			keepalive = follower.Step(Traffic{FetchSent: fetch, KeepaliveDelivered: keepalive})
			leader.Step(Traffic{FetchReceived: fetch, KeepaliveReceived: keepalive})
			if leader.Contact() != isr.Heard || fetchEvery == 1 && tick > 10 && keepalive {
				t.Fatalf("a fetch every %d ticks: contact %d, keepalive %t at %d", fetchEvery, leader.Contact(), keepalive, tick)
			}
		}
		for range silentAfter {
			leader.Step(Traffic{})
		}
		if leader.Contact() != isr.Silent {
			t.Errorf("a fetch every %d ticks: the cut went unnoticed", fetchEvery)
		}
	}
}

func TestBrokerWithoutKeepalivesIsNeverSilent(t *testing.T) {
	var l Link
	for tick := range 100 {
		if l.Step(Traffic{FetchReceived: tick == 0}); l.Contact() != isr.Heard {
			t.Fatalf("contact %d at tick %d", l.Contact(), tick)
		}
	}
}

// runDisk steps d until its verdict changes, for at most 200 ticks. Probes take the latencies in turn, and end with s.Probe.
func runDisk(d *Disk, s Sample, latencies ...Ticks) (after Ticks, probes int) {
	before, outcome, started := d.Fault(), s.Probe, Ticks(-1)
	for ; after < 200; after++ {
		s.Probe = NoOutcome
		if started >= 0 && after-started > latencies[(probes-1)%len(latencies)] {
			s.Probe, started = outcome, -1
		}
		if d.Step(s) {
			started, probes = after, probes+1
		}
		if d.Fault() != before {
			break
		}
	}
	return after, probes
}

func TestDiskVerdicts(t *testing.T) {
	const forever = math.MaxInt32
	stuck, busy := Sample{Lingering: true, Probe: Written}, Sample{Lingering: true, Probe: Written, Bytes: busyBytes}
	for name, c := range map[string]struct {
		timeout   Ticks
		sample    Sample
		latencies []Ticks
		want      Fault
		after     Ticks
	}{
		"hung":                     {10, stuck, []Ticks{forever}, Hung, 10},
		"slow":                     {10, stuck, []Ticks{4}, Slow, 9},
		"nearly hung":              {10, stuck, []Ticks{9}, Slow, 14},
		"sluggish":                 {10, stuck, []Ticks{3}, Healthy, 200},
		"single stalls":            {10, stuck, []Ticks{9, 0}, Healthy, 200},
		"long fsync, quick probes": {10, stuck, []Ticks{0}, Healthy, 200},
		"busy":                     {10, busy, []Ticks{80}, Healthy, 200},
		"busy, but not for us":     {10, busy, []Ticks{forever}, Hung, 120},
		"longer timeout":           {100, stuck, []Ticks{forever}, Hung, 100},
		"no timeout":               {0, stuck, []Ticks{forever}, Healthy, 200},
		"full":                     {0, Sample{NoSpace: true, Probe: NoSpace}, []Ticks{0}, Full, 1},
		"full for large writes":    {10, Sample{NoSpace: true, Probe: LowSpace}, []Ticks{0}, Full, 1},
		"full for a moment":        {10, Sample{NoSpace: true, Probe: Written}, []Ticks{0}, Healthy, 200},
		"nearly full":              {10, Sample{Lingering: true, Probe: LowSpace}, []Ticks{0}, Healthy, 200},
	} {
		d := &Disk{Timeout: c.timeout}
		if after, _ := runDisk(d, c.sample, c.latencies...); d.Fault() != c.want || after != c.after {
			t.Errorf("%s: %s after %d ticks, want %s after %d", name, d.Fault(), after, c.want, c.after)
		}
	}
}

func TestDiskRecovery(t *testing.T) {
	for _, c := range []struct {
		from    Fault
		probe   Probe
		latency Ticks
		want    Fault
	}{
		{Hung, Written, 0, Healthy},
		{Hung, Written, 5, Hung},
		{Slow, Failed, 0, Healthy},
		{Full, LowSpace, 0, Full},
		{Full, Written, 0, Healthy},
	} {
		d := &Disk{Timeout: 10, fault: c.from}
		if runDisk(d, Sample{Probe: c.probe}, c.latency); d.Fault() != c.want {
			t.Errorf("%+v: %s", c, d.Fault())
		}
	}
}

func TestHealthyDiskIsNotProbed(t *testing.T) {
	if _, probes := runDisk(&Disk{Timeout: 10}, Sample{Bytes: 100}, 0); probes > 0 {
		t.Errorf("%d probes", probes)
	}
}

func TestBackoffDoublesAndIsForgotten(t *testing.T) {
	var b Backoff
	var now Ticks
	for _, c := range []struct{ calm, wait Ticks }{{0, 4}, {9, 8}, {0, 16}, {0, 32}, {0, 64}, {0, 128}, {0, 128}, {241, 4}} {
		b.Begin(now + c.calm)
		now += c.calm + 1000
		b.Extend(now)
		if now += c.wait; b.Over(now-1) || !b.Over(now) {
			t.Fatalf("waits %d ticks, want %d", b.wait.Last(), c.wait)
		}
	}
}

func TestLinkTimesOutOnlyWhileFetchesAreDue(t *testing.T) {
	for _, fixed := range []bool{false, true} {
		l := Link{Timeout: 20, NoEarlyVerdict: fixed}
		for i, phase := range []struct {
			traffic Traffic
			ticks   int
			want    isr.Contact
		}{
			{Traffic{KeepaliveReceived: fixed}, 1, isr.Heard},
			{Traffic{}, 100, isr.Heard},
			{Traffic{FetchDue: true}, 19, isr.Heard},
			{Traffic{FetchDue: true}, 1, isr.Silent},
			{Traffic{FetchDue: true, FetchReceived: true}, 1, isr.Heard},
			{Traffic{FetchDue: true}, 20, isr.Silent},
			{Traffic{}, 1, isr.Heard},
		} {
			for range phase.ticks {
				l.Step(phase.traffic)
			}
			if got := l.Contact(); got != phase.want {
				t.Errorf("fixed %t, phase %d: got %v, want %v", fixed, i, got, phase.want)
			}
		}
	}
}
