package doctor

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/slowness"
	"weir/internal/ops/admin"
)

func slowDownThird(c *Cluster) {
	waits := []admin.Wait{{Leader: 1, Ms: 200, OthersMs: 2}, {Leader: 2, Ms: 300, OthersMs: 2}}
	c.Slow = []admin.SlowBroker{{ID: 3, Waits: waits, Cause: slowness.Network}}
}

// drainThird leaves broker 1 with all leaderships.
func drainThird(c *Cluster) {
	c.Brokers[2].Drain = drain.Manual
	for i := range c.Topics[0].Partitions {
		p := &c.Topics[0].Partitions[i]
		p.Leader, p.InSync = 1, []int32{1, 2}
	}
}

func TestSlowAndDrainedBrokers(t *testing.T) {
	type harms = []func(*Cluster)
	silence := func(c *Cluster) { c.Brokers[2].State, c.Brokers[2].Fetches = admin.Silent, true }
	addOldNode := func(c *Cluster) { c.Drains.Unable = []int32{2} }
	measure := func(c *Cluster) { c.DrainLags = map[int32]admin.DrainLag{3: {}} }
	fallBehind := func(c *Cluster) {
		lag := admin.DrainLag{Behind: c.Topics[0].Partitions, Records: 20000, Written: 500, Copied: 250}
		c.DrainLags = map[int32]admin.DrainLag{3: lag}
	}
	failToMeasure := func(c *Cluster) {
		c.DrainLags = map[int32]admin.DrainLag{3: {Unmeasured: c.Topics[0].Partitions, Err: errors.New("no response")}}
	}
	const unreachable = "risk: broker 3 runs, but cannot be reached at its address"
	for _, x := range []struct {
		harms        harms
		titles       string
		says, avoids string // patterns for all the text
	}{
		{harms: harms{addOldNode}},
		{
			harms: harms{slowDownThird}, titles: "broken: broker 3 is slow",
			says: `broker 2 waits 300ms for it and 2ms for others.*its network.*weir drain 3 --boot.*auto.drain.enable`,
		},
		{harms: harms{slowDownThird, silence}, titles: "broken: broker 3 is slow", says: "weir drain 3 "},
		{
			harms: harms{slowDownThird, addOldNode}, titles: "broken: broker 3 is slow",
			says: `nodes \[2\] would ignore`, avoids: "weir drain",
		},
		{
			harms:  harms{slowDownThird, func(c *Cluster) { c.Quorum = Quorum{Lost: true} }},
			titles: "broken: the controllers have no leader; broken: broker 3 is slow", avoids: "weir drain",
		},
		{
			harms: harms{drainThird}, titles: "risk: broker 3 is drained", avoids: "Also",
			says: "an operator.*3 partitions have one copy fewer.*not find it slow.*weir drain 3 --undo --boot",
		},
		{
			harms:  harms{drainThird, slowDownThird, func(c *Cluster) { c.Brokers[2].Drain = drain.Automatic }},
			titles: "risk: broker 3 is drained", says: "the controller has drained it.*still slow: broker 1 waits",
		},
		{
			harms:  harms{drainThird, addOldNode},
			titles: "risk: broker 3 is drained; risk: 1 node cannot obey a drain",
		},
		{
			harms: harms{silence}, titles: "broken: broker 3 runs, but cannot be reached at its address",
			says: "weir drain 3 --boot",
		},
		{
			harms: harms{drainThird, silence}, titles: "risk: broker 3 runs, but cannot be reached at its address",
			says: "Also, broker 3 is drained", avoids: "weir drain 3 --boot",
		},
		{harms: harms{drainThird, silence}, titles: unreachable, says: "stop it if weir safe-to-stop agrees"},
		{harms: harms{silence}, titles: strings.Replace(unreachable, "risk", "broken", 1), says: "drained, stop it"},
		{harms: harms{drainThird, measure}, titles: "risk: broker 3 is drained", says: "keeps up", avoids: "behind"},
		{harms: harms{drainThird}, titles: "risk: broker 3 is drained", avoids: "keeps up"},
		{
			harms: harms{drainThird, failToMeasure}, titles: "risk: broker 3 is drained",
			says: `whether it keeps up with 3 partitions is unknown \(no response`,
		},
		{
			harms: harms{drainThird, fallBehind}, titles: "risk: broker 3 is drained and behind its leaders",
			says: "20000 records behind.*lag grows.*3 partitions can stop.*about 1 min 20 s.*stop no other broker",
		},
		{harms: harms{drainThird, func(c *Cluster) { kill(c, 3, false) }}, titles: "risk: broker 3 is down"},
		{ // it is needed, and has not rejoined
			harms:  harms{drainThird, func(c *Cluster) { c.Topics[0].Partitions[0].InSync = []int32{1} }},
			titles: "broken: 1 partition of t refuses writes", says: `waits for \[2 3\]`,
		},
		{ // another replica lags beside it
			harms: harms{drainThird, func(c *Cluster) {
				c.Brokers = append(c.Brokers, Broker{ID: 4, State: admin.Up})
				for i := range c.Topics[0].Partitions {
					c.Topics[0].Partitions[i].Replicas = []int32{1, 2, 3, 4}
				}
			}},
			titles: "risk: broker 4 does not keep up with 3 partitions; risk: broker 3 is drained",
		},
	} {
		c := healthy()
		c.Drains.Supported = true
		for _, harm := range x.harms {
			harm(c)
		}
		found := Check(c)
		var titles []string
		for _, f := range found {
			titles = append(titles, fmt.Sprintf("%s: %s", f.Severity, f.Title))
		}
		text := fmt.Sprint(found)
		isWrong := !regexp.MustCompile(x.says).MatchString(text) || x.avoids != "" && strings.Contains(text, x.avoids)
		isWrong = isWrong || len(found) > 0 && !found[0].Unhealthy()
		if isWrong || strings.Join(titles, "; ") != x.titles {
			t.Errorf("want %q with %q and without %q, got %s", x.titles, x.says, x.avoids, text)
		}
	}
}

func TestBrokerThatStillCatchesUpAfterItsDrainIsNamed(t *testing.T) {
	c := healthy()
	drainThird(c)
	c.Brokers[2].Drain = ""
	f := Check(c)[0]
	if f.Title != "broker 3 does not keep up with 3 partitions" || !strings.Contains(f.Why, "failure stops writes") {
		t.Errorf("%+v", f)
	}
}

func TestAdviceForTheOnlyBrokerOfARack(t *testing.T) {
	for _, x := range []struct {
		racks        string
		cause        slowness.Cause
		isDrained    bool
		says, avoids string // patterns
	}{
		{
			racks: "east east west", cause: slowness.Network, avoids: "replace|auto.drain",
			says: `would be in one rack.*link to rack "west".*out of service.*lose acknowledged records weir drain 3`,
		},
		{
			racks: "east east west", cause: slowness.Network, isDrained: true, avoids: "replace",
			says: `all in-sync replicas of 3 partitions are in one rack.*link to rack "west"`,
		},
		{racks: "east east west", cause: slowness.Disk, says: "replace.*out of service", avoids: "link"},
		{racks: "a b c", cause: slowness.Network, says: `weir drain 3 .*link to rack "c"`, avoids: "one rack"},
		{racks: "east west west", cause: slowness.Network, says: "weir drain 3 .*replace", avoids: "rack"},
		{racks: "east west west", cause: slowness.Network, isDrained: true, says: "replace", avoids: "rack"},
	} {
		c := healthy()
		c.Drains.Supported = true
		for i, rack := range strings.Fields(x.racks) {
			c.Brokers[i].Rack = rack
		}
		slowDownThird(c)
		c.Slow[0].Cause = x.cause
		if x.isDrained {
			drainThird(c)
		}
		text := fmt.Sprint(slowBrokers(c), drainedBrokers(c))
		if !regexp.MustCompile(x.says).MatchString(text) || regexp.MustCompile(x.avoids).MatchString(text) {
			t.Errorf("%+v: %s", x, text)
		}
	}
}

func TestDoctorSaysWhyASlowBrokerIsNotDrainedAutomatically(t *testing.T) {
	c := healthy()
	c.Drains.Supported, c.Drains.Automatic = true, true
	drainThird(c)
	c.Brokers[2].Drain = "" // it has dropped out of the ISRs by itself
	slowDownThird(c)
	if why := slowBrokers(c)[0].Why; !strings.Contains(why, "spares the last in-sync broker of a second rack") {
		t.Errorf("without racks: %s", why)
	}
	c.Brokers[0].Rack, c.Brokers[1].Rack, c.Brokers[2].Rack = "east", "east", "west"
	if why := slowBrokers(c)[0].Why; !strings.Contains(why, "in one rack, so the controller does not drain it") {
		t.Errorf("alone in its rack: %s", why)
	}
}

func TestDrainedBrokerDoesNotKeepUpWithHiddenTopics(t *testing.T) {
	c := healthy()
	drainThird(c)
	c.Topics, c.DrainLags = nil, map[int32]admin.DrainLag{3: {}}
	if why := drainedBrokers(c)[0].Why; strings.Contains(why, "keeps up") {
		t.Error(why)
	}
}

func TestStopRisksDuringADrain(t *testing.T) {
	c := healthy()
	drainThird(c)
	if risks := c.RisksWithout(3); len(risks) > 0 {
		t.Errorf("the drained broker: %q", risks)
	}
	const want = "3 partitions would need broker 3, which is drained; return it first with weir drain 3 --undo, " +
		"and wait until it is in sync"
	if risks := c.RisksWithout(2); !slices.Contains(risks, want) {
		t.Errorf("another broker: %q", risks)
	}
	c.Topics[0].MinInSync = 1
	if risks := c.RisksWithout(2); len(risks) > 0 {
		t.Errorf("a broker that is spare too: %q", risks)
	}
}

func TestPlansAndReadsAvoidADrainedBroker(t *testing.T) {
	c := healthy()
	c.Brokers[0].Drain = drain.Manual
	if open := c.openBrokers(); !slices.Equal(open, []int32{2, 3}) {
		t.Errorf("brokers %v get replicas", open)
	}
	slowDownThird(c)
	if source := (&reader{Cluster: c}).source(); source != 2 {
		t.Errorf("broker %d is asked", source)
	}
}

func TestDrainRaisesNoAdviceAboutLeaders(t *testing.T) {
	c := healthy()
	drainThird(c)
	if found := strayLeaders(c); len(found) > 0 {
		t.Errorf("%+v", found)
	}
	c.Brokers[2].Drain = ""
	if len(strayLeaders(c)) == 0 {
		t.Error("the same leaders are no finding without the drain")
	}
}
