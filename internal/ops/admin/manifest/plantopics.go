package manifest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/addon/registry"
	"weir/internal/common/config"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/topic"
	"weir/internal/ops/cli"
)

// Growth adds partitions until the topic has the declared number.
type Growth struct {
	Topic
	From int32
}

// Unprotection lifts the protection of one topic.
type Unprotection struct {
	Topic          string
	NeedsExemption bool // a prefix covers it
}

const noProtections = "the brokers run Apache Kafka, which cannot protect topics"

func (p *Plan) planTopics(spec *Spec, state *State) {
	newPrefixes := p.planPrefixes(spec, state.Policy)
	created := topic.NewNames{}
	judge := countDeclaredSubjects(state.Judge, spec)
	for _, name := range sortKeys(spec.Topics) {
		want := spec.Topics[name]
		have, exists := state.Topics[name]
		if exists {
			p.planSize(want, have)
			p.planSettings(judge, want, have, state.Policy)
		} else {
			p.planCreation(judge, want, created)
		}
		switch {
		case want.Protected == nil:
		case *want.Protected:
			p.planProtection(want, state.Policy)
		default:
			p.planUnprotection(name, state, newPrefixes)
		}
	}
	if len(p.Protect) > 0 && len(state.Policy.NonEnforcing) > 0 {
		p.warnf("these nodes run Apache Kafka, and ignore protections: %s", cli.Some(state.Policy.NonEnforcing))
	}
	p.postponeForNewTopics(state)
}

// countDeclaredSubjects returns a judge that knows that a run registers its schemas before it changes topics.
func countDeclaredSubjects(judge admin.Judge, spec *Spec) admin.Judge {
	if lacks := judge.LacksSubject; lacks != nil {
		judge.LacksSubject = func(subject registry.Subject) bool {
			return len(spec.Subjects[subject.String()].Versions) == 0 && lacks(subject)
		}
	}
	return judge
}

// postponeForNewTopics lets the protections and exemptions of new topics wait until those exist.
func (p *Plan) postponeForNewTopics(state *State) {
	protections := p.Protect
	p.Protect = nil
	for _, protection := range protections {
		isCovered := func(t Topic) bool { return protection.Name == t.Name || protection.CoversByPrefix(t.Name) }
		if slices.ContainsFunc(p.Create, isCovered) {
			p.ProtectNew = append(p.ProtectNew, protection)
		} else {
			p.Protect = append(p.Protect, protection)
		}
	}
	var early []Unprotection
	for _, u := range p.Unprotect {
		if _, exists := state.Topics[u.Topic]; exists {
			early = append(early, u)
		} else {
			p.Exempt = append(p.Exempt, u)
		}
	}
	p.Unprotect = early
}

func (p *Plan) planCreation(judge admin.Judge, t Topic, created topic.NewNames) {
	if err := created.Add(t.Name); err != nil {
		p.refusef(t.At, "%v", err)
		return
	}
	var details []string
	if t.Partitions > 0 {
		details = append(details, fmt.Sprintf("partitions=%d", t.Partitions))
	}
	if t.Replicas > 0 {
		details = append(details, fmt.Sprintf("replicas=%d", t.Replicas))
	}
	t.Config = maps.Clone(t.Config)
	maps.DeleteFunc(t.Config, func(_ string, s Setting) bool { return s.Reset })
	values := map[string]string{}
	for _, key := range sortKeys(t.Config) {
		values[key] = t.Config[key].Value
		details = append(details, key+"="+addUnit(key, values[key]))
	}
	detail := cmp.Or(strings.Join(details, " "), "the brokers' defaults")
	p.addChange(Add, "topic", t.Name, detail, judge.JudgeNewTopic(t.Name, int(t.Replicas), values)...)
	p.Create = append(p.Create, t)
}

func (p *Plan) planSize(want Topic, have TopicState) {
	if want.Replicas > 0 && want.Replicas < have.Replicas {
		p.refusef(want.At, "topic %[1]s has a replication factor of %[2]d, more than the file's %[3]d; change or "+
			"remove that line, or to keep fewer copies, first run: weir topic set-replicas %[1]s %[3]d",
			want.Name, have.Replicas, want.Replicas)
	}
	if want.Replicas > have.Replicas {
		p.refusef(want.At, "topic %[1]s has a replication factor of %[2]d, and replicas are never moved here; "+
			"first run: weir topic set-replicas %[1]s %[3]d", want.Name, have.Replicas, want.Replicas)
	}
	refusal := topic.CheckGrowth(admin.Topic{Name: want.Name})
	switch {
	case want.Partitions == 0, want.Partitions == have.Partitions:
	case refusal != nil:
		p.refusef(want.At, "%v; it must keep its %s", refusal, cli.Count(have.Partitions, "partition"))
	case want.Partitions < have.Partitions:
		p.refusef(want.At, "topic %[1]s has %[2]d partitions, and partitions cannot be removed; declare %[2]d, "+
			"or delete it with all its records: weir topic delete %[1]s", want.Name, have.Partitions)
	default:
		detail := describeUpdate("partitions", have.Partitions, want.Partitions)
		const key = "cleanup.policy"
		policy := cmp.Or(want.Config[key].Value, have.Config[key], have.Inherited[key])
		p.addChange(Update, "topic", want.Name, detail, admin.JudgeGrowth(policy)...)
		p.Grow = append(p.Grow, Growth{want, have.Partitions})
	}
}

// compareSetting also stores a value that equals the default, so that it survives a change of the default.
func compareSetting(judge admin.Judge, topic, key string, want Setting, have TopicState) (_ Change, differs bool) {
	old, isOwn := have.Config[key]
	shown := addUnit(key, old)
	change := Change{Action: Update, Kind: "topic", Name: topic}
	if want.Reset {
		change.Detail = describeUpdate(key, shown, "default")
		if isOwn {
			change.Risks, _ = judge.JudgeTopicSetting(int(have.Replicas), key, old, nil)
		}
		change.Command = "weir topic unset " + topic + " " + key
		return change, isOwn
	}
	if !isOwn {
		old = have.Inherited[key]
		shown = strings.TrimSpace(addUnit(key, old) + " (default)")
	}
	change.Detail = describeUpdate(key, shown, addUnit(key, want.Value))
	change.Command = "weir topic set " + topic + " " + cli.Quote(key+"="+want.Value)
	if isOwn && normalize(key, old) == normalize(key, want.Value) {
		return change, false
	}
	ended := judge.JudgeFormer(client.TopicResource(topic), key, old, &want.Value)
	change.Risks, _ = judge.JudgeTopicSetting(int(have.Replicas), key, old, &want.Value)
	change.Risks = append(change.Risks, ended...)
	return change, true
}

func (p *Plan) planSettings(judge admin.Judge, want Topic, have TopicState, current admin.Policy) {
	changed, safe, isRisky := map[string]Setting{}, map[string]Setting{}, false
	lastOfRequirement := -1
	for _, key := range sortKeys(want.Config) {
		setting := want.Config[key]
		change, differs := compareSetting(judge, want.Name, key, setting, have)
		if !differs {
			continue
		}
		if slices.Contains(config.RequirementKeys(), key) {
			lastOfRequirement = len(p.Changes)
		}
		p.Changes = append(p.Changes, change)
		changed[key] = setting
		isRisky = isRisky || len(change.Risks) > 0
		if len(change.Risks) == 0 {
			safe[key] = setting
		} else if _, isOwn := have.Config[key]; !isOwn {
			safe[key] = Setting{At: setting.At, Value: have.Inherited[key]}
		}
	}
	if lastOfRequirement >= 0 { // these keys are judged together, and never applied in two steps
		p.Changes[lastOfRequirement].Risks = judgeRequirement(judge, want, have)
	}
	want.Config = changed
	if isRisky && want.Protected != nil && !*want.Protected && current.Protects(want.Name) {
		p.ConfigureUnlocked = append(p.ConfigureUnlocked, want)
		// Between the two steps, the topic must not fall to a default below the declared value.
		want.Config = safe
	}
	if len(want.Config) > 0 {
		p.Configure = append(p.Configure, want)
	}
}

func judgeRequirement(judge admin.Judge, want Topic, have TopicState) []admin.Risk {
	edits := map[string]*string{}
	for key, setting := range want.Config {
		edits[key] = nil
		if !setting.Reset {
			edits[key] = &setting.Value
		}
	}
	return judge.JudgeRequirement(admin.SchemaEdit{Topic: want.Name, Before: have.Config, Edits: edits})
}

func (p *Plan) planPrefixes(spec *Spec, current admin.Policy) (added []policy.Protection) {
	for _, name := range sortKeys(spec.Prefixes) {
		prefix := policy.Protection{Name: name, IsPrefix: true}
		switch {
		case !current.Supported:
			p.refusef(spec.Prefixes[name], noProtections)
		case !slices.Contains(current.Protections, prefix):
			p.addChange(Add, "protection", name, "all topics with this prefix")
			added = append(added, prefix)
		}
	}
	for _, topic := range current.Exempt {
		if spec.Topics[topic].Protected == nil && len(policy.SelectCovering(added, topic)) > 0 {
			p.warnf("the new prefix also protects the exempt topic %s, unless it has protected: false", topic)
		}
	}
	p.Protect = append(p.Protect, added...)
	return added
}

func (p *Plan) planProtection(t Topic, current admin.Policy) {
	own := policy.Protection{Name: t.Name}
	switch {
	case !current.Supported:
		p.refusef(t.At, noProtections)
	case !slices.Contains(current.Protections, own):
		p.addChange(Add, "protection", t.Name, "this topic")
		p.Protect = append(p.Protect, own)
	}
}

func (p *Plan) planUnprotection(topic string, state *State, newPrefixes []policy.Protection) {
	current := state.Policy
	covers := func(prefix policy.Protection) bool { return prefix.CoversByPrefix(topic) }
	isProtected, willBeCovered := current.Protects(topic), slices.ContainsFunc(newPrefixes, covers)
	if !isProtected && !willBeCovered {
		return
	}
	if isProtected {
		p.Unprotect = append(p.Unprotect, Unprotection{topic, slices.ContainsFunc(current.Protections, covers)})
	}
	if willBeCovered {
		p.Exempt = append(p.Exempt, Unprotection{topic, true})
	}
	const text = "Without protection, the topic and its records can be deleted."
	risks := []admin.Risk{{Kind: admin.RiskEndsProtection, Text: text}}
	p.Changes = append(p.Changes, Change{
		Action: Remove, Kind: "protection", Name: topic, Detail: "this topic",
		Risks: risks, Command: "weir topic unprotect " + topic + " --yes",
	})
}
