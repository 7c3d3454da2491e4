package group

import (
	"strings"
	"testing"
)

// expectOutput runs a script, and checks that its output has some texts.
func (s *sim) expectOutput(t *testing.T, script string, texts ...string) {
	t.Helper()
	got := s.runScript(t, script)
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("%q lacks %q:\n%s", script, text, got)
		}
	}
	if err := s.checkConsumers(); err != nil {
		t.Errorf("after %q: %v", script, err)
	}
}

// startClassic returns a coordinator with a topic of two partitions, after a script.
func startClassic(t *testing.T, script string) *sim {
	s := newSim()
	s.config.Classic.MaxSize, s.config.Consumer.MaxSize = 9, 9
	s.runScript(t, "topic t partitions=2; "+script)
	return s
}

func TestUpgradeInTheFirstRebalance(t *testing.T) {
	s := startClassic(t, "join a v=3")
	s.expectOutput(t, "beat n topics=t", "a: join REBALANCE_IN_PROGRESS", "n: beat ok epoch 2,")

	// Nothing but the upgrade raises the epoch here, and 0 would mean that the member has yet to join.
	s = startClassic(t, "join a v=3 topics=missing")
	s.expectOutput(t, "beat n regex=nothing", "n: beat ok epoch 1,")
}

func TestUpgradeWithAMemberThatLacksTheChosenProtocol(t *testing.T) {
	s := startClassic(t, "join a v=3 protocols=range,sticky; after 3s; sync a assign=a:@t/0/1")
	s.expectOutput(t, "join b v=3 protocols=sticky; beat n topics=t", "n: beat ok")
}

func TestUpgradeKeepsTheChosenProtocolForSyncGroup(t *testing.T) {
	const joined = "join a v=3 protocols=range,sticky; join b v=3 protocols=sticky; after 6s; beat n topics=t"
	s := startClassic(t, joined)
	s.expectOutput(t, "sync a protocol=sticky", "a: sync REBALANCE_IN_PROGRESS")
	s.expectOutput(t, "sync a protocol=range", "a: sync INCONSISTENT_GROUP_PROTOCOL")
}

func TestUpgradeGivesAwayNoPartitionThatIsStillRead(t *testing.T) {
	const secondGeneration = "join a v=3; after 3s; sync a assign=a:@t/0/1; join b v=3 topics=other; "
	for name, script := range map[string]string{
		"a rebalance ends before its assignment": "join a v=3; join c v=3 topics=other",
		"a cooperative assignor withholds them":  "join a v=3 own=t:0/1; sync a",
	} {
		t.Run(name, func(t *testing.T) {
			s := startClassic(t, secondGeneration+script)
			s.expectOutput(t, "beat n topics=t; beat n own=none", "every 5000: nothing", "every 5000: as before")
			s.expectOutput(t, "heartbeat a", "a: heartbeat REBALANCE_IN_PROGRESS")
			s.expectOutput(t, "join a v=3 own=none; beat n own=none", "every 5000: t:")
		})
	}
}

func TestUpgradeComputesTargetsUnlessEachPartitionHasOneOwner(t *testing.T) {
	for name, c := range map[string]struct{ owned, assigned, want string }{
		"settled":           {"none", "a:@t/0,b:@t/1", "n: beat ok epoch 1,"},
		"an old report":     {"t:0", "a:@t/0,b:@t/1", "n: beat ok epoch 1,"},
		"listed twice":      {"none", "a:@t/0/0,b:@t/1", "n: beat ok epoch 1,"},
		"assigned twice":    {"none", "a:@t/0,b:@t/0/1", "n: beat ok epoch 2,"},
		"assigned to none":  {"none", "a:@t/0", "n: beat ok epoch 2,"},
		"awaits revocation": {"t:1", "a:@t/0", "n: beat ok epoch 2,"},
	} {
		t.Run(name, func(t *testing.T) {
			s := startClassic(t, "join a instance=i; join b v=3 own="+c.owned+"; after 6s")
			s.runScript(t, "sync a assign=("+c.assigned+")")
			s.expectOutput(t, "beat n topics=t instance=i", c.want)
		})
	}
}

func TestRebalancingClassicGroupDescribesNoAssignments(t *testing.T) {
	s := startClassic(t, "join a v=3; after 3s; sync a assign=a:all")
	s.expectOutput(t, "describe g", `assignment "all"`)
	if got := s.runScript(t, "join b v=3; describe g"); strings.Count(got, `assignment ""`) != 2 {
		t.Errorf("during a rebalance:\n%s", got)
	}
}

func TestOnlyItsHolderJoinsAgainWithAnInstanceInUse(t *testing.T) {
	s := startClassic(t, "beat a topics=t instance=i")
	const want = "a: beat ok epoch 2, every 5000: t:0,1\n"
	if got := s.runScript(t, "beat a epoch=0 topics=t instance=i"); got != want {
		t.Errorf("the repeated join gives:\n%s", got)
	}
	s.expectOutput(t, "beat b topics=t instance=i", "b: beat UNRELEASED_INSTANCE_ID")
}

func TestEarlierAssignorWinsATie(t *testing.T) {
	for _, order := range [][]string{{"uniform", "range"}, {"range", "uniform"}} {
		s := startClassic(t, "beat a topics=t assignor=range; beat b topics=t assignor=uniform")
		s.config.Consumer.Assignors = order
		s.expectOutput(t, "describe-consumers g", "assignor "+order[0])
	}
}
