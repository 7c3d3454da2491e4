package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"weir/internal/admin/client"
	"weir/internal/base/meaning"
	"weir/internal/cli"
	"weir/internal/config"
	"weir/internal/measure/traffic"
	"weir/internal/registry"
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
	// KeepsRecords reports whether a topic is seen to lose no record to its brokers' defaults.
	KeepsRecords func(topic string) bool
	// ReadFormer may be nil where no setting was removed.
	ReadFormer func(client.Resource) (Former, error)
	// LacksSubject reports whether the cluster's registry is seen to have no version of a subject.
	LacksSubject func(registry.Subject) bool
	ReadOffences func(topic string) (_ traffic.Offences, isComplete bool)
	CountBrokers func() (_ int, isKnown bool)
}

// NewJudge returns a Judge that reads the nodes' settings, defaults and logins at most once.
func NewJudge(ctx context.Context, c *client.Client, caller string) Judge {
	nodes := sync.OnceValue(func() nodeList { return listNodes(ctx, c) })
	defaults := cacheSurvey(func(brokers []int32) []brokerKeys { return surveyDefaults(ctx, c, brokers) })
	return Judge{
		Caller:       caller,
		ReadSettings: sync.OnceValue(func() NodeSettings { return readNodeSettings(ctx, c, nodes()) }),
		ReadLogins:   sync.OnceValue(func() NodeLogins { return readNodeLogins(ctx, c, nodes()) }),
		KeepsRecords: func(topic string) bool { return keepsRecords(ctx, c, topic, defaults) },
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

// JudgeSetting judges a change of a topic's or a broker's setting. A nil value is a reset.
func JudgeSetting(key, old string, value *string) []Risk {
	if text := DataLossRisk(TopicKey(key), old, value); text != "" {
		if tiny := config.ExplainTinyLimit(key, *cmp.Or(value, new(""))); tiny != "" {
			text += " " + tiny + "."
		}
		return []Risk{{RiskDeletesRecords, text}}
	}
	if affectsConnections(key) {
		const text = " decides who can connect. With a wrong value, clients and other nodes are cut off."
		return []Risk{{RiskCutsOff, key + text}}
	}
	if value == nil || *value == old {
		return nil
	}
	return judgeWriteLimit(key, *value)
}

// judgeWriteLimit judges a topic's or a broker's limit that hardly any batch of records meets.
func judgeWriteLimit(key, value string) []Risk {
	const leastBytes, leastAgeMs = 1000, 1000
	n, err := strconv.ParseInt(config.Trim(value), 10, 64)
	if err != nil || n < 0 {
		return nil // the controller refuses it
	}
	const format = "With %s=%d, brokers refuse every batch that is %s, which can stop all writes. " +
		"A value may have a unit, as in %s."
	switch TopicKey(key) {
	case "max.message.bytes":
		if n < leastBytes {
			size := "larger than " + cli.Count(n, "byte")
			return []Risk{{RiskStopsWrites, fmt.Sprintf(format, key, n, size, "10MiB")}}
		}
	case "message.timestamp.before.max.ms":
		if n < leastAgeMs {
			age := fmt.Sprintf("older than %d ms", n)
			return []Risk{{RiskStopsWrites, fmt.Sprintf(format, key, n, age, "7d")}}
		}
	}
	return nil
}

// NeedsAllReplicas reports whether a min.insync.replicas leaves a replicated partition no replica to spare.
func NeedsAllReplicas(replicas, minimum int) bool { return replicas > 1 && replicas <= minimum }

// JudgeMinimum judges a new min.insync.replicas of a topic whose partitions have a number of replicas.
func JudgeMinimum(replicas int, value string) []Risk {
	minimum, err := strconv.Atoi(value)
	if err != nil || value == meaning.BuiltInMinISR || !NeedsAllReplicas(replicas, minimum) {
		return nil
	}
	const format = "No replica to spare: with %d replicas and min.insync.replicas=%d, " +
		"writes fail while any one of them is down."
	return []Risk{{RiskStopsWrites, fmt.Sprintf(format, replicas, minimum)}}
}

// affectsConnections also recognizes a key that has a listener's prefix.
func affectsConnections(key string) bool {
	parts := []string{"listener", "ssl.", "sasl.", "principal.", "max.connection"}
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(key, part) })
}

// judgeReplicas judges a replication factor of 2, which looks safe but is not, where the cluster has room for more.
func (j Judge) judgeReplicas(replicas int) []Risk {
	if replicas != 2 {
		return nil
	}
	if j.CountBrokers != nil {
		brokers, isKnown := j.CountBrokers()
		if isKnown && brokers < config.DefaultReplicas {
			return nil
		}
	}
	return []Risk{{RiskLosesWrites, "While one of two replicas is down, the other alone acknowledges writes, which " +
		"are lost if its disk fails. With min.insync.replicas=2, writes stop instead. Three replicas avoid both."}}
}

// JudgeNewTopic judges the replication factor and the settings that were chosen for a new topic.
func (j Judge) JudgeNewTopic(topic string, replicas int, values map[string]string) (risks []Risk) {
	if config.TurnsSyncsOff(values[config.KeySync]) {
		risks = append(risks, Risk{RiskLosesWrites, syncsOffRisk})
	}
	risks = append(risks, j.judgeReplicas(replicas)...)
	for _, text := range ExplainTinyLimits(values) {
		risks = append(risks, Risk{RiskKeepsLittle, text + ". A value may have a unit, as in 30d or 10GiB."})
	}
	edits := map[string]*string{}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		risks = append(risks, judgeWriteLimit(key, values[key])...)
		edits[key] = new(values[key])
	}
	return append(risks, j.JudgeRequirement(SchemaEdit{Topic: topic, IsNew: true, Edits: edits})...)
}

// JudgeGrowth judges adding partitions to a topic.
func JudgeGrowth() []Risk {
	return []Risk{{RiskMovesKeys, "Partitions cannot be removed again. Keys will map to other partitions, " +
		"so a key's new records can be read before its old ones."}}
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
	risks := []Risk{{RiskEndsLogin, "Clients that log in with the old password will fail when they next connect."}}
	if !slices.ContainsFunc(mechanisms, j.settings().mayUse) {
		return risks
	}
	logins := j.logins()
	for _, login := range logins.Known {
		if login.Principal == "User:"+user && slices.Contains(mechanisms, login.Mechanism) {
			const format = "The nodes log in to each other as %q. Unless their files have the stored password, " +
				"the cluster stops when they next connect."
			return append(risks, logins.gradeLockout(fmt.Sprintf(format, user)))
		}
	}
	if !logins.IsComplete {
		risks = append(risks, Risk{RiskAffectsNodes, "It is unknown as whom the nodes log in to each other. " +
			"If it is this user, the cluster stops when they next connect."})
	}
	return risks
}

// JudgeUnprotection judges the loss of a topic's retention floor, which ends with its protection.
// current is nil if the policy cannot be read.
func (j Judge) JudgeUnprotection(current *Policy, topic string) []Risk {
	cause := unreadFloors
	if current != nil {
		if current.HeldByFloor[topic] == "" {
			return nil
		}
		cause = "It has " + current.HeldByFloor[topic] + "."
	}
	if j.KeepsRecords != nil && j.KeepsRecords(topic) {
		return nil
	}
	return []Risk{{RiskDeletesRecords, "Topic " + topic + " may lose records at once. " + cause}}
}

// JudgeHiddenPrefix judges the end of a prefix's protection for a client that cannot read the policy.
func JudgeHiddenPrefix(prefix string) []Risk {
	text := "The topics that begin with " + prefix + " may lose records at once. " + unreadFloors
	return []Risk{{RiskDeletesRecords, text}}
}

const unreadFloors = "Without DESCRIBE_CONFIGS on the cluster, it is unknown whether only the protection keeps them."
