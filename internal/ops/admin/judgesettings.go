package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/ops/cli"
)

const minISRKey = "min.insync.replicas"

// JudgeSetting judges a change of a topic's or a broker's setting by the risk that the table of keys gives it. A nil
// value is a reset to an unknown value. Three risks depend on more than one key's values: see JudgeMinimum,
// JudgeRequirement, and the rules in package setting.
func JudgeSetting(key, old string, value *string) []Risk {
	old, value = resolveChange(key, old, value)
	if text := DataLossRisk(key, old, value); text != "" {
		if tiny := config.ExplainTinyLimit(key, *cmp.Or(value, new(""))); tiny != "" {
			text += " " + tiny + "."
		}
		return []Risk{{RiskDeletesRecords, text}}
	}
	switch risk := FindRisk(key); {
	case risk == config.RiskAccess: // the old value may be a secret, and so unknown
		const text = " decides who can connect. With a wrong value, clients and other nodes are cut off."
		return []Risk{{RiskCutsOff, key + text}}
	case risk == config.RiskRacks:
		return judgeRacks(key, old, value)
	case value != nil && *value != old:
		return judgeWriteLimit(key, *value)
	}
	return nil
}

// JudgeTopicSetting judges a change of one key of a topic whose partitions have a number of replicas. A nil value is
// a reset. It also returns the value that the topic will have, or nil if that is unknown or carries no risk.
func (j Judge) JudgeTopicSetting(replicas int, key, old string, value *string) (_ []Risk, after *string) {
	risk := FindRisk(key)
	if value == nil && risk != config.RiskNone {
		value = j.findDefault(key)
	}
	old, value = resolveChange(key, old, value)
	if risk == config.RiskMinimum {
		return JudgeMinimum(replicas, old, value), value
	}
	return JudgeSetting(key, old, value), value
}

func (j Judge) findDefault(key string) *string {
	if j.FindDefault == nil {
		return nil
	}
	return j.FindDefault(key)
}

// judgeRacks judges the rule about racks. Only the cluster's value counts, so a reset leads to the weakest rule.
func judgeRacks(key, old string, value *string) []Risk {
	k, _ := findKey(key)
	after := *cmp.Or(value, k.Default)
	isWeaker := old == "true" && after == "false" || k.Type == config.TypeInt && isLower(old, &after)
	if !isWeaker {
		return nil
	}
	const format = "With %s=%s, writes can be acknowledged by fewer sites than now, and are lost with them."
	return []Risk{{RiskLosesWrites, fmt.Sprintf(format, key, after)}}
}

// judgeWriteLimit judges a topic's or a broker's limit that hardly any batch of records meets.
func judgeWriteLimit(key, value string) []Risk {
	const leastBytes, leastMs = 1000, 1000
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || n < 0 {
		return nil // it is no limit, or the controller refuses it
	}
	const format = "With %s=%d, brokers refuse every batch that is %s, which can stop all writes. " +
		"A value may have a unit, as in %s."
	switch risk := FindRisk(key); {
	case risk == config.RiskBatch && n < leastBytes:
		size := "larger than " + cli.Count(n, "byte")
		return []Risk{{RiskStopsWrites, fmt.Sprintf(format, key, n, size, "10MiB")}}
	case risk == config.RiskTimestamp && n < leastMs:
		age := fmt.Sprintf("older than %d ms", n)
		if TopicKey(key) == "message.timestamp.after.max.ms" {
			age = fmt.Sprintf("more than %d ms ahead of their clock", n)
		}
		return []Risk{{RiskStopsWrites, fmt.Sprintf(format, key, n, age, "7d")}}
	}
	return nil
}

// readMinimum returns what a resolved min.insync.replicas means for a number of replicas, or 0 if it is invalid.
func readMinimum(replicas int, value string) int {
	if value == meaning.BuiltInMinISR && replicas < config.DefaultReplicas {
		return 1
	}
	minimum, err := strconv.Atoi(value)
	if err != nil {
		return 0
	}
	return minimum
}

// JudgeMinimum judges a change of the min.insync.replicas that applies to partitions with a number of replicas. The
// old value is "" for a new topic, and a nil value is unknown.
func JudgeMinimum(replicas int, old string, value *string) []Risk {
	if replicas < 2 {
		return nil
	}
	if value == nil {
		return []Risk{{RiskStopsWrites, "The default of min.insync.replicas is unknown. If it leaves no replica to " +
			"spare, writes fail while any one is down."}}
	}
	old, value = resolveChange(minISRKey, old, value)
	switch minimum := readMinimum(replicas, *value); {
	case minimum == readMinimum(replicas, old):
	case minimum >= replicas:
		const format = "No replica to spare: with %d replicas and min.insync.replicas=%d, " +
			"writes fail while any one of them is down."
		return []Risk{{RiskStopsWrites, fmt.Sprintf(format, replicas, minimum)}}
	case minimum == 1 && replicas >= config.DefaultReplicas:
		return []Risk{{RiskLosesWrites, "With min.insync.replicas=1, a single replica acknowledges writes while the " +
			"others are out of sync. They are lost if its disk fails."}}
	}
	return nil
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

// judgeNewMinimum judges the replication factor together with the minimum, if at least one of them was chosen.
func (j Judge) judgeNewMinimum(replicas int, values map[string]string) []Risk {
	if chosen, isChosen := values[minISRKey]; isChosen {
		if replicas <= 0 && j.FindReplicas != nil {
			replicas = j.FindReplicas()
		}
		return JudgeMinimum(replicas, "", &chosen)
	}
	if replicas < 2 {
		return nil
	}
	inherited := j.findDefault(minISRKey)
	if inherited == nil || *inherited == "1" { // a low default is the operator's choice, whatever the replicas
		return nil
	}
	return JudgeMinimum(replicas, "", inherited)
}

// JudgeNewTopic judges the replication factor and the settings that were chosen for a new topic. It has no records
// yet, so a limit is a risk only if it is tiny.
func (j Judge) JudgeNewTopic(topic string, replicas int, chosen map[string]string) (risks []Risk) {
	values, edits := map[string]string{}, map[string]*string{}
	for _, key := range slices.Sorted(maps.Keys(chosen)) {
		value := ResolveSetting(key, chosen[key])
		values[key], edits[key] = value, &value
		risks = append(risks, judgeWriteLimit(key, value)...)
		if risk := FindRisk(key); risk != config.RiskSync && risk != config.RiskElection {
			continue
		}
		if text := DataLossRisk(key, "", &value); text != "" {
			risks = append(risks, Risk{RiskLosesWrites, text})
		}
	}
	ofMinimum := j.judgeNewMinimum(replicas, values)
	if len(ofMinimum) == 0 {
		ofMinimum = j.judgeReplicas(replicas)
	}
	risks = append(risks, ofMinimum...)
	for _, text := range ExplainTinyLimits(values) {
		risks = append(risks, Risk{RiskKeepsLittle, text + ". A value may have a unit, as in 30d or 10GiB."})
	}
	return append(risks, j.JudgeRequirement(SchemaEdit{Topic: topic, IsNew: true, Edits: edits})...)
}
