package admin

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/checker"
	"weir/internal/addon/registry/require"
	"weir/internal/common/config"
	"weir/internal/node/measure/traffic"
	"weir/internal/ops/cli"
)

// recordPart is the keys or the values of a topic's records.
type recordPart struct {
	name                   string
	switchKey, strategyKey string
	isKey                  bool
}

var recordParts = []recordPart{
	{"key", config.KeyRequireKeySchema, config.KeyKeyStrategy, true},
	{"value", config.KeyRequireValueSchema, config.KeyValueStrategy, false},
}

// demand is what a topic requires of one part of its records.
type demand struct {
	strategy   require.Strategy
	subject    registry.Subject // see require.Rule.NameSubject
	isEnforced bool
}

func (p recordPart) findDemand(topic string, r config.Requirement) demand {
	strategy, subject := checker.NewRule(topic, r).NameSubject(p.isKey)
	return demand{strategy, subject, strategy != require.Unchecked && !r.Trial}
}

func (d demand) describeSubject() string {
	if d.strategy == require.TopicName {
		return d.subject.String()
	}
	return d.subject.String() + "TYPE"
}

// covers judges by the name alone, since a subject may have no schema yet. The name of a type has no hyphen.
func (d demand) covers(subject registry.Subject) bool {
	if d.strategy == require.TopicName {
		return d.subject == subject
	}
	typeName, hasPrefix := strings.CutPrefix(subject.Name, d.subject.Name)
	return hasPrefix && d.subject.Context == subject.Context && !strings.Contains(typeName, "-")
}

// SchemaEdit is a change of a topic's settings, as far as it concerns the schemas that the topic requires.
type SchemaEdit struct {
	Topic  string
	IsNew  bool
	Before map[string]string
	Edits  map[string]*string // nil resets a key
}

// JudgeRequirement judges which records a topic begins or ceases to refuse.
func (j Judge) JudgeRequirement(e SchemaEdit) []Risk {
	settings := map[string]string{}
	maps.Copy(settings, e.Before)
	for key, value := range e.Edits {
		delete(settings, key)
		if value != nil {
			settings[key] = *value
		}
	}
	before, after := config.ReadRequirement(e.Topic, e.Before), config.ReadRequirement(e.Topic, settings)
	return slices.Concat(j.judgeStricter(e, before, after), judgeLooser(e.Topic, before, after), judgeIdle(e, after))
}

func (j Judge) judgeStricter(e SchemaEdit, before, after config.Requirement) []Risk {
	var texts []string
	for _, part := range recordParts {
		old, next := part.findDemand(e.Topic, before), part.findDemand(e.Topic, after)
		if !next.isEnforced || old == next && (before.Full || !after.Full) {
			continue
		}
		subject := next.describeSubject()
		switch {
		case next.strategy == require.TopicName && j.LacksSubject != nil && j.LacksSubject(next.subject):
			const format = "Subject %s has no schema, so topic %s will refuse every record with a %s."
			texts = append(texts, fmt.Sprintf(format, subject, e.Topic, part.name), "Register one first.")
		case e.IsNew: // it has no producers yet
		case after.Full:
			const format = "Topic %s will refuse each batch with a %s that is not valid for a schema of subject %s."
			texts = append(texts, fmt.Sprintf(format, e.Topic, part.name, subject))
		default:
			const format = "Topic %s will refuse each batch with a %s that lacks a schema id of subject %s."
			texts = append(texts, fmt.Sprintf(format, e.Topic, part.name, subject))
		}
	}
	if len(texts) == 0 {
		return nil
	}
	if !before.Enforces() {
		texts = append(texts, "Producers cannot add versions without ALTER_CONFIGS on the topic.")
	}
	trial := after
	trial.Trial = true
	switch {
	case e.IsNew, before.Enforces():
	case before != trial: // a trial of another check says nothing about this one
		texts = append(texts, "To find offenders first, try this with "+config.KeyValidationMode+"=trial.")
	case j.ReadOffences != nil:
		texts = append(texts, describeTrial(j.ReadOffences(e.Topic)))
	}
	return []Risk{{RiskStopsWrites, strings.Join(texts, " ")}}
}

func describeTrial(o traffic.Offences, isComplete bool) string {
	switch {
	case o.Stored > 0 && len(o.Offenders) > 0:
		age := (time.Duration(o.Offenders[0].Last.AgeMs) * time.Millisecond).Round(time.Second)
		const format = "The trial has found %s, the last %s ago; see weir top --offenders."
		return fmt.Sprintf(format, cli.Count(o.Stored, "offending record"), age)
	case !isComplete:
		return "The result of the trial is unknown, because not all brokers report it."
	}
	return "The trial has found no offending record since the brokers started."
}

func judgeLooser(topic string, before, after config.Requirement) (risks []Risk) {
	for _, part := range recordParts {
		wasEnforced, isEnforced := part.findDemand(topic, before).isEnforced, part.findDemand(topic, after).isEnforced
		if !wasEnforced || isEnforced && (after.Full || !before.Full) {
			continue
		}
		what := "lack their schema"
		if isEnforced {
			what = "have the right schema id, but invalid bytes"
		}
		text := fmt.Sprintf("Topic %s will accept %ss that %s. These can stop its consumers.", topic, part.name, what)
		risks = append(risks, Risk{RiskEndsProtection, text})
	}
	return risks
}

// judgeIdle warns of details of a check that is off. An edit that names the switch has not overlooked it.
func judgeIdle(e SchemaEdit, after config.Requirement) []Risk {
	isSet := func(key string) bool { return e.Edits[key] != nil }
	warn := func(key, switchKey string) []Risk {
		return []Risk{{RiskNoEffect, fmt.Sprintf("%s has no effect without %s=true.", key, switchKey)}}
	}
	namesSwitch := false
	for _, part := range recordParts {
		_, isNamed := e.Edits[part.switchKey]
		if isSet(part.strategyKey) && part.findDemand(e.Topic, after).strategy == require.Unchecked && !isNamed {
			return warn(part.strategyKey, part.switchKey)
		}
		namesSwitch = namesSwitch || isNamed
	}
	details := []string{config.KeyValidationLevel, config.KeyValidationMode, config.KeySchemaContext}
	if i := slices.IndexFunc(details, isSet); i >= 0 && !after.Applies() && !namesSwitch {
		return warn(details[i], config.KeyRequireValueSchema)
	}
	return nil
}

// ListNamedSubjects returns the subjects that a topic enforces by its own name.
func ListNamedSubjects(topic string, r config.Requirement) (subjects []registry.Subject) {
	for _, part := range recordParts {
		if d := part.findDemand(topic, r); d.isEnforced && d.strategy == require.TopicName {
			subjects = append(subjects, d.subject)
		}
	}
	return subjects
}

// EnforcesSubject reports whether a topic's requirement names a subject. It does not follow aliases.
func EnforcesSubject(topic string, r config.Requirement, subject registry.Subject) bool {
	return slices.ContainsFunc(recordParts, func(part recordPart) bool {
		d := part.findDemand(topic, r)
		return d.isEnforced && d.covers(subject)
	})
}
