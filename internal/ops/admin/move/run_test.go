package move

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/balance"
	fake "weir/test/harness/fakecluster"
)

const (
	alter           = kmsg.ACLOperationAlter
	alterConfigs    = kmsg.ACLOperationAlterConfigs
	describe        = kmsg.ACLOperationDescribe
	describeConfigs = kmsg.ACLOperationDescribeConfigs
)

type change = func(*fake.State)

func deny(topic string, operations ...kmsg.ACLOperation) change {
	return func(s *fake.State) { s.Deny(topic, operations...) }
}

func reassign(to ...int32) change { return func(s *fake.State) { fake.Reassign(&s.T, to...) } }

func set(resource, key, value string) change {
	return func(s *fake.State) { s.Configs[resource][key] = value }
}

func finish(s *fake.State) { fake.Finish(&s.T) }

// runAfter runs a subtest on a cluster that has had a change.
func runAfter(t *testing.T, name string, first change, test func(*fake.Cluster)) {
	t.Run(name, func(t *testing.T) {
		fake.Run(t, func(c *fake.Cluster) {
			c.Do(first)
			test(c)
		})
	})
}

func planCopy(topic string, to ...int32) Plan {
	return Plan{Rate: 1000, Moves: []balance.Move{{ID: balance.ID{Topic: topic}, From: ids{1, 2}, To: to}}}
}

func planDisk(topic string) Plan {
	replica := balance.Replica{ID: balance.ID{Topic: topic}, Broker: 2}
	return Plan{Rate: 1000, DirMoves: []DirMove{{Replica: replica, From: "/a", To: "/b"}}}
}

func mustStart(c *fake.Cluster, p Plan) {
	c.Helper()
	c.Expect(p.Start(c.Ctx, c.Client), "")
}

func mustList(c *fake.Cluster) []Running {
	c.Helper()
	l, err := List(c.Ctx, c.Client)
	c.Expect(err, "")
	return l.Moves
}

func expectNoThrottles(c *fake.Cluster) {
	c.Helper()
	c.ExpectConfigs("", 0)
	c.ExpectConfigs("t", 0)
}

// expectText expects no lines for "".
func expectText(c *fake.Cluster, lines []string, want string) {
	c.Helper()
	if got := strings.Join(lines, " "); !strings.Contains(got, want) || want == "" && got != "" {
		c.Fatalf("got %q, want %q", got, want)
	}
}

func TestProposeChecksRightsAndTargets(t *testing.T) {
	plain := Request{Topic: "t", To: ids{1, 3}}
	throttled := Request{Topic: "t", To: ids{1, 3}, Rate: 1}
	toDisk := Request{Topic: "t", From: ids{1}, Dir: "/b", Rate: 1}
	for _, x := range []struct {
		Request
		first change
		want  string
	}{
		{plain, deny("", alter), "lacks ALTER on the cluster"},
		{plain, deny("", alterConfigs, describeConfigs), ""},
		{throttled, deny("", alter), "lacks ALTER on the cluster"},
		{throttled, deny("", alterConfigs), "lacks ALTER_CONFIGS on the cluster; a move with --no-throttle"},
		{throttled, deny("", describeConfigs), "cannot throttle"},
		{throttled, deny("t", alterConfigs), "lacks ALTER_CONFIGS on topic t"},
		{throttled, deny("t", describe), "lacks ALTER_CONFIGS on topic t"},
		{throttled, func(s *fake.State) { delete(s.Configs, "t") }, "no topic"},
		{plain, set("", config.KeyMinRacks, "2"), string(balance.SiteNeeded)},
		{toDisk, deny("t", alterConfigs), ""},
		{plain, func(s *fake.State) { s.Drained = ids{3} }, "3 is drained"},
		{plain, func(s *fake.State) { s.Fenced = ids{3} }, "3 is down"},
	} {
		runAfter(t, x.want, x.first, func(c *fake.Cluster) {
			_, err := Propose(c.Ctx, c.Client, x.Request)
			c.Expect(err, x.want)
		})
	}
}

func TestProposeNamesWhatAffectsWritesAndSpeed(t *testing.T) {
	for _, x := range []struct {
		first change
		want  string
	}{
		{set("t", minISRKey, "2"), ""},
		{set("t", minISRKey, "3"), "while any one replica is down"},
		{deny("t", describeConfigs), "could not be checked"},
		{set("3", balance.FollowerSide.RateKey(), "5"), "5 B/s is set already"},
	} {
		runAfter(t, x.want, x.first, func(c *fake.Cluster) {
			p, err := Propose(c.Ctx, c.Client, Request{Topic: "t", To: ids{1, 2, 3}, Replicas: 3, Rate: 1000})
			c.Expect(err, "")
			expectText(c, slices.Concat(p.Warnings, p.Notes), x.want)
		})
	}
}

func TestProposeLeaderRefusesAnUnfitReplica(t *testing.T) {
	for want, first := range map[string]change{
		"lacks ALTER":    deny("", alter),
		"no partition":   func(s *fake.State) { delete(s.Configs, "t") },
		"moving already": reassign(2, 3),
		"no replica":     reassign(1),
		"is drained":     func(s *fake.State) { s.Drained = ids{2} },
		"no leader":      func(s *fake.State) { s.T.Leader = -1 },
		"not in sync":    func(s *fake.State) { s.T.ISR = ids{1} },
	} {
		runAfter(t, want, first, func(c *fake.Cluster) {
			_, err := ProposeLeader(c.Ctx, c.Client, balance.ID{Topic: "t"}, 2)
			c.Expect(err, want)
		})
	}
}

func TestNewLeaderMustLeadInTheEnd(t *testing.T) {
	runAfter(t, "preferred already", reassign(2, 1), func(c *fake.Cluster) {
		p, err := ProposeLeader(c.Ctx, c.Client, balance.ID{Topic: "t"}, 2)
		c.Expect(err, "")
		c.Do(func(s *fake.State) { s.T.ISR = ids{1} })
		c.Expect(p.Start(c.Ctx, c.Client), "cannot lead at present")
		c.Do(func(s *fake.State) { s.T.ISR = ids{1, 2} })
		mustStart(c, p)
	})
}

func TestStartLeavesNothingIfThePlanIsOutOfDate(t *testing.T) {
	for want, first := range map[string]change{
		"has changed":         reassign(1, 4),
		"is drained":          func(s *fake.State) { s.Drained = ids{3} },
		"uthorization failed": deny("", alter),
		"cannot throttle":     deny("t", alterConfigs),
		"":                    reassign(1, 3),
	} {
		runAfter(t, want, first, func(c *fake.Cluster) {
			c.Expect(planCopy("t", 1, 3).Start(c.Ctx, c.Client), want)
			expectNoThrottles(c)
		})
	}
}

func TestStartRefusesMoreThanItCanThrottle(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		p := planCopy("t", 1, 3)
		p.Moves = slices.Repeat(p.Moves, balance.MaxThrottled)
		c.Expect(p.Start(c.Ctx, c.Client), "can be throttled at once")
	})
}

func TestRunRemovesItsThrottlesHoweverItEnds(t *testing.T) {
	for want, end := range map[string]change{"": finish, "did not arrive": reassign()} {
		fake.Run(t, func(c *fake.Cluster) {
			c.Expect(planCopy("t", 1, 3).Run(c.Ctx, c.Client, func([]Running) { c.Do(end) }), want)
			expectNoThrottles(c)
		})
	}
	for _, p := range []Plan{planCopy("t", 2, 3), planDisk("t")} {
		fake.Run(t, func(c *fake.Cluster) {
			ctx, interrupt := context.WithCancel(c.Ctx)
			defer interrupt()
			c.Expect(p.Run(ctx, c.Client, func([]Running) { interrupt() }), context.Canceled.Error())
			c.ExpectReplicas(1, 2)
			expectNoThrottles(c)
		})
	}
}

func TestRunWithoutAThrottleNeedsNoConfigs(t *testing.T) {
	runAfter(t, "denied", deny("", describeConfigs, alterConfigs), func(c *fake.Cluster) {
		p := planCopy("t", 1, 3)
		p.Rate = 0
		c.Expect(p.Run(c.Ctx, c.Client, func([]Running) { c.Do(finish) }), "")
		c.Expect(Wait(c.Ctx, c.Client, nil), "")
	})
}

func TestMoveBetweenDisksMustBeSeenToArrive(t *testing.T) {
	for want, silence := range map[string]change{
		"broker 2 is down":          func(s *fake.State) { s.Fenced = ids{2} },
		"broker 2 does not respond": func(s *fake.State) { s.Sick = ids{2} },
	} {
		fake.Run(t, func(c *fake.Cluster) {
			var problems []string
			err := planDisk("t").Run(c.Ctx, c.Client, func(moves []Running) {
				if len(moves) == 0 || moves[0].Problem == "" {
					c.Do(silence)
					return
				}
				problems = append(problems, moves[0].Problem)
				c.Do(func(s *fake.State) {
					s.Fenced, s.Sick, s.ToSecond, silence = nil, nil, nil, func(*fake.State) {}
				})
			})
			c.Expect(err, "did not arrive")
			expectText(c, problems, want)
		})
	}
}

func TestCancelChecksTheMoveAgain(t *testing.T) {
	for want, meanwhile := range map[string]change{
		"another target":           reassign(1, 4),
		"none of its old replicas": func(s *fake.State) { s.T.Leader, s.T.ISR = 3, ids{3} },
		"had already arrived":      finish,
		"throttles may remain":     deny("t", alterConfigs),
	} {
		fake.Run(t, func(c *fake.Cluster) {
			mustStart(c, planCopy("t", 1, 3))
			moves := mustList(c)
			c.Do(meanwhile)
			c.Expect(Cancel(c.Ctx, c.Client, moves), want)
		})
	}
}

func TestCancelLeavesOtherMovesBetweenDisks(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		mustStart(c, planDisk("t"))
		mustStart(c, planDisk("u"))
		c.Expect(Cancel(c.Ctx, c.Client, mustList(c)[:1]), "")
		if left := mustList(c); len(left) != 1 || left[0].Topic != "u" {
			c.Errorf("%+v", left)
		}
	})
}

func TestCancelBetweenDisksNeedsNoRightOnItsTopic(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		mustStart(c, planDisk("t"))
		moves := mustList(c)
		c.Do(deny("t", kmsg.ACLOperationDescribe))
		warnings, err := ReviewCancel(c.Ctx, c.Client, moves)
		c.Expect(err, "")
		expectText(c, warnings, "")
	})
}

func TestCancelWarnsOfFallingBelowMinISR(t *testing.T) {
	for name, x := range map[string]struct {
		inSync ids
		first  change
		want   string
	}{
		"an old replica lags": {ids{1, 3}, set("t", minISRKey, "2"), "t-0 will fall below min.insync.replicas"},
		"an unknown minimum":  {ids{1, 3}, deny("t", describeConfigs), "t-0 may fall below min.insync.replicas"},
		"enough stay":         {ids{1, 3}, set("t", minISRKey, "1"), ""},
		"all old ones stay":   {ids{1, 2, 3}, set("t", minISRKey, "3"), ""},
		"it is below already": {ids{1}, set("t", minISRKey, "2"), ""},
		"Cancel would refuse": {ids{3}, set("t", minISRKey, "2"), ""},
	} {
		runAfter(t, name, x.first, func(c *fake.Cluster) {
			c.Do(reassign(3, 4))
			c.Do(func(s *fake.State) { s.T.ISR = x.inSync })
			warnings, err := ReviewCancel(c.Ctx, c.Client, mustList(c))
			c.Expect(err, "")
			expectText(c, warnings, x.want)
		})
	}
}

func beginRebalance(s *fake.State) {
	moves := slices.Concat(planCopy("t", 3, 4).Moves, planCopy("u", 3, 4).Moves)
	s.Edit(balance.RunRecord{}.Claim("killed", nil)...)
	s.Edit(balance.Begin(moves, configs{}.of)...)
	fake.Reassign(&s.T, 3, 4)
	fake.Reassign(&s.U, 3, 4)
}

func TestCancelCoversTheWholeRunOfAMove(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		c.Do(beginRebalance)
		c.Do(func(s *fake.State) { s.U.ISR, s.Configs["u"][minISRKey] = ids{1, 3}, "2" })
		first := mustList(c)[:1]
		warnings, err := ReviewCancel(c.Ctx, c.Client, first)
		c.Expect(err, "")
		expectText(c, warnings, "u-0 will fall")
		c.Expect(Cancel(c.Ctx, c.Client, first), "")
		expectNoThrottles(c)
	})
}
