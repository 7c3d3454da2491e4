package setting

import (
	"context"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// judgeRules warns of new rules for topics that the defaults, or the names of existing topics, break.
func (plan *Change) judgeRules(ctx context.Context, c *client.Client) {
	values := map[string]string{}
	for _, edit := range plan.edits {
		if edit.Value != nil {
			values[edit.Key] = *edit.Value
		}
	}
	rules := policy.ParseRules(values)
	if rules.IsEmpty() {
		return
	}
	const leastAge, leastSize = "weir.topic.rule.min.retention.ms", "weir.topic.rule.min.retention.bytes"
	if values[leastAge] != "" && values[leastSize] == "" {
		plan.Notef("A limit on the size can delete records sooner than this rule says; %s bounds it.", leastSize)
	}
	for _, d := range listDefaults(plan.current, values) {
		if d.isAutomatic {
			_, most := rules.Bounds(d.measure)
			d.value = min(config.DefaultReplicas, most, int64(len(client.Library(c).DiscoveredBrokers())))
		}
		if rules.CheckChange("", nil, policy.Measures{d.measure: d.value}) != nil {
			plan.Warnf(admin.RiskBreaksRule, "The default of %s breaks the rule. New topics without their own value "+
				"will be refused, also automatic ones, until you change %s.", d.measure, d.key)
		}
	}
	topics, err := c.AllTopics(ctx, false)
	if err != nil {
		plan.Notef("The names of existing topics could not be checked: %v", err)
	}
	var outside []string
	for _, t := range topics {
		if rules.CheckTopic(*t.Topic, nil) != nil {
			outside = append(outside, *t.Topic)
		}
	}
	if len(outside) > 0 {
		plan.Warnf(admin.RiskBreaksRule, "The pattern is a regular expression for the whole name, and does not match "+
			"these topics, which keep working: %s", cli.Some(outside))
	}
}

// topicDefault is what a new topic gets from a broker's setting.
type topicDefault struct {
	measure policy.Measure
	key     string
	value   int64
	// isAutomatic says that nobody has set the replication factor, so the controller fits it to the cluster.
	isAutomatic bool
}

// listDefaults returns the defaults that one broker's settings reveal, after the edits.
func listDefaults(current []Entry, edited map[string]string) []topicDefault {
	values := map[string]string{}
	var written []string
	for _, setting := range current {
		if setting.Value != nil {
			values[setting.Name] = *setting.Value
		}
		if setting.Source != kmsg.ConfigSourceDefaultConfig {
			written = append(written, setting.Name)
		}
	}
	for key, value := range edited {
		values[key] = value
		written = append(written, key)
	}
	var defaults []topicDefault
	add := func(measure policy.Measure, key string) {
		k, _ := config.Lookup(config.ScopeBroker, key)
		for _, name := range k.Synonyms {
			// A dedicated controller's file may set what this broker leaves out.
			isKnown := slices.Contains(written, name) || strings.Contains(values["process.roles"], "controller")
			synonym, _ := config.Lookup(config.ScopeBroker, name)
			value, err := strconv.ParseInt(synonym.Normalize(values[name]), 10, 64)
			if err != nil || !isKnown {
				continue
			}
			if value < 0 {
				value = math.MaxInt64 // unlimited retention
			}
			isAutomatic := measure == policy.Replicas && !slices.Contains(written, name)
			defaults = append(defaults, topicDefault{measure, key, value, isAutomatic})
			return
		}
	}
	add(policy.Partitions, "num.partitions")
	add(policy.Replicas, "default.replication.factor")
	add(policy.MinInSync, "min.insync.replicas")
	if strings.Contains(values["log.cleanup.policy"], "delete") {
		add(policy.RetentionMs, "log.retention.ms")
		add(policy.RetentionBytes, "log.retention.bytes")
	}
	return defaults
}
