package detector

import (
	"slices"
	"testing"
)

// cluster steps the Core of node 1 among peers that behave as the test says.
type cluster struct {
	*Core
	t         *testing.T
	nowMs     int64
	view      View
	frozen    map[int32]bool
	stalled   map[int32]bool // responds to probes, but sends nothing else
	apache    int32
	pending   []Probe
	scheduled bool
	seen      Output // since the start of the last run
}

func newCluster(t *testing.T, brokers int32) *cluster {
	c := &cluster{Core: New(1, DefaultTiming()), t: t, view: View{Active: true}, frozen: map[int32]bool{}, stalled: map[int32]bool{}}
	for id := range brokers {
		c.view.Brokers = append(c.view.Brokers, Target{Peer{Broker, id + 1}, 1})
	}
	c.run(1000)
	return c
}

func (c *cluster) deliver() {
	c.pending = slices.DeleteFunc(c.pending, func(p Probe) bool {
		switch {
		case c.frozen[p.ID]:
			return false
		case !p.Identify:
			c.Probed(c.nowMs, p, Responded)
		case p.ID == c.apache:
			c.Probed(c.nowMs, p, OptedOut)
		default:
			c.Probed(c.nowMs, p, OptedIn)
		}
		return true
	})
	for _, b := range c.view.Brokers {
		if !c.frozen[b.ID] && !c.stalled[b.ID] {
			c.Heard(c.nowMs, b.Peer)
			c.Heard(c.nowMs, Peer{Leader, b.ID})
		}
	}
}

// run lets time pass and requires exactly the given brokers to be reported meanwhile.
func (c *cluster) run(ms int64, fenced ...int32) {
	c.t.Helper()
	c.seen = Output{}
	var got []int32
	for end := c.nowMs + ms; c.nowMs < end; {
		c.nowMs += 100
		out := c.Step(c.nowMs, c.view)
		for _, v := range out.Fence {
			got = append(got, v.ID)
		}
		c.pending = append(c.pending, out.Probes...)
		out.Probes = append(c.seen.Probes, out.Probes...)
		out.Wrong = append(c.seen.Wrong, out.Wrong...)
		out.Withheld = append(c.seen.Withheld, out.Withheld...)
		out.Heartbeat = out.Heartbeat || c.seen.Heartbeat
		c.seen = out
		c.deliver()
		_, c.scheduled = c.Schedule()
	}
	if !slices.Equal(got, fenced) {
		c.t.Fatalf("reported %v by %d ms, want %v", got, c.nowMs, fenced)
	}
}

// pause freezes broker 2 for a while.
func (c *cluster) pause(ms int64, fenced ...int32) {
	c.t.Helper()
	c.frozen[2] = true
	c.run(ms, fenced...)
	c.frozen[2] = false
	c.deliver()
	c.run(4000)
}

func TestRepeatedOutagesAreDetectedEquallyFast(t *testing.T) {
	c := newCluster(t, 3)
	for range 5 {
		c.frozen[2] = true
		c.run(800)
		c.run(100, 2)
		c.pause(3000)
		if len(c.seen.Wrong)+len(c.seen.Probes) > 0 {
			t.Fatalf("a healthy cluster after an outage: %+v", c.seen)
		}
	}
}

func TestOneWitnessIsNotEnough(t *testing.T) {
	c := newCluster(t, 3)
	c.stalled[2] = true
	c.run(20_000)
}

func TestHeldHeartbeatIsNotSilence(t *testing.T) {
	c := newCluster(t, 3)
	c.HeartbeatArrived(c.nowMs, 2)
	c.frozen[2] = true
	c.run(5000)
	c.HeartbeatCompleted(c.nowMs, 2)
	c.run(800)
	c.run(100, 2)
}

func TestConsentLastsOneEpoch(t *testing.T) {
	c := newCluster(t, 3)
	c.apache, c.view.Brokers[1].Epoch = 2, 2
	c.pause(20_000) // not identified yet
	c.pause(20_000)
	c.apache, c.view.Brokers[1].Epoch = 0, 3
	c.run(200)
	c.pause(900, 2)
}

func TestTimeoutFollowsDelays(t *testing.T) {
	c := newCluster(t, 3)
	for _, ms := range []int64{700, 1100, 1900} {
		c.pause(ms)
	}
	c.run(delayMemoryMs)
	c.pause(900, 2)
}

func TestWrongVerdictsBackOffLongerEachTime(t *testing.T) {
	c := newCluster(t, 3)
	c.pause(1200, 2)
	if len(c.seen.Wrong) != 1 {
		t.Fatalf("wrong verdicts: %v", c.seen.Wrong)
	}
	c.pause(1200)
	c.run(firstBackoffMs)
	c.pause(1200, 2)
	c.run(firstBackoffMs)
	c.pause(1200)
	c.pause(3000, 2)
}

func TestOwnPauseDoesNotCount(t *testing.T) {
	c := newCluster(t, 3)
	c.frozen[2] = true
	c.run(400)
	c.nowMs += 30_000
	c.run(500)
	c.run(100, 2)
}

func TestOwnHiccupRaisesTimeouts(t *testing.T) {
	c := newCluster(t, 3)
	c.nowMs += 700
	c.run(100)
	c.pause(1200)
}

func TestAtMostAThirdIsFenced(t *testing.T) {
	c := newCluster(t, 6)
	c.frozen = map[int32]bool{2: true, 3: true}
	c.run(900, 2, 3)
	c.frozen[4] = true
	c.run(2000)

	c = newCluster(t, 3)
	c.frozen[2] = true
	c.run(200)
	c.frozen[3] = true
	c.run(5000)
	if len(c.seen.Withheld) != 2 {
		t.Fatalf("withheld: %v", c.seen.Withheld)
	}
	c.frozen[3] = false
	c.run(900) // broker 2 gets a full timeout to return too
	c.run(300, 2)
}

func TestVerdictNamesBrokersThatAreAboutToFollow(t *testing.T) {
	c := newCluster(t, 6)
	c.frozen[2] = true
	c.run(200)
	c.frozen[3] = true
	c.run(700, 2)
	if got := slices.Sorted(slices.Values(c.seen.Failing)); !slices.Equal(got, []int32{2, 3}) {
		t.Errorf("failing: %v", got)
	}
}

func TestSuccessorFencesTheOldLeaderAtOnce(t *testing.T) {
	c := newCluster(t, 3)
	c.view.Active, c.view.Leader = false, &Target{Peer{Leader, 2}, 7}
	c.stalled[3] = true // its heartbeats go to the leader
	c.run(1000)
	c.frozen[2] = true
	if c.run(800); c.seen.Leader != nil || !c.seen.Heartbeat {
		t.Fatalf("before the timeout: %+v", c.seen)
	}
	if c.run(100); c.seen.Leader == nil {
		t.Fatal("the leader is not reported")
	}
	c.view.Active, c.view.Leader = true, nil
	c.run(100, 2)
	c.run(5000)
	c.Retry(c.view.Brokers[1])
	c.run(100, 2)
}

func TestIdleAloneAndUnderApacheKafka(t *testing.T) {
	c := newCluster(t, 1)
	if c.scheduled {
		t.Error("a single node keeps stepping")
	}
	c.apache, c.view = 2, View{Leader: &Target{Peer{Leader, 2}, 1}}
	c.run(200)
	if c.run(5000); c.scheduled || c.seen.Heartbeat || c.seen.Leader != nil {
		t.Errorf("under an Apache controller: %+v", c.seen)
	}
}

func TestHeartbeatJoinsOtherTraffic(t *testing.T) {
	c := newCluster(t, 1)
	c.view = View{Leader: &Target{Peer{Leader, 2}, 1}}
	c.run(100) // sends the first heartbeat
	for _, want := range []bool{false, true} {
		c.nowMs += 80
		c.Heard(c.nowMs, c.view.Leader.Peer)
		if got := c.Step(c.nowMs, c.view).Heartbeat; got != want {
			t.Errorf("heartbeat at %d ms: %t", c.nowMs, got)
		}
	}
}

func TestOneSiteOfAnySizeIsFenced(t *testing.T) {
	sites := map[int32]string{1: "a", 2: "a", 3: "b", 4: "b"}
	c := newCluster(t, 4)
	c.view.Racks, c.frozen = sites, map[int32]bool{3: true, 4: true}
	c.run(900, 3, 4)

	c = newCluster(t, 4)
	c.view.Racks, c.frozen = sites, map[int32]bool{2: true, 3: true}
	c.run(3000)
}

func TestSuccessorFencesTheOldLeadersSiteAtOnce(t *testing.T) {
	c := newCluster(t, 4)
	c.view.Active, c.view.Leader = false, &Target{Peer{Leader, 3}, 7}
	c.view.Racks = map[int32]string{1: "a", 2: "a", 3: "b", 4: "b"}
	c.run(1000)
	c.frozen = map[int32]bool{3: true, 4: true}
	c.run(900)
	c.view.Active, c.view.Leader = true, nil
	c.run(100, 3, 4)
}

// newZonedCluster spreads the brokers over three racks, of which that of broker 2 is the largest.
func newZonedCluster(t *testing.T, brokers int32) (c *cluster, largest []int32) {
	c = newCluster(t, brokers)
	c.view.Racks = map[int32]string{}
	for i, rack := range "abcbcab"[:brokers] {
		id := int32(i + 1)
		c.view.Racks[id] = string(rack)
		if rack == 'b' {
			largest = append(largest, id)
		}
	}
	return c, largest
}

func (c *cluster) freeze(brokers ...int32) {
	for _, id := range brokers {
		c.frozen[id] = true
	}
}

func TestLargestZoneIsFencedAsFastAsOneBroker(t *testing.T) {
	for _, brokers := range []int32{4, 5, 7} {
		c, zone := newZonedCluster(t, brokers)
		c.freeze(zone...)
		c.run(900, zone...)

		const dedicatedController = 100
		for _, leader := range []int32{2, dedicatedController} {
			c, zone = newZonedCluster(t, brokers)
			c.view.Active, c.view.Leader = false, &Target{Peer{Leader, leader}, 7}
			c.run(1000)
			c.freeze(leader)
			c.freeze(zone...)
			c.run(900)
			c.view.Active, c.view.Leader = true, nil
			c.run(100, zone...)
		}
	}
}

func TestCutOffControllerFencesNoZone(t *testing.T) {
	c, zone := newZonedCluster(t, 5)
	c.freeze(zone...)
	c.run(200) // heartbeats are staggered
	c.freeze(3, 5)
	c.run(5000)

	c = newCluster(t, 3)
	c.view.Racks = map[int32]string{1: "a", 2: "b", 3: "b"}
	c.freeze(2, 3)
	c.run(5000)

	c, zone = newZonedCluster(t, 4)
	c.apache, c.view.Brokers[2].Epoch = 3, 2 // it is not watched, so it is no witness
	c.run(200)
	c.freeze(3)
	c.freeze(zone...)
	c.run(5000)
}

func TestExtraProbeFindsTheEndOfABriefCut(t *testing.T) {
	c := newCluster(t, 3)
	c.frozen[2] = true
	c.run(800)
	probes := c.seen.Probes
	if len(probes) != 3 || probes[0].Extra || !probes[1].Extra || !probes[2].Extra {
		t.Fatalf("the probes before the verdict are %+v", probes)
	}
	c.Probed(c.nowMs, probes[2], Responded)
	c.run(500)
	if slices.ContainsFunc(c.seen.Probes, func(p Probe) bool { return !p.Extra }) {
		t.Error("a second probe uses the connection of the first")
	}
}

func TestSilentPeerGetsNoExtraProbes(t *testing.T) {
	c := newCluster(t, 3)
	c.frozen[2] = true
	c.run(900, 2)
	c.run(10_000)
	if len(c.seen.Probes) > 0 {
		t.Errorf("probes after the verdict: %+v", c.seen.Probes)
	}
}
