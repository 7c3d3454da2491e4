// Package setting reads and changes the settings of a topic or of brokers, for commands and the console.
//
//	setting.go    a change, and its plan
//	read.go       the current values;  defaults.go  the values that topics inherit
//	loss.go       which edits can delete records;  retention.go  what a topic's retention then means
//	minimum.go    min.insync.replicas;  rules.go  the rules for topics
package setting

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// Edit sets a key, or with a nil value resets it.
type Edit struct {
	Key   string
	Value *string
}

// ParseEdits reads KEY=VALUE pairs, and converts values with units.
func ParseEdits(pairs []string) ([]Edit, error) {
	var edits []Edit
	for i, pair := range pairs {
		key, text, ok := strings.Cut(pair, "=")
		if key = strings.TrimSpace(key); !ok || key == "" {
			// The word is not repeated: the shell may have split it off a password.
			const format = "setting %d of %d is not of the form KEY=VALUE, such as retention.ms=7d"
			return nil, cli.Misusef(format, i+1, len(pairs))
		}
		if slices.ContainsFunc(edits, func(e Edit) bool { return e.Key == key }) {
			return nil, cli.Misusef("%s is set twice", key)
		}
		value, err := amount.Setting(key, text)
		if err != nil {
			return nil, cli.Misuse(err.Error())
		}
		edits = append(edits, Edit{Key: key, Value: &value})
	}
	return edits, nil
}

// Change is edits that are made together.
type Change struct {
	admin.Preview
	Of client.Resource // a broker without a name is all brokers
	// Requests has what is sent for each edit. A reset may have to store a default.
	Requests []kmsg.IncrementalAlterConfigsRequestResourceConfig

	edits   []Edit // with their values as brokers read them
	source  client.Resource
	current []Entry
	topicID [16]byte
}

// Plan judges edits. current is what Read has returned for the resource, or for all brokers what it has for one of
// them, which is source.
func Plan(
	ctx context.Context, c *client.Client, of, source client.Resource, current []Entry, edits []Edit,
) (*Change, error) {
	plan := &Change{Of: of, source: source, current: current}
	for _, edit := range edits {
		request := client.Unset(edit.Key)
		if edit.Value != nil {
			request = client.Set(edit.Key, *edit.Value)
			edit.Value = new(admin.ResolveSetting(edit.Key, *edit.Value))
		}
		plan.Requests, plan.edits = append(plan.Requests, request), append(plan.edits, edit)
	}
	var err error
	isTopic := of.Type == kmsg.ConfigResourceTypeTopic
	switch {
	case isTopic:
	case of.Name == "":
		plan.judgeRules(ctx, c)
		err = plan.judgeMinimum(ctx, c, source)
	default:
		plan.judgeScope()
		plan.warnOfMinimum(ctx, c)
	}
	var effective []Edit
	for i, edit := range plan.edits {
		isReset := plan.Requests[i].Value == nil // judgeMinimum may have replaced a reset
		if isReset && isInherited(find(current, edit.Key), of) {
			plan.Notef("The key %s is not set for %s, so its value stays.", edit.Key, plan.Subject())
			continue
		}
		effective = append(effective, edit)
	}
	if isTopic {
		return plan, plan.judgeTopic(ctx, c, effective)
	}
	plan.judgeBrokers(ctx, c, effective)
	return plan, err
}

// judgeScope warns of the keys that one broker cannot decide.
func (plan *Change) judgeScope() {
	for _, edit := range plan.edits {
		k, known := config.Lookup(config.ScopeBroker, edit.Key)
		if known && k.Decider == config.ByCluster && edit.Value != nil {
			plan.Warnf(admin.RiskNoEffect, "%s counts only for the whole cluster. Set it for all brokers.", k.Name)
		}
	}
}

// Subject returns "topic orders", "broker 1" or "all brokers".
func (plan *Change) Subject() string {
	switch {
	case plan.Of.Type == kmsg.ConfigResourceTypeTopic:
		return "topic " + plan.Of.Name
	case plan.Of.Name == "":
		return "all brokers"
	}
	return "broker " + plan.Of.Name
}

// Check asks whether the cluster would accept the change.
func (plan *Change) Check(ctx context.Context, c *client.Client) error {
	return c.CheckAlter(ctx, plan.Of, plan.Requests...)
}

// Recheck judges the change again, for a preview that somebody has had time to read. It refuses the change if the
// preview no longer describes it.
func (plan *Change) Recheck(ctx context.Context, c *client.Client) error {
	current, err := ReadToShow(ctx, c, plan.source)
	if err != nil {
		return err
	}
	for _, edit := range plan.edits {
		if value := Value(find(current, edit.Key)); value != Value(find(plan.current, edit.Key)) {
			return admin.Refusef("%s has become %q since the preview, so nothing was changed", edit.Key, value)
		}
	}
	now, err := Plan(ctx, c, plan.Of, plan.source, current, plan.edits)
	if err != nil {
		return err
	}
	if now.topicID != plan.topicID {
		return admin.Refusef("%s was created anew since the preview, so nothing was changed", plan.Subject())
	}
	return now.CheckAccepted(plan.Preview)
}

// Run makes all edits or none.
func (plan *Change) Run(ctx context.Context, c *client.Client) error {
	return c.Alter(ctx, plan.Of, plan.Requests...)
}
