package admin

import (
	"testing"

	"weir/internal/common/security/acl"
)

func TestRisksOfSettingsAndQuotas(t *testing.T) {
	checkKinds(t, "a shorter retention", JudgeSetting("retention.ms", "9", new("5")), RiskDeletesRecords)
	checkKinds(t, "a longer one", JudgeSetting("retention.ms", "5", new("9")))
	checkKinds(t, "a default quota", JudgeQuota(map[string]*string{"user": nil}), RiskLimitsAll)
	checkKinds(t, "a user's quota", JudgeQuota(map[string]*string{"user": new("a")}))
}

func TestWhatTheJudgeCannotReadIsARisk(t *testing.T) {
	superUsers := newLogins(acl.NodeLogin{Principal: "User:node", IsSuperUser: true})
	j := newJudge("me", NodeSettings{IsRead: true}, superUsers) // the unread nodes may be open
	checkKinds(t, "the last ACL", judgeText(j, "", "", "ALLOW a READ t"), RiskLastACL)
	checkKinds(t, "the cluster's first ACL", judgeText(j, "", "ALLOW you ALTER", ""), RiskLocksOutCaller)
}

func TestCallerNeedsBothRightsOnTheCluster(t *testing.T) {
	superUsers := newLogins(acl.NodeLogin{Principal: "User:node", IsSuperUser: true})
	j := newJudge("me", NodeSettings{IsRead: true, DeniesByDefault: true}, superUsers)
	for _, denial := range []string{"DENY me ALTER", "DENY me DESCRIBE"} {
		checkKinds(t, denial, judgeText(j, "ALLOW me ALL", denial, ""), RiskLocksOutCaller)
	}
}

func TestGravestLossOfAnyNodeCounts(t *testing.T) {
	logins := NodeLogins{Known: []acl.NodeLogin{{Principal: "User:a"}, {Principal: "User:b"}}, IsComplete: true}
	j := newJudge("me", NodeSettings{IsRead: true, DeniesByDefault: true}, logins)
	risks := judgeText(j, "ALLOW a ALL; ALLOW b ALL", "DENY a DESCRIBE_CONFIGS; DENY b CLUSTER_ACTION", "")
	checkKinds(t, "two logins", risks, RiskStopsCluster)
}

func TestSettingsThatStopWrites(t *testing.T) {
	checkKinds(t, "the brokers' limit", JudgeSetting("message.max.bytes", "1048588", new("1")), RiskStopsWrites)
	checkKinds(t, "a small limit that works", JudgeSetting("max.message.bytes", "1048588", new("1000")))
	checkKinds(t, "the same limit", JudgeSetting("max.message.bytes", "10", new("10")))
	checkKinds(t, "a reset", JudgeSetting("max.message.bytes", "10", nil))
	checkKinds(t, "no spare replica", JudgeMinimum(3, "2", new("3")), RiskStopsWrites)
	checkKinds(t, "a spare replica", JudgeMinimum(3, "1", new("2")))
	checkKinds(t, "a single replica", JudgeMinimum(1, "1", new("2")))
}
