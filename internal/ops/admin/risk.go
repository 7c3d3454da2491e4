package admin

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
)

// TopicKey returns the key of topics whose default a key of brokers is. It returns any other key unchanged.
func TopicKey(key string) string {
	for _, k := range config.Keys(config.ScopeTopic) {
		if slices.Contains(k.Synonyms, key) {
			return k.Name
		}
	}
	return key
}

// findKey returns the row of a topic's or a broker's key. For a default of topics, that is the row of their key.
func findKey(name string) (_ *config.Key, isKnown bool) {
	if k, isOfTopics := config.Lookup(config.ScopeTopic, TopicKey(name)); isOfTopics {
		return k, true
	}
	k, _, isKnown := config.BaseKey(name)
	return k, isKnown
}

// FindRisk returns what a change of a topic's or a broker's key can harm.
func FindRisk(key string) config.Risk {
	if k, isKnown := findKey(key); isKnown && k.Dynamic {
		return k.Risk
	}
	// A listener's keys have more spellings than the table, and older brokers change more of them while they run.
	if strings.Contains(key, "listener") {
		return config.RiskAccess
	}
	return config.RiskNone
}

// ResolveSetting returns a value as brokers read it, so that no spelling gets past a judgement. It returns an invalid
// value as it is, since brokers refuse that.
func ResolveSetting(key, text string) string {
	k, isKnown := findKey(key)
	if !isKnown || k.Risk == config.RiskMinimum && text == meaning.BuiltInMinISR {
		return text
	}
	return k.Normalize(text)
}

func resolveChange(key, old string, value *string) (before string, after *string) {
	if value != nil {
		after = new(ResolveSetting(key, *value))
	}
	return ResolveSetting(key, old), after
}

// DataLossRisk says how changing a key can delete records, or returns "" if it cannot. A nil value is a reset to an
// unknown value, which counts as risky.
func DataLossRisk(key, old string, value *string) string {
	old, value = resolveChange(key, old, value)
	switch FindRisk(key) {
	case config.RiskAge:
		return riskIf(isLower(old, value),
			"Records older than the new retention will be deleted, some of them up to segment.ms later.")
	case config.RiskSize:
		return riskIf(isLower(old, value), "The oldest records of partitions above the new size will be deleted.")
	case config.RiskTombstones:
		return riskIf(isLower(old, value), "Tombstones will be deleted sooner, so slow consumers can miss deletions.")
	case config.RiskCompaction:
		return riskIf(isLower(old, value), "Compaction can delete a key's earlier values sooner.")
	case config.RiskCleanup:
		return policyRisk(old, value)
	case config.RiskElection:
		return riskIf(old != "true" && mayBe(value, "true"),
			"A replica that lacks acknowledged records can lead. They are then lost.")
	case config.RiskSync:
		return riskIf(old != "false" && mayBe(value, "false"), syncsOffRisk)
	case config.RiskCommit:
		return riskIf(old != "false" && mayBe(value, "false"),
			"The leader alone will acknowledge writes with acks=1, so any change of leader can lose them.")
	case config.RiskTiering:
		return riskIf(old == "true" && mayBe(value, "false"), "All records that are only in remote storage will be "+
			"deleted. To keep them, set remote.log.copy.disable=true instead.")
	case config.RiskObjects:
		return riskIf(old == "true" && mayBe(value, "false"), "Brokers will delete objects in remote storage, "+
			"also those that the cluster from which this one was restored may still need.")
	default:
		return ""
	}
}

func riskIf(risky bool, text string) string {
	if risky {
		return text
	}
	return ""
}

const syncsOffRisk = "With " + config.KeySync + "=false, " + config.SyncsOffRisk + "."

func mayBe(value *string, word string) bool { return value == nil || *value == word }

// isLower reports whether a limit may shrink. Negative limits are unlimited.
func isLower(old string, value *string) bool {
	if value == nil {
		return true
	}
	before, oldErr := strconv.ParseInt(old, 10, 64)
	after, newErr := strconv.ParseInt(*value, 10, 64)
	if before < 0 {
		before = math.MaxInt64
	}
	return oldErr != nil || newErr != nil || after >= 0 && after < before
}

func policyRisk(old string, value *string) string {
	has := func(list, policy string) bool { return slices.Contains(strings.Split(list, ","), policy) }
	gains := func(policy string) bool { return !has(old, policy) && (value == nil || has(*value, policy)) }
	return strings.TrimSpace(riskIf(gains("delete"), "With delete, records beyond the retention limits are deleted. ") +
		riskIf(gains("compact"), "With compact, all but the latest record of each key are deleted."))
}
