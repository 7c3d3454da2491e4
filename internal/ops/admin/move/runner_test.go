package move

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	fake "weir/test/harness/fakecluster"
)

func newMoves(from, to ids) []balance.Move {
	return []balance.Move{{ID: balance.ID{Topic: "t"}, From: from, To: to, Bytes: 1000}}
}

// testRun is a run of t. With leaving brokers, it plans again for the first of 3 and 4 that is up.
type testRun struct {
	moves   []balance.Move
	leaving ids
	polled  change // runs at each report of progress while t moves
	printed strings.Builder
}

func (x *testRun) execute(ctx context.Context, c *fake.Cluster) error {
	replan := func(context.Context) (Plan, error) {
		p := Plan{Rate: 1000}
		c.Do(func(s *fake.State) {
			if i := slices.Index(s.T.Replicas, x.leaving[0]); i >= 0 {
				p.Moves = newMoves(s.T.Replicas, slices.Clone(s.T.Replicas))
				p.Moves[0].To[i] = balance.Without(ids{3, 4}, s.Fenced...)[0]
			}
		})
		return p, nil
	}
	observe := func(p Progress) {
		x.printed.WriteString(p.Text + "\n")
		c.Do(func(s *fake.State) {
			if x.polled != nil && s.T.Reassigning() {
				x.polled(s)
			}
		})
	}
	run := Run{
		Plan: Plan{Moves: x.moves, Rate: 1000}, Leaving: x.leaving, Replan: replan,
		Observe: observe, Notify: func(e Event) { x.printed.WriteString(e.Text + "\n") },
	}
	return run.Execute(ctx, c.Client)
}

func (x *testRun) expectPrinted(c *fake.Cluster, want string) {
	c.Helper()
	expectText(c, []string{x.printed.String()}, want)
}

func TestBatchSkipsWhatNoLongerMakesSense(t *testing.T) {
	for name, meanwhile := range map[string]change{
		"drained":  func(s *fake.State) { s.Drained = ids{3} },
		"no space": func(s *fake.State) { s.Free[3] = [2]int64{500, 500} },
		"changed":  reassign(2, 1),
	} {
		runAfter(t, name, meanwhile, func(c *fake.Cluster) {
			x := testRun{moves: newMoves(ids{1, 2}, ids{1, 3})}
			c.Expect(x.execute(c.Ctx, c), "not carried out in full: 1 of 1 move could not start (t-0)")
			x.expectPrinted(c, "skipping t-0")
			expectNoThrottles(c)
		})
	}
	arrive := func(s *fake.State) {
		fake.Reassign(&s.T, 1, 3)
		finish(s)
	}
	runAfter(t, "it has arrived", arrive, func(c *fake.Cluster) {
		x := testRun{moves: newMoves(ids{1, 2}, ids{1, 3})}
		c.Expect(x.execute(c.Ctx, c), "")
	})
	runAfter(t, "a decommission plans again", reassign(2, 1), func(c *fake.Cluster) {
		x := testRun{moves: newMoves(ids{1, 2}, ids{1, 4}), leaving: ids{2}, polled: finish}
		c.Expect(x.execute(c.Ctx, c), "")
		c.ExpectReplicas(3, 1)
	})
}

func TestBatchChoosesTheDiskThatHasSpaceNow(t *testing.T) {
	runAfter(t, "unequal", func(s *fake.State) { s.Free[3] = [2]int64{1000, 5000} }, func(c *fake.Cluster) {
		x := testRun{moves: newMoves(ids{1, 2}, ids{1, 3}), polled: finish}
		c.Expect(x.execute(c.Ctx, c), "")
		expectChosen(c, "/b")
	})
}

func expectChosen(c *fake.Cluster, want string) {
	c.Helper()
	c.Do(func(s *fake.State) {
		if got := s.Chosen[balance.Replica{ID: s.T.ID, Broker: 3}]; got != want {
			c.Errorf("the disk %q was requested, want %q", got, want)
		}
	})
}

func TestDecommissionEndsWellIfItsGoalIsReachedInAnotherWay(t *testing.T) {
	for name, x := range map[string]struct {
		polled change
		want   ids
	}{
		"someone chooses another target": {func(s *fake.State) {
			if slices.Contains(s.T.Adding, 4) {
				finish(s)
			} else {
				fake.Reassign(&s.T, 1, 4)
			}
		}, ids{1, 4}},
		"the target dies": {func(s *fake.State) {
			s.Fenced = ids{3}
			if slices.Contains(s.T.Adding, 4) {
				finish(s)
			}
		}, ids{1, 4}},
		"the target restarts": {func(s *fake.State) {
			if s.Fenced != nil {
				finish(s)
			}
			s.Fenced = ids{3}
		}, ids{1, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			fake.Run(t, func(c *fake.Cluster) {
				run := testRun{moves: newMoves(ids{1, 2}, ids{1, 3}), leaving: ids{2}, polled: x.polled}
				c.Expect(run.execute(c.Ctx, c), "")
				c.ExpectReplicas(x.want...)
				expectNoThrottles(c)
			})
		})
	}
}

func TestDecommissionWaitsForSomeoneElsesMoveOffItsBroker(t *testing.T) {
	runAfter(t, "it ends", reassign(1, 4), func(c *fake.Cluster) {
		x := testRun{leaving: ids{2}, polled: finish}
		c.Expect(x.execute(c.Ctx, c), "")
		c.ExpectReplicas(1, 4)
	})
	runAfter(t, "it is blocked", reassign(1, 4), func(c *fake.Cluster) {
		x := testRun{leaving: ids{2}, polled: func(s *fake.State) { s.Fenced = ids{4} }}
		c.Expect(x.execute(c.Ctx, c), "someone else's move of t-0 waits, because broker 4 is down")
		c.ExpectReplicas(1, 4, 2)
		expectNoThrottles(c)
	})
}

func TestRunStopsAndLeavesNothing(t *testing.T) {
	for want, polled := range map[string]change{
		"someone else has cancelled":                         reassign(),
		"t-0 was cancelled, because broker 3 is down":        func(s *fake.State) { s.Fenced = ids{3} },
		"t-0 was cancelled, because /a of broker 3 is full":  func(s *fake.State) { s.Free[3] = [2]int64{} },
		"because /a of broker 3 has only 5 B free for the r": func(s *fake.State) { s.Free[3] = [2]int64{5, 5} },
	} {
		fake.Run(t, func(c *fake.Cluster) {
			x := testRun{moves: newMoves(ids{1, 2}, ids{3, 2}), polled: polled}
			c.Expect(x.execute(c.Ctx, c), want)
			c.ExpectReplicas(1, 2)
			expectNoThrottles(c)
		})
	}
}

func TestSlowMoveIsNamedButNotGivenUp(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		end := time.Now().Add(3 * retryTimeout)
		x := testRun{moves: newMoves(ids{1, 2}, ids{1, 3})}
		x.polled = func(s *fake.State) {
			if time.Now().After(end) {
				finish(s)
			}
		}
		c.Expect(x.execute(c.Ctx, c), "")
		x.expectPrinted(c, "t-0 waits, because nothing was copied for")
		c.ExpectReplicas(1, 3)
	})
}

func TestCancellationLiftsItsCordonBeforeItRestoresTheOrder(t *testing.T) {
	// The fake reports only the configs that are set.
	runAfter(t, "as on Apache Kafka", set("1", cordonKey, "/b"), func(c *fake.Cluster) {
		c.Do(func(s *fake.State) { s.RefusesCordoned = true })
		ctx, interrupt := context.WithCancel(c.Ctx)
		defer interrupt()
		x := testRun{moves: newMoves(ids{1, 2}, ids{3, 2}), leaving: ids{1}}
		x.polled = func(*fake.State) { interrupt() }
		c.Expect(x.execute(ctx, c), context.Canceled.Error())
		c.ExpectReplicas(1, 2)
		expectNoThrottles(c)
		x.expectPrinted(c, "cordon of broker 1 is lifted")
		c.Do(func(s *fake.State) { expectText(c, []string{s.Configs["1"][cordonKey]}, "/b") })
	})
}

func TestCancellationOnlyHintsIfTheOrderIsRefused(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		ctx, interrupt := context.WithCancel(c.Ctx)
		defer interrupt()
		x := testRun{moves: newMoves(ids{1, 2}, ids{3, 2})}
		x.polled = func(s *fake.State) {
			s.RefusesCordoned, s.Configs["1"][cordonKey] = true, "*"
			interrupt()
		}
		c.Expect(x.execute(ctx, c), context.Canceled.Error())
		c.ExpectReplicas(2, 1)
		x.expectPrinted(c, "weir move leader chooses it")
		expectNoThrottles(c)
	})
}

func TestMoveThatCannotBeCancelledKeepsItsThrottleOutsideTheRun(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		c.Do(beginRebalance)
		c.Do(func(s *fake.State) { s.T.Leader, s.T.ISR = 3, ids{3} })
		err := CancelRun(c.Ctx, c.Client, "", Observer{})
		c.Expect(err, "that move goes on with its throttle")
		left := mustList(c)
		if len(left) != 1 || left[0].StartedBy != byMove || left[0].Rate != balance.DefaultRate {
			t.Fatalf("%+v", left)
		}
		c.Do(finish)
		c.Expect(Wait(c.Ctx, c.Client, nil), "")
		expectNoThrottles(c)
	})
}

func TestOldKafkaGetsARateOnEachBroker(t *testing.T) {
	expectRateAndFinish := func(s *fake.State) {
		sent, received := s.Configs["1"][balance.LeaderSide.RateKey()], s.Configs["3"][balance.FollowerSide.RateKey()]
		if sent != "1000" || received != "7" {
			t.Errorf("the configs are %v", s.Configs)
		}
		finish(s)
	}
	for name, start := range map[string]func(*fake.Cluster) error{
		"a run": func(c *fake.Cluster) error {
			x := testRun{moves: newMoves(ids{1, 2}, ids{1, 3}), polled: expectRateAndFinish}
			return x.execute(c.Ctx, c)
		},
		"weir move": func(c *fake.Cluster) error {
			return planCopy("t", 1, 3).Run(c.Ctx, c.Client, func(moves []Running) {
				if len(moves) > 0 {
					c.Do(expectRateAndFinish)
				}
			})
		},
	} {
		runAfter(t, name, set("3", balance.FollowerSide.RateKey(), "7"), func(c *fake.Cluster) {
			c.Do(func(s *fake.State) { s.OldKafka = true })
			c.Expect(start(c), "")
			expectNoThrottles(c)
			c.ExpectConfigs("1", 0)
			c.ExpectConfigs("3", 1)
		})
	}
}

func TestOldKafkaShowsAndChangesTheRateThatApplies(t *testing.T) {
	runAfter(t, "old", func(s *fake.State) { s.OldKafka = true }, func(c *fake.Cluster) {
		c.Do(beginRebalance) // without rates on the brokers
		c.Do(set("", balance.LeaderSide.RateKey(), "5"))
		expectRate(c, 0)
		c.Expect(RateChange{Rate: 7}.Apply(c.Ctx, c.Client), "")
		expectRate(c, 7)
		c.Expect(Cancel(c.Ctx, c.Client, mustList(c)), "")
		c.ExpectConfigs("1", 0)
		c.ExpectConfigs("3", 0)
	})
}

func TestSilentBrokersMovesStayListed(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		mustStart(c, planDisk("t"))
		mustStart(c, planCopy("u", 1, 3))
		c.Do(func(s *fake.State) { s.Fenced = ids{2} })
		l, err := List(c.Ctx, c.Client)
		c.Expect(err, "")
		expectText(c, []string{l.ExplainGaps()}, "no response from broker 2")
		if len(l.Moves) != 2 || l.Moves[0].ToDir != "/b" ||
			l.Moves[0].Problem != "broker 2 is down or fenced (weir doctor shows why)" {
			t.Fatalf("%+v", l)
		}
		c.Expect(Cancel(c.Ctx, c.Client, l.Moves), "it goes on when the broker returns")
		c.Do(func(s *fake.State) { s.Fenced = nil })
		if left := mustList(c); len(left) != 1 || left[0].Topic != "t" || left[0].Rate != 1000 {
			t.Errorf("%+v", left)
		}
	})
}

func TestListNeedsNoRightOnAMovingTopic(t *testing.T) {
	runAfter(t, "hidden", reassign(1, 3), func(c *fake.Cluster) {
		c.Do(deny("t", describe, describeConfigs))
		if moves := mustList(c); len(moves) != 1 || moves[0].Problem != "" {
			t.Errorf("%+v", moves)
		}
	})
}

func TestStartKeepsLeadersIfThePlanSaysSo(t *testing.T) {
	runAfter(t, "new leader", func(s *fake.State) { s.T.Leader = 2 }, func(c *fake.Cluster) {
		c.Expect(Plan{Moves: newMoves(ids{1, 2}, ids{1}), KeepsLeaders: true}.Start(c.Ctx, c.Client), "has changed")
	})
}

func TestUnknowableDrainsAreAskedForOnce(t *testing.T) {
	for _, hide := range []change{func(s *fake.State) { s.NoDrains = true }, deny("", describeConfigs)} {
		fake.Run(t, func(c *fake.Cluster) {
			e := newEngine(c.Client)
			c.Do(hide)
			c.Expect(e.readDrains(c.Ctx), "")
			c.Do(func(s *fake.State) { s.Sick = ids{1, 2, 3, 4} })
			c.Expect(e.readDrains(c.Ctx), "")
		})
	}
}

func TestElectionGivesWayToANewDrain(t *testing.T) {
	drain := before(kmsg.ElectLeaders, func(s *fake.State) { s.Drained = ids{2} })
	runAfter(t, "a run", drain, func(c *fake.Cluster) {
		x := testRun{moves: newMoves(ids{1, 2}, ids{2, 1})}
		c.Expect(x.execute(c.Ctx, c), "")
	})
	runAfter(t, "weir move", drain, func(c *fake.Cluster) { mustStart(c, planCopy("t", 2, 1)) })
}

func TestElectionSkipsADeletedTopicAndADrainedBroker(t *testing.T) {
	runAfter(t, "deleted", func(s *fake.State) { delete(s.Configs, "t") }, func(c *fake.Cluster) {
		c.Expect(newEngine(c.Client).elect(c.Ctx, newMoves(ids{1}, ids{2})), "")
	})
	p := balance.Partition{Leader: 1, Replicas: ids{3, 1}, ISR: ids{3, 1}}
	if needsElection(p, ids{3}) || !needsElection(p, ids{2}) {
		t.Error("the election does not depend on the drain of the first replica")
	}
}

func TestRevertReordersOnlyTheOldAndRegisteredReplicas(t *testing.T) {
	for _, x := range []struct{ now, from, want ids }{
		{ids{1, 3}, ids{3, 1}, ids{3, 1}},
		{ids{1, 77}, ids{77, 1}, ids{1, 77}},
		{ids{1, 2}, ids{3, 1}, ids{1, 2}},
	} {
		fake.Run(t, func(c *fake.Cluster) {
			c.Do(func(s *fake.State) { s.T.Replicas, s.T.ISR = x.now, ids{1} })
			c.Expect(newEngine(c.Client).revert(c.Ctx, Plan{Moves: newMoves(x.from, ids{1, 4})}), "")
			c.ExpectReplicas(x.want...)
		})
	}
}

func TestStepsWithoutMovesSendNothing(t *testing.T) {
	var e Engine // it has no client
	ctx := t.Context()
	_, readErr := e.readConfigs(ctx)
	err := errors.Join(readErr, e.reassign(ctx, nil), e.cancelReassignments(ctx, nil), e.elect(ctx, nil))
	if err != nil {
		t.Error(err)
	}
}

func TestETALeavesOutTheBurstAtTheStartOfAThrottle(t *testing.T) {
	var m Meter
	measure := func(seconds, copied int64) string {
		return m.Measure(time.Unix(seconds, 0), []Running{{Copied: copied, Total: 1000, Rate: 10}}).Text
	}
	measure(1, 0)
	if text := measure(2, 500); strings.Contains(text, "ETA") {
		t.Error(text)
	}
	if text := measure(22, 700); !strings.Contains(text, "10 B/s, ETA 30s") {
		t.Error(text)
	}
}

func TestReplicaGetsAMomentToOpen(t *testing.T) {
	var w Watch
	for _, age := range []time.Duration{0, lagTimeout - 1, lagTimeout} {
		moves := []Running{{Problem: "broker 3 " + notOpened}}
		w.Check(time.Unix(1, 0).Add(age), moves)
		if isNamed := moves[0].Problem != ""; isNamed != (age == lagTimeout) {
			t.Errorf("after %v: %q", age, moves[0].Problem)
		}
	}
}

func TestStalledCopyIsNamedInsteadOfAnETA(t *testing.T) {
	var m Meter
	now := time.Unix(1, 0)
	for _, step := range []struct {
		copied, total int64
		want          string
	}{
		{0, 1000, "moves: 1 running; 0 B of 1 kB copied"},
		{400, 1000, "ETA 45s"},
		{400, 1000, "t-0 waits, because nothing was copied for 30s, at a throttle of 9 B/s"},
		{500, 1000, "ETA"},
		{600, 1200, "t-0 waits, because producers write faster than it is copied"},
		{0, 1200, "0 B of 1.2 kB copied"}, // it has begun again
	} {
		moves := []Running{{Partition: balance.ID{Topic: "t"}, Copied: step.copied, Total: step.total, Rate: 9}}
		text := m.Measure(now, moves).Text
		mustWait := strings.Contains(step.want, "waits")
		if !strings.Contains(text, step.want) || strings.Contains(text, "waits") != mustWait {
			t.Errorf("%+v: %s", step, text)
		}
		now = now.Add(stallTimeout)
	}
}
