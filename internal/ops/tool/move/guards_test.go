package move

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
	fake "weir/test/harness/fakecluster"
)

type ids = []int32

// unconfirmed is the error of a command that would have asked.
const unconfirmed = "Nothing was changed"

func runSession(t *testing.T, test func(*fake.Cluster, *short.Session)) (printed string) {
	var out strings.Builder
	fake.Run(t, func(c *fake.Cluster) {
		test(c, &short.Session{Env: &cli.Env{Stdout: &out, Stderr: &out}, Client: c.Client})
	})
	return out.String()
}

func moveBoth(s *fake.State) {
	fake.Reassign(&s.T, 3, 4)
	fake.Reassign(&s.U, 3, 4)
}

func TestCommandsNameAMissingRight(t *testing.T) {
	runSession(t, func(c *fake.Cluster, s *short.Session) {
		c.Do(moveBoth)
		c.Do(func(s *fake.State) { s.Deny("u", kmsg.ACLOperationAlterConfigs) })
		c.Expect(Throttle(c.Ctx, s, 1), "lacks ALTER_CONFIGS on topic u")
		c.Do(func(s *fake.State) { s.Deny("", kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationAlter) })
		c.Expect(Throttle(c.Ctx, s, 1), "lacks ALTER_CONFIGS on the cluster")
		c.Expect(Cancel(c.Ctx, s, Selection{}), "lacks ALTER on the cluster")
		c.Do(func(s *fake.State) { s.Deny("", kmsg.ACLOperationDescribe) })
		c.Expect(List(c.Ctx, s), "lacks DESCRIBE on the cluster")
		c.Expect(Wait(c.Ctx, s), "lacks DESCRIBE on the cluster")
	})
}

func TestCommandsNeedNoRightThatTheyCanDoWithout(t *testing.T) {
	runSession(t, func(c *fake.Cluster, s *short.Session) {
		c.Do(func(s *fake.State) {
			s.ToSecond = []balance.Replica{{ID: s.U.ID, Broker: 1}}
			s.Deny("u", kmsg.ACLOperationAlterConfigs)
		})
		c.Expect(Throttle(c.Ctx, s, 1), "")
		c.Do(func(s *fake.State) { s.Deny("", kmsg.ACLOperationDescribeConfigs) })
		c.Expect(Lead(c.Ctx, s, client.Partition{Topic: "t"}, 1), "")
	})
}

func TestCommandsAskAfterAWarning(t *testing.T) {
	printed := runSession(t, func(c *fake.Cluster, s *short.Session) {
		c.Expect(Start(c.Ctx, s, move.Request{Topic: "t", Replicas: 1}, false), unconfirmed)
		c.Do(moveBoth)
		c.Do(func(s *fake.State) {
			s.T.ISR, s.Configs["t"]["min.insync.replicas"] = ids{1, 3}, "2"
			s.Configs["3"][balance.FollowerSide.RateKey()] = "5"
			inRun := []balance.Move{{ID: s.U.ID, From: ids{1, 2}, To: ids{3, 4}}}
			s.Edit(balance.Begin(inRun, func(string) map[string]string { return nil })...)
		})
		c.Expect(Throttle(c.Ctx, s, 1), unconfirmed)
		c.Expect(Cancel(c.Ctx, s, Selection{Topic: "u"}), unconfirmed)
		c.Expect(Cancel(c.Ctx, s, Selection{Topic: "t"}), unconfirmed)
		c.ExpectReplicas(3, 4, 1, 2)
		s.Yes = true
		c.Expect(Cancel(c.Ctx, s, Selection{Topic: "t"}), "")
		c.ExpectReplicas(1, 2)
	})
	if !strings.Contains(printed, "Warning: t-0 will fall below min.insync.replicas") {
		t.Error(printed)
	}
}

func TestCommandsChangeNothingInADryRun(t *testing.T) {
	runSession(t, func(c *fake.Cluster, s *short.Session) {
		c.Expect(Start(c.Ctx, s, move.Request{Topic: "t", To: ids{1, 4}, Rate: 1}, false), "")
		c.Do(func(s *fake.State) { fake.Finish(&s.T) })
		s.DryRun = true
		c.Expect(Lead(c.Ctx, s, client.Partition{Topic: "t"}, 4), cli.Exit(0).Error())
		c.ExpectReplicas(1, 4)
		c.Expect(Lead(c.Ctx, s, client.Partition{Topic: "t"}, 1), "")
		c.ExpectConfigs("t", 2)
	})
}

func TestCancelTakesBackOnlyTheSelection(t *testing.T) {
	for want, which := range map[string]Selection{
		"no partition of":   {Topic: "u"},
		"u-0 is not moving": {Partitions: []client.Partition{{Topic: "u"}}},
	} {
		runSession(t, func(c *fake.Cluster, s *short.Session) {
			c.Do(moveBoth)
			c.Expect(Cancel(c.Ctx, s, which), "")
			c.Expect(Cancel(c.Ctx, s, which), want)
			both := Selection{Partitions: []client.Partition{{Topic: "t"}, {Topic: "u"}}}
			c.Expect(Cancel(c.Ctx, s, both), "u-0 is not moving")
			c.ExpectReplicas(3, 4, 1, 2)
		})
	}
}

func TestEveryWarningOfAMoveNeedsConsent(t *testing.T) {
	printed := runSession(t, func(c *fake.Cluster, s *short.Session) {
		c.Do(func(s *fake.State) {
			s.Configs[""][balance.LeaderSide.RateKey()], s.Configs[""][balance.FollowerSide.RateKey()] = "9", "9"
		})
		c.Expect(Start(c.Ctx, s, move.Request{Topic: "t", To: ids{1, 4}, Rate: 1}, false), unconfirmed)
		c.ExpectReplicas(1, 2)
	})
	if !strings.Contains(printed, "Warning: The copies will be faster") {
		t.Error(printed)
	}
}
