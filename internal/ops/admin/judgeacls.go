package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
)

// ACLRisks holds the risks of a change by the ACLs that cause them.
type ACLRisks map[acl.Entry][]Risk

// List returns the risks without repetitions, the gravest first.
func (all ACLRisks) List() (risks []Risk) {
	for _, some := range all {
		risks = append(risks, some...)
	}
	slices.SortFunc(risks, func(a, b Risk) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Text, b.Text))
	})
	return slices.Compact(risks)
}

// JudgeACLs judges adding and removing ACLs, by the rules of the standard authorizer.
func (j Judge) JudgeACLs(current, add, remove []acl.Entry) ACLRisks {
	risks := ACLRisks{}
	if len(add)+len(remove) == 0 {
		return risks
	}
	c := newACLChange(current, add, remove)
	for _, e := range add {
		risks[e] = j.judgeAddedACL(c, e)
	}
	for _, e := range remove {
		risks[e] = j.judgeRemovedACL(c, e)
	}
	if !slices.ContainsFunc(c.changed, concernsNodes) {
		return risks
	}
	for _, judge := range []func(aclChange) (Risk, loss){j.judgeNodeRights, j.judgeCallerRights} {
		if risk, lost := judge(c); lost.isFound() {
			cause := c.findCause(lost)
			risks[cause] = append(risks[cause], risk)
		}
	}
	return risks
}

const (
	opensToAll  = "This gives access to every client, even one that has not logged in."
	closesToAll = "This can take access from every client but the super users."
	ifOpen      = "With " + openSetting + "=true, "
)

func (j Judge) judgeAddedACL(c aclChange, e acl.Entry) (risks []Risk) {
	switch {
	case e.Principal != everyUser:
	case isDeny(e):
		risks = append(risks, Risk{RiskClosesToAll, closesToAll})
	default:
		risks = append(risks, Risk{RiskOpensToAll, opensToAll})
	}
	if isDeny(e) {
		for _, mistake := range LikelyACLMistakes(e, "choose a prefix", "give each topic its own ACL") {
			risks = append(risks, Risk{RiskUselessDeny, "This may deny nothing: " + mistake + "."})
		}
	}
	if !hasACLs(c.before, e) && j.settings().seemsOpen() {
		risks = append(risks, Risk{RiskFirstACL, ifOpen + "a resource's first ACL closes it to all other clients."})
	}
	return risks
}

func (j Judge) judgeRemovedACL(c aclChange, e acl.Entry) (risks []Risk) {
	switch {
	case e.Principal != everyUser:
	case isDeny(e):
		risks = append(risks, Risk{RiskOpensToAll, opensToAll})
	default:
		risks = append(risks, Risk{RiskClosesToAll, closesToAll})
	}
	if isDeny(e) {
		risks = append(risks, Risk{RiskLiftsDeny, "Without this DENY, other ACLs can allow these requests."})
	}
	if !hasACLs(c.after, e) && !j.settings().DeniesByDefault {
		text := ifOpen + "deleting a resource's last ACL opens it to everyone."
		if doubt := j.settings().Doubt; doubt != "" {
			text += " That may apply here (" + doubt + ")."
		}
		risks = append(risks, Risk{RiskLastACL, text})
	}
	return risks
}

// judgeCallerRights assumes that the caller is no super user.
func (j Judge) judgeCallerRights(c aclChange) (Risk, loss) {
	find := func(rules acl.Policy) loss {
		return c.findLoss(j.Caller, rules, right{},
			onCluster(kmsg.ACLOperationAlter), onCluster(kmsg.ACLOperationDescribe))
	}
	lost := find(acl.Policy{})
	if !lost.isFound() {
		lost = find(acl.Policy{AllowIfNoACL: true})
		if lost.isFound() && j.settings().DeniesByDefault {
			return Risk{}, loss{}
		}
	}
	text := "Unless you are a super user, you would lose the right to list or change ACLs, and could not undo this."
	if j.Caller == "" {
		text = "A principal would lose the right to list or change ACLs. If it is yours, you could not undo this."
	}
	return Risk{RiskLocksOutCaller, text}, lost
}

// judgeNodeRights returns the gravest loss that a node may suffer.
func (j Judge) judgeNodeRights(c aclChange) (worst Risk, worstLoss loss) {
	note := func(lost loss, who string, isLikely bool) {
		if !lost.isFound() {
			return
		}
		text := fmt.Sprintf("%s would lose %s, ", who, lost.right)
		risk := Risk{RiskAffectsNodes, text + "which some of their work needs."}
		if lost.right == clusterAction() {
			risk.Text = text + "and then refuse each other until they restart as super users. " +
				"To prevent that, allow them this right first."
			if isLikely {
				risk = j.logins().gradeLockout(risk.Text)
			}
		}
		if !worstLoss.isFound() || risk.Kind < worst.Kind {
			worst, worstLoss = risk, lost
		}
	}
	for _, rules := range []acl.Policy{{}, {AllowIfNoACL: true}} {
		anybody := c.findNodeLoss("", rules)
		if !anybody.isFound() || rules.AllowIfNoACL && j.settings().DeniesByDefault {
			continue
		}
		for _, login := range j.logins().Known {
			if login.IsSuperUser {
				continue
			}
			lost := anybody // a token's groups are unknown
			if who, _ := principal.Parse(login.Principal); login.Mechanism != "OAUTHBEARER" {
				lost = c.findNodeLoss(who.Name, rules)
			}
			note(lost, "The nodes, as "+login.Principal+",", true)
		}
		if j.logins().IsComplete {
			continue
		}
		// It is unlikely that only the nodes that cannot be read are open.
		isLikely := !rules.AllowIfNoACL || j.settings().seemsOpen()
		// Where there are super users, the nodes are usually among them. Apache Kafka's controllers have to be.
		isLikely = isLikely && (c.isAimedAtNodes || !j.settings().HasSuperUsers)
		condition := "If not"
		if !strings.HasSuffix(anybody.who, unnamed) {
			condition = "If they are none and act as " + anybody.who
		}
		note(anybody, "It is unknown whether the nodes are super users. "+condition+", they", isLikely)
	}
	return worst, worstLoss
}
