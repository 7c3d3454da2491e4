package admin

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/internal/config"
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

// DataLossRisk says how changing a key can delete records, or returns "" if it cannot. A nil value is a reset, which counts
// as risky because brokers do not always report the value that it leads to.
func DataLossRisk(key, old string, value *string) string {
	switch key {
	case "retention.ms":
		return riskIf(isLower(old, value),
			"Records older than the new retention will be deleted, some of them up to segment.ms later.")
	case "retention.bytes":
		return riskIf(isLower(old, value), "The oldest records of partitions above the new size will be deleted.")
	case "delete.retention.ms":
		return riskIf(isLower(old, value), "Tombstones will be deleted sooner, so slow consumers can miss deletions.")
	case "min.compaction.lag.ms", "max.compaction.lag.ms":
		return riskIf(isLower(old, value), "Compaction can delete a key's earlier values sooner.")
	case "cleanup.policy":
		return policyRisk(old, value)
	case "unclean.leader.election.enable":
		return riskIf(old != "true" && mayBe(value, "true"), "A replica that lacks acknowledged records can lead. They are then lost.")
	case config.KeySync:
		return riskIf(!mayBe(&old, "false") && mayBe(value, "false"), syncsOffRisk)
	case "weir.acks.one.commit.enable":
		return riskIf(!mayBe(&old, "false") && mayBe(value, "false"),
			"The leader alone will acknowledge writes with acks=1, so any change of leader can lose them.")
	case "remote.storage.enable":
		return riskIf(old == "true" && mayBe(value, "false"), "All records that are only in remote storage will be deleted. To keep them, set remote.log.copy.disable=true instead.")
	}
	return ""
}

func riskIf(risky bool, text string) string {
	if risky {
		return text
	}
	return ""
}

const syncsOffRisk = "With " + config.KeySync + "=false, " + config.SyncsOffRisk + "."

// mayBe compares as brokers parse, without regard to case and outer spaces.
func mayBe(value *string, word string) bool {
	return value == nil || strings.EqualFold(config.Trim(*value), word)
}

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
	has := func(list, policy string) bool {
		return slices.ContainsFunc(strings.Split(list, ","), func(s string) bool { return strings.EqualFold(strings.TrimSpace(s), policy) })
	}
	gains := func(policy string) bool { return !has(old, policy) && (value == nil || has(*value, policy)) }
	return strings.TrimSpace(riskIf(gains("delete"), "With delete, records beyond the retention limits are deleted. ") +
		riskIf(gains("compact"), "With compact, all but the latest record of each key are deleted."))
}
