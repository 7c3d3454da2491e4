package controller

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// violation turns the result of a check of package policy into a refusal.
func violation(err error) *Error {
	if err == nil {
		return nil
	}
	text := err.Error()
	return refuse(kerr.PolicyViolation, "%s%s", strings.ToUpper(text[:1]), text[1:])
}

func rulesOf(img *image.Image) policy.Rules {
	return policy.ParseRules(img.Configs(image.ResourceBroker, ""))
}

func (c *Core) measureSettings(img *image.Image, overrides map[string]string) policy.Measures {
	defaults := c.o.Config.Resolve(img.Configs(image.ResourceBroker, ""), nil)
	t, _ := defaults.StoredTopic(overrides) // the replicas log invalid settings
	return policy.MeasureSettings(t)
}

func (c *Core) checkCreationRules(
	img *image.Image, name string, parts []*image.Partition, overrides map[string]string,
) *Error {
	rules := rulesOf(img)
	if rules.IsEmpty() {
		return nil
	}
	m := c.measureSettings(img, overrides)
	m[policy.Partitions] = int64(len(parts))
	m[policy.Replicas] = int64(len(parts[0].Replicas))
	return violation(rules.CheckTopic(name, m))
}

// checkCountRules checks a new number of partitions or replicas.
func checkCountRules(img *image.Image, topic string, m policy.Measure, before, after int) *Error {
	if before == after {
		return nil
	}
	old, next := policy.Measures{m: int64(before)}, policy.Measures{m: int64(after)}
	return violation(rulesOf(img).CheckChange(topic, old, next))
}

// configPolicy checks the resources of one request, each on top of those that it has accepted. Otherwise a request
// could remove a topic's override and lower the default, each of which is harmless alone.
type configPolicy struct {
	core     *Core
	accepted *image.Image
	rules    policy.Rules // of accepted
	applies  bool
}

func (c *Core) newConfigPolicy(img *image.Image, named []image.Resource) *configPolicy {
	p := &configPolicy{core: c, accepted: img, rules: rulesOf(img)}
	// A request for the cluster may itself add the first protection or rule.
	p.applies = policy.MayProtect(img) || !p.rules.IsEmpty() || slices.ContainsFunc(named, isWholeCluster)
	return p
}

func isWholeCluster(res image.Resource) bool {
	return res == image.Resource{Type: image.ResourceBroker}
}

// accept returns why the changes of a resource are refused, or nil.
func (p *configPolicy) accept(s Step, res image.Resource, changes []records.Versioned) *Error {
	if !p.applies || len(changes) == 0 {
		return nil
	}
	if err := p.checkHolds(changes); err != nil {
		return violation(err)
	}
	d := image.NewDelta(p.accepted)
	replay(d, nil, changes)
	after := d.Image()
	if !isCopiedByLink(s, res, changes) {
		if err := p.check(res, after.Configs(res.Type, res.Name)); err != nil {
			return violation(err)
		}
	}
	p.accepted = after
	if isWholeCluster(res) {
		p.rules = rulesOf(after)
	}
	return nil
}

func (p *configPolicy) checkHolds(changes []records.Versioned) error {
	for _, v := range changes {
		r, isConfig := v.Record.(*records.ConfigRecord)
		if !isConfig || r.Value == nil {
			continue
		}
		if err := policy.CheckHold(p.accepted, r.Name); err != nil {
			return err
		}
	}
	return nil
}

func (p *configPolicy) check(res image.Resource, values map[string]string) error {
	c, before := p.core, p.accepted
	if err := policy.CheckSettings(before, c.o.Config.Resolve, res, values); err != nil {
		return err
	}
	if res.Type != image.ResourceTopic || p.rules.IsEmpty() {
		return nil
	}
	old := c.measureSettings(before, policy.FindLastingOverrides(before, res.Name))
	next := c.measureSettings(before, values)
	if t, exists := before.Topic(res.Name); exists { // their lower bound depends on the cleanup policy
		old[policy.Partitions], next[policy.Partitions] = int64(t.NumPartitions()), int64(t.NumPartitions())
	}
	return p.rules.CheckChange(res.Name, old, next)
}

// checkPolicyKeys validates new rules, and refuses the protections that have not come through alterProtections.
func checkPolicyKeys(res image.Resource, ops []configOp, after map[string]string) *Error {
	for _, op := range ops {
		switch {
		case res.Type != image.ResourceBroker || op.kind == opDelete:
		case isProtectionOp(op):
			return refuse(kerr.InvalidRequest,
				"%.300q cannot be set on one broker, or with AlterConfigs; use weir topic protect.", op.key)
		case !strings.HasPrefix(op.key, policy.RulePrefix):
		case !slices.Contains(policy.RuleKeys(), op.key):
			return refuse(kerr.InvalidConfig, "%.100q is not one of the rules %v.", op.key, policy.RuleKeys())
		case res.Name != "":
			return refuse(kerr.InvalidConfig, "%s applies to the whole cluster: set it with --entity-default.", op.key)
		default:
			if err := policy.ParseRules(after).Invalid; err != nil {
				return invalidConfig(err)
			}
		}
	}
	return nil
}
