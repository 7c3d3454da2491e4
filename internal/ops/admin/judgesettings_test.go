package admin

import (
	"slices"
	"testing"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
)

// Each risk of the table needs a change here that asks, and whose reversal does not. The values are spelled as only
// brokers read them.
func TestEveryKeyIsJudgedByItsRisk(t *testing.T) {
	lower, off := [2]string{"9000000000", " +٧٠٠٠٠٠٠ "}, [2]string{"TRUE", " False\t"}
	changes := map[config.Risk][2]string{
		config.RiskAge: lower, config.RiskSize: lower, config.RiskTombstones: lower, config.RiskCompaction: lower,
		config.RiskTiering: off, config.RiskObjects: off, config.RiskSync: off, config.RiskCommit: off,
		config.RiskCleanup: {"compact", " delete , compact "}, config.RiskElection: {"false", " True"},
		config.RiskMinimum: {"2", " 3"}, config.RiskRacks: {"2", " 1"},
		config.RiskBatch: {"1000", " 999"}, config.RiskTimestamp: {"1000", " 999"},
		config.RiskAccess: {"a", "b"}, config.RiskNone: {"9", "0"},
	}
	asks := func(key, old, value string) bool {
		risks, _ := Judge{}.JudgeTopicSetting(3, key, old, &value)
		return len(risks) > 0
	}
	for _, k := range slices.Concat(config.Keys(config.ScopeTopic), config.Keys(config.ScopeBroker)) {
		if !k.Dynamic || k.Risk == config.RiskRule { // package setting judges the rules
			continue
		}
		isOfSchemas := k.Risk == config.RiskSchemas
		if isOfSchemas || slices.Contains(config.RequirementKeys(), k.Name) {
			if !isOfSchemas || !slices.Contains(config.RequirementKeys(), k.Name) {
				t.Errorf("%s: the table and JudgeRequirement disagree", k.Name)
			}
			continue
		}
		change, isListed := changes[k.Risk]
		if k.Risk == config.RiskRacks && k.Type == config.TypeBoolean {
			change = off
		}
		if !isListed || asks(k.Name, change[0], change[1]) != (k.Risk != config.RiskNone) {
			t.Errorf("%s with the risk %s is misjudged for %q", k.Name, k.Risk, change)
		}
		if asks(k.Name, change[1], change[0]) != (k.Risk == config.RiskAccess) {
			t.Errorf("%s with the risk %s is misjudged for the reversal of %q", k.Name, k.Risk, change)
		}
	}
}

func TestAResetIsJudgedByTheValueThatItLeadsTo(t *testing.T) {
	for _, x := range []struct {
		replicas  int
		key, old  string
		inherited *string
		want      []RiskKind
	}{
		{2, minISRKey, "1", new("2"), []RiskKind{RiskStopsWrites}},
		{2, minISRKey, "1", new(meaning.BuiltInMinISR), nil},
		{2, minISRKey, "2", new("2"), nil},
		{2, minISRKey, "1", nil, []RiskKind{RiskStopsWrites}},
		{1, minISRKey, "1", nil, nil},
		{3, minISRKey, "1", new(meaning.BuiltInMinISR), nil},
		{3, minISRKey, "2", new("1"), []RiskKind{RiskLosesWrites}},
		{3, "max.message.bytes", "5000", new("10"), []RiskKind{RiskStopsWrites}},
		{3, "retention.ms", "5", new("9"), nil},
		{3, "retention.ms", "5", nil, []RiskKind{RiskDeletesRecords}},
	} {
		judge := Judge{FindDefault: func(string) *string { return x.inherited }}
		risks, _ := judge.JudgeTopicSetting(x.replicas, x.key, x.old, nil)
		checkKinds(t, x.key+" from "+x.old, risks, x.want...)
	}
	checkKinds(t, "the racks", JudgeSetting(config.KeyMinRacks, "2", nil), RiskLosesWrites)
	checkKinds(t, "no racks", JudgeSetting(config.KeyMinRacks, "1", nil))
}

func TestANewTopicIsJudgedWithWhatItInherits(t *testing.T) {
	judge := Judge{
		CountBrokers: func() (int, bool) { return 2, true },
		FindDefault:  func(string) *string { return new("2") },
		FindReplicas: func() int { return 2 },
	}
	with := func(key, value string) map[string]string { return map[string]string{key: value} }
	checkKinds(t, "the replicas", judge.JudgeNewTopic("t", 2, nil), RiskStopsWrites)
	checkKinds(t, "the minimum", judge.JudgeNewTopic("t", -1, with(minISRKey, " 2")), RiskStopsWrites)
	checkKinds(t, "neither", judge.JudgeNewTopic("t", -1, nil))
	checkKinds(t, "a spare replica", judge.JudgeNewTopic("t", 2, with(minISRKey, "1")))
	checkKinds(t, "one copy of three", judge.JudgeNewTopic("t", 3, with(minISRKey, "1")), RiskLosesWrites)
	unclean := with("unclean.leader.election.enable", " True")
	checkKinds(t, "unclean elections", judge.JudgeNewTopic("t", 3, unclean), RiskLosesWrites)
}
