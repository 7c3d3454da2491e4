package admin

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli/amount"
)

// Former holds the values that still keep records, by key, although a broker describes another: removed settings, and
// those of other brokers' files. They hold until somebody sets the key.
type Former map[string]string

// ParseFormer picks them from the response to a request that has named policy.FormerKey.
func ParseFormer(values client.ConfigValues) Former {
	former := Former{}
	for name, value := range values {
		if key, isFormer := strings.CutPrefix(name, policy.FormerKey+"."); isFormer {
			former[key] = value
		}
	}
	return former
}

// ReadFormer reads those of a topic, of a broker, or of the cluster's defaults.
func ReadFormer(ctx context.Context, c *client.Client, of client.Resource) (Former, error) {
	values, err := c.ReadKeys(ctx, of, policy.FormerKey)
	return ParseFormer(values), err
}

// JudgeEnd judges setting a key that is described with the value old. That ends its former value.
func (f Former) JudgeEnd(key, old string, value *string) []Risk {
	former, isHeld := f[key]
	topicKey := TopicKey(key)
	endsNothing := DataLossRisk(topicKey, former, value) == "" || DataLossRisk(topicKey, former, &old) == ""
	if !isHeld || value == nil || endsNothing {
		return nil
	}
	text := fmt.Sprintf("The brokers still keep records as if %s were %s, because it was removed or a file lacks it. "+
		"This change ends that, and deletes the additional records.",
		key, cmp.Or(amount.Meaning(key, former), former, "no cleanup"))
	return []Risk{{RiskDeletesRecords, text}}
}

// JudgeFormer is JudgeEnd for a resource whose former values are still to be read.
func (j Judge) JudgeFormer(of client.Resource, key, old string, value *string) []Risk {
	if value == nil || !policy.IsCleanupKey(key) || j.ReadFormer == nil {
		return nil
	}
	former, err := j.ReadFormer(of)
	if err != nil {
		const format = "It is unknown whether a removed value of %s still keeps records, which this would delete: %v."
		return []Risk{{RiskDeletesRecords, fmt.Sprintf(format, key, err)}}
	}
	return former.JudgeEnd(key, old, value)
}
