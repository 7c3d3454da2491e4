package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"weir/internal/addon/registry"
	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin/client"
)

// RiskKind is a way in which a change can do harm.
type RiskKind int

// The kinds of risk, the gravest first.
const (
	RiskDeletesRecords RiskKind = iota
	RiskStopsCluster
	RiskStopsWrites
	RiskSkipsRecords
	RiskGroupInUse
	RiskBreaksRule
	RiskNoEffect
	RiskAffectsNodes // it takes a lesser right from the nodes, or may stop them for all that can be read
	RiskLocksOutCaller
	RiskOpensToAll
	RiskClosesToAll
	RiskFirstACL
	RiskLastACL
	RiskLiftsDeny
	RiskUselessDeny
	RiskLimitsAll
	RiskEndsLogin
	RiskKeepsPassword
	RiskMovesKeys
	RiskEndsProtection
	RiskCutsOff
	RiskKeepsLittle
	RiskLosesWrites
	RiskLosesRecords
	RiskRepeatsRecords
	RiskChangesSchemas
)

var riskTitles = [...]string{
	RiskDeletesRecords: "This can delete records for good",
	RiskStopsCluster:   "This can stop the cluster",
	RiskStopsWrites:    "This can stop writes",
	RiskSkipsRecords:   "A group is affected",
	RiskGroupInUse:     "The group is in use",
	RiskBreaksRule:     "This conflicts with the rule",
	RiskNoEffect:       "This has no effect",
	RiskAffectsNodes:   "This may affect the nodes",
	RiskLocksOutCaller: "This can lock you out",
	RiskOpensToAll:     "This opens the resource to everyone",
	RiskClosesToAll:    "This closes the resource to everyone",
	RiskFirstACL:       "This is the resource's first ACL",
	RiskLastACL:        "This is the resource's last ACL",
	RiskLiftsDeny:      "This lifts a denial",
	RiskUselessDeny:    "This ACL may have no effect",
	RiskLimitsAll:      "This limits everyone",
	RiskEndsLogin:      "The old password stops working",
	RiskKeepsPassword:  "Another password keeps working",
	RiskMovesKeys:      "This cannot be undone",
	RiskEndsProtection: "This ends the protection",
	RiskCutsOff:        "This can lock you out",
	RiskKeepsLittle:    "This keeps next to nothing",
	RiskLosesWrites:    "One failure can lose records",
	RiskLosesRecords:   "Some records are left out",
	RiskRepeatsRecords: "Applications get records again",
	RiskChangesSchemas: "The schemas may differ",
}

// Risk is one way in which a change can do harm. Each needs consent: a yes, --yes, or a name typed in the console.
type Risk struct {
	Kind RiskKind
	Text string // whole sentences
}

// Title returns a heading for the text.
func (r Risk) Title() string { return riskTitles[r.Kind] }

// HaveSameKinds compares two verdicts. It ignores the texts, which may quote an error.
func HaveSameKinds(a, b []Risk) bool {
	return slices.EqualFunc(a, b, func(a, b Risk) bool { return a.Kind == b.Kind })
}

// Judge finds the risks of changes, for weir apply, the short commands and the console. It calls its functions only
// when a verdict depends on them. Without them it knows nothing, and what it does not know counts as a risk.
type Judge struct {
	Caller       string // the user who makes the changes, or "" if that is unknown
	ReadSettings func() NodeSettings
	ReadLogins   func() NodeLogins
	// ReadFormer may be nil where no setting was removed.
	ReadFormer func(client.Resource) (Former, error)
	// LacksSubject reports whether the cluster's registry is seen to have no version of a subject.
	LacksSubject func(registry.Subject) bool
	ReadOffences func(topic string) (_ traffic.Offences, isComplete bool)
	CountBrokers func() (_ int, isKnown bool)
	// FindDefault returns what a topic gets for a key that it does not set, or nil if that is unknown.
	FindDefault func(key string) *string
	// FindReplicas returns the replication factor of a new topic that chooses none, or 0 if that is unknown.
	FindReplicas func() int
}

// NewJudge returns a Judge that reads the nodes' settings and logins at most once.
func NewJudge(ctx context.Context, c *client.Client, caller string) Judge {
	nodes := sync.OnceValue(func() nodeList { return listNodes(ctx, c) })
	return Judge{
		Caller:       caller,
		ReadSettings: sync.OnceValue(func() NodeSettings { return readNodeSettings(ctx, c, nodes()) }),
		ReadLogins:   sync.OnceValue(func() NodeLogins { return readNodeLogins(ctx, c, nodes()) }),
		ReadFormer:   func(of client.Resource) (Former, error) { return ReadFormer(ctx, c, of) },
		CountBrokers: NewBrokerCounter(ctx, c),
	}
}

// NewBrokerCounter returns a function for Judge.CountBrokers. It asks once, and counts brokers that are down too.
func NewBrokerCounter(ctx context.Context, c *client.Client) func() (int, bool) {
	return sync.OnceValues(func() (int, bool) {
		cluster, err := c.Cluster(ctx, "describeCluster", true)
		if err != nil {
			return 0, false
		}
		return len(cluster.Brokers), true
	})
}

func (j Judge) settings() NodeSettings {
	if j.ReadSettings == nil {
		return NodeSettings{}
	}
	return j.ReadSettings()
}

func (j Judge) logins() NodeLogins {
	if j.ReadLogins == nil {
		return NodeLogins{}
	}
	return j.ReadLogins()
}

// JudgeGrowth judges adding partitions to a topic with a cleanup.policy, which is "" if it is unknown.
func JudgeGrowth(policy string) []Risk {
	const stranded = ", so the old values of those keys stay for ever: no later record or tombstone removes them, " +
		"and an application that rebuilds its table gets deleted keys back."
	text := "Partitions cannot be removed again. Keys will map to other partitions, " +
		"so a key's new records can be read before its old ones."
	switch {
	case strings.TrimSpace(policy) == "compact":
		text += " The topic is compacted" + stranded
	case strings.Contains(policy, "compact"):
		text += " The topic is compacted, but no later record or tombstone removes the old values of those keys. " +
			"They stay until retention deletes them."
	case policy == "":
		text += " The topic may be compacted" + stranded
	}
	return []Risk{{RiskMovesKeys, text}}
}

// JudgeQuota judges setting a limit for an entity, in which a nil name is the default.
func JudgeQuota(entity map[string]*string) []Risk {
	for _, name := range entity {
		if name != nil {
			return nil
		}
	}
	return []Risk{{RiskLimitsAll, "A default limits every client that has no such quota of its own."}}
}

// JudgePasswords judges replacing or deleting the passwords that a user has for some SCRAM mechanisms.
func (j Judge) JudgePasswords(user string, mechanisms ...string) []Risk {
	if len(mechanisms) == 0 {
		return nil
	}
	risks := []Risk{{RiskEndsLogin, "Clients with the old password will fail within an hour, or when they connect."}}
	if !slices.ContainsFunc(mechanisms, j.settings().mayUse) {
		return risks
	}
	logins := j.logins()
	for _, login := range logins.Known {
		if login.Principal == "User:"+user && slices.Contains(mechanisms, login.Mechanism) {
			const format = "The nodes log in to each other as %q. Unless their files have the stored password, " +
				"the cluster stops within an hour."
			return append(risks, logins.gradeLockout(fmt.Sprintf(format, user)))
		}
	}
	if !logins.IsComplete {
		risks = append(risks, Risk{RiskAffectsNodes, "It is unknown as whom the nodes log in to each other. " +
			"If it is this user, the cluster stops within an hour."})
	}
	return risks
}
