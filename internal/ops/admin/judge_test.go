package admin

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/security/acl"
)

// parseACLs reads "PERMISSION USER OPERATION [TOPIC|- [HOST]]", separated by semicolons. Without a topic, the
// resource is the cluster.
func parseACLs(lines string) (entries []acl.Entry) {
	for line := range strings.SplitSeq(lines, ";") {
		f := strings.Fields(line)
		if len(f) == 0 {
			continue
		}
		b := Binding{
			PermissionType: f[0], Principal: "User:" + f[1], Operation: f[2],
			ResourceType: "CLUSTER", Name: acl.ClusterName, PatternType: "LITERAL", Host: "*",
		}
		if len(f) > 3 && f[3] != "-" {
			b.ResourceType, b.Name = "TOPIC", f[3]
		}
		if prefix, ok := strings.CutSuffix(b.Name, "…"); ok {
			b.Name, b.PatternType = prefix, "PREFIXED"
		}
		if strings.Contains(f[1], ":") {
			b.Principal = f[1]
		}
		if len(f) > 4 {
			b.Host = f[4]
		}
		entries = append(entries, b.Entry())
	}
	return entries
}

func newJudge(caller string, settings NodeSettings, logins NodeLogins) Judge {
	return Judge{
		Caller:       caller,
		ReadSettings: func() NodeSettings { return settings },
		ReadLogins:   func() NodeLogins { return logins },
	}
}

func newLogins(login acl.NodeLogin) NodeLogins {
	return NodeLogins{Known: []acl.NodeLogin{login}, IsComplete: true}
}

func checkKinds(t *testing.T, name string, risks []Risk, want ...RiskKind) {
	t.Helper()
	if !slices.EqualFunc(risks, want, func(r Risk, kind RiskKind) bool { return r.Kind == kind }) {
		t.Errorf("%s: got %v, want the kinds %v", name, risks, want)
	}
}

func judgeText(j Judge, stay, add, remove string) []Risk {
	return j.JudgeACLs(parseACLs(stay+";"+remove), parseACLs(add), parseACLs(remove)).List()
}

type kinds = []RiskKind

func TestRisksOfACLsForClients(t *testing.T) {
	const mine, theirs, reader = "ALLOW me ALTER;", "ALLOW you ALTER;", "ALLOW a READ t;"
	for name, c := range map[string]struct {
		stay, add, remove, user string
		want                    kinds
	}{
		"a further reader":          {reader, "ALLOW b READ t", "", "me", nil},
		"a first reader":            {reader, "ALLOW a READ u", "", "me", kinds{RiskFirstACL}},
		"below a prefix":            {"ALLOW a READ t…", "ALLOW b READ tu", "", "me", nil},
		"a prefix beside its name":  {reader, "ALLOW a READ t…", "", "me", kinds{RiskFirstACL}},
		"the last reader":           {"", "", reader, "me", kinds{RiskLastACL}},
		"the last but for *":        {"ALLOW b READ *", "", reader, "me", nil},
		"a replacement":             {"", "ALLOW b READ t", reader, "me", nil},
		"allow all":                 {reader, "ALLOW * READ t", "", "me", kinds{RiskOpensToAll}},
		"no longer deny all":        {reader, "", "DENY * READ t", "me", kinds{RiskOpensToAll, RiskLiftsDeny}},
		"no longer allow all":       {reader, "", "ALLOW * READ t", "me", kinds{RiskClosesToAll}},
		"a DENY for nobody":         {reader, "DENY b* READ t", "", "me", kinds{RiskUselessDeny}},
		"my own right":              {theirs, "", mine, "me", kinds{RiskLocksOutCaller}},
		"one of my two rights":      {"ALLOW me ALL", "", mine, "me", nil},
		"another's right":           {mine, "", theirs, "me", nil},
		"perhaps my right":          {mine, "", theirs, "", kinds{RiskLocksOutCaller}},
		"the cluster's first":       {"", theirs, "", "me", kinds{RiskLocksOutCaller, RiskFirstACL}},
		"the cluster's first, mine": {"", mine, "", "me", kinds{RiskFirstACL}},
		"deny all from one host": {
			mine, "DENY * ALL - 10.0.0.1", "", "me", kinds{RiskLocksOutCaller, RiskClosesToAll},
		},
		"deny me from a range":     {mine, "DENY me ALL - 10.0.0.0/8", "", "me", kinds{RiskLocksOutCaller}},
		"perhaps my group":         {mine, "DENY Group:g ALL", "", "", kinds{RiskLocksOutCaller}},
		"perhaps my group's right": {mine, "", "ALLOW Group:g ALTER", "", kinds{RiskLocksOutCaller}},
		"I have no groups":         {mine, "DENY Group:g ALL", "", "me", nil},
	} {
		superUsers := newLogins(acl.NodeLogin{Principal: "User:node", IsSuperUser: true})
		j := newJudge(c.user, NodeSettings{IsRead: true, MayBeOpen: true}, superUsers)
		checkKinds(t, name, judgeText(j, c.stay, c.add, c.remove), c.want...)
	}
}

func TestFirstAndLastACLsAreHarmlessWhereAccessIsDeniedByDefault(t *testing.T) {
	j := newJudge("me", NodeSettings{IsRead: true, DeniesByDefault: true}, NodeLogins{})
	checkKinds(t, "first", judgeText(j, "", "ALLOW a DESCRIBE; ALLOW a READ t", ""))
	checkKinds(t, "last", judgeText(j, "", "", "ALLOW a READ t"))
}

func TestRisksOfACLsForNodes(t *testing.T) {
	open, closed := NodeSettings{IsRead: true, MayBeOpen: true}, NodeSettings{IsRead: true, DeniesByDefault: true}
	partlyRead := NodeSettings{IsRead: true}
	usual := NodeSettings{IsRead: true, MayBeOpen: true, HasSuperUsers: true}
	plain, unknown := newLogins(acl.NodeLogin{Principal: "User:node"}), NodeLogins{}
	super := newLogins(acl.NodeLogin{Principal: "User:node", IsSuperUser: true})
	token := newLogins(acl.NodeLogin{Principal: "User:node", Mechanism: "OAUTHBEARER"})
	alone := NodeLogins{Known: plain.Known, IsComplete: true, IsAlone: true}
	const first, node, ops = "ALLOW dashboard DESCRIBE;", "ALLOW node ALL;", "ALLOW ops ALL;"
	stops, affects := kinds{RiskStopsCluster}, kinds{RiskAffectsNodes}
	for name, c := range map[string]struct {
		settings          NodeSettings
		logins            NodeLogins
		stay, add, remove string
		want              kinds
	}{
		"the first ACL":                {open, plain, "", first, "", stops},
		"… with the nodes' own":        {open, plain, "", first + node, "", nil},
		"… with too little for them":   {open, plain, "", "ALLOW node CLUSTER_ACTION", "", affects},
		"… and a single node":          {open, alone, "", first, "", affects},
		"… and super users":            {open, super, "", first, "", nil},
		"… and unknown logins":         {open, unknown, "", first, "", stops},
		"… and unknown super users":    {usual, unknown, "", first, "", affects},
		"… and other super users":      {usual, plain, "", first, "", stops},
		"… and nothing readable":       {NodeSettings{}, unknown, "", first, "", stops},
		"… and an unread controller":   {partlyRead, unknown, "", first, "", affects},
		"… and an open controller":     {partlyRead, plain, "", first, "", stops},
		"… where none is open":         {closed, unknown, "", first, "", nil},
		"the second ACL":               {open, plain, node, first, "", nil},
		"the nodes' ACL":               {closed, plain, ops, "", node, stops},
		"… if they are super users":    {closed, super, ops, "", node, nil},
		"… if another one remains":     {closed, plain, "ALLOW * ALL", "", node, nil},
		"another's ACL":                {closed, plain, node, "", ops, nil},
		"… who may be a node":          {closed, unknown, node, "", ops, stops},
		"… beside super users":         {usual, unknown, node, "", ops, affects},
		"… with a node's own right":    {usual, unknown, ops, "", "ALLOW node CLUSTER_ACTION", stops},
		"… or a DENY of that right":    {usual, unknown, node, "DENY node CLUSTER_ACTION", "", stops},
		"… who cannot be one":          {closed, unknown, node, "", first, nil},
		"a DENY":                       {closed, plain, node, "DENY node CLUSTER_ACTION", "", stops},
		"a DENY for all from one host": {closed, plain, node, "DENY * CLUSTER_ACTION - 10.0.0.1", "", stops},
		"a DENY for another":           {closed, plain, node, "DENY guest ALL", "", nil},
		"a lesser right":               {closed, plain, node, "DENY node DESCRIBE_CONFIGS", "", affects},
		"reading topics":               {closed, plain, node, "", "ALLOW node READ *", affects},
		"their token's group":          {closed, token, ops, "", "ALLOW Group:nodes ALL", stops},
	} {
		risks := judgeText(newJudge("me", c.settings, c.logins), c.stay, c.add, c.remove)
		checkKinds(t, name, slices.DeleteFunc(risks, func(r Risk) bool { return r.Kind > RiskAffectsNodes }), c.want...)
	}
}

func TestOrdinaryChangesReadNothing(t *testing.T) {
	j := Judge{
		ReadSettings: func() NodeSettings { panic("the settings were read") },
		ReadLogins:   func() NodeLogins { panic("the logins were read") },
	}
	var crowd strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&crowd, "ALLOW u%d DESCRIBE - 10.0.%d.%d; ALLOW u%[1]d READ t%[1]d;", i, i/250, i%250)
	}
	checkKinds(t, "ACLs", judgeText(j, "ALLOW node ALL; ALLOW a READ t…", crowd.String(), "ALLOW b READ t"))
	checkKinds(t, "a new user", j.JudgePasswords("new"))
}

func TestRisksOfPasswords(t *testing.T) {
	const used, other = "SCRAM-SHA-512", "SCRAM-SHA-256"
	scram := NodeSettings{IsRead: true, Mechanisms: []string{used}}
	known := newLogins(acl.NodeLogin{Principal: "User:node", Mechanism: used, IsSuperUser: true})
	for name, c := range map[string]struct {
		settings        NodeSettings
		logins          NodeLogins
		user, mechanism string
		want            kinds
	}{
		"the nodes' user":          {scram, known, "node", used, kinds{RiskEndsLogin, RiskStopsCluster}},
		"its other mechanism":      {NodeSettings{}, known, "node", other, kinds{RiskEndsLogin}},
		"another user":             {scram, known, "app", used, kinds{RiskEndsLogin}},
		"an unknown user of nodes": {scram, NodeLogins{}, "app", used, kinds{RiskEndsLogin, RiskAffectsNodes}},
		"nodes without SCRAM":      {NodeSettings{IsRead: true}, NodeLogins{}, "app", used, kinds{RiskEndsLogin}},
		"nothing readable":         {NodeSettings{}, NodeLogins{}, "app", used, kinds{RiskEndsLogin, RiskAffectsNodes}},
	} {
		checkKinds(t, name, newJudge("", c.settings, c.logins).JudgePasswords(c.user, c.mechanism), c.want...)
	}
}

func TestLoginsAreCompleteOnlyIfEveryNodeIsKnown(t *testing.T) {
	known, unknown := []acl.NodeLogin{{Principal: "User:node"}}, []acl.NodeLogin{{Principal: "User:node"}, {}}
	nodes := nodeList{serving: []int32{1, 2}, others: []int32{9}}
	for name, c := range map[string]struct {
		nodes   nodeList
		reports []acl.NodeLogins
		want    bool
	}{
		"all":                      {nodes, []acl.NodeLogins{{1: known, 9: known}, {2: known, 9: unknown}}, true},
		"a silent broker":          {nodes, []acl.NodeLogins{{1: known, 9: known}}, false},
		"a silent controller":      {nodes, []acl.NodeLogins{{1: known}, {2: known}}, false},
		"a peer that did not tell": {nodes, []acl.NodeLogins{{1: known, 9: known}, {2: unknown}}, false},
		"unlisted nodes":           {nodeList{err: errors.New("refused")}, []acl.NodeLogins{{1: known}}, false},
	} {
		if got := combineLogins(c.nodes, c.reports); got.IsComplete != c.want || !slices.Equal(got.Known, known) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestKeysThatDecideWhoConnects(t *testing.T) {
	for _, key := range []string{
		"max.connections.per.ip", "listeners", "ssl.truststore.location", "sasl.enabled.mechanisms",
		"listener.name.internal.ssl.keystore.location", "listener.name.internal.plain.sasl.jaas.config",
	} {
		checkKinds(t, key, JudgeSetting(key, "", new("x")), RiskCutsOff)
		checkKinds(t, "a reset of "+key, JudgeSetting(key, "x", nil), RiskCutsOff)
	}
	checkKinds(t, "another key", JudgeSetting("num.io.threads", "8", new("9")))
}
