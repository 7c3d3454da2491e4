package registry

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
)

// Level says which versions a new one must be compatible with, and in which direction.
type Level string

// The compatibility levels.
const (
	None               Level = "NONE"
	Backward           Level = "BACKWARD"
	BackwardTransitive Level = "BACKWARD_TRANSITIVE"
	Forward            Level = "FORWARD"
	ForwardTransitive  Level = "FORWARD_TRANSITIVE"
	Full               Level = "FULL"
	FullTransitive     Level = "FULL_TRANSITIVE"
)

// Levels returns all compatibility levels.
func Levels() []Level {
	return []Level{None, Backward, BackwardTransitive, Forward, ForwardTransitive, Full, FullTransitive}
}

func (l Level) validate() error {
	if !slices.Contains(Levels(), l) {
		return Errorf(InvalidLevel, "Invalid compatibility level %.50q; use one of %v", l, Levels())
	}
	return nil
}

// Policy selects the rules by which JSON Schemas are compared. Its case does not matter.
type Policy string

// The compatibility policies.
const (
	Strict  Policy = "STRICT" // the default
	Lenient Policy = "LENIENT"
)

func (p Policy) is(other Policy) bool { return strings.EqualFold(string(p), string(other)) }

func (p Policy) validate() error {
	if p != "" && !p.is(Strict) && !p.is(Lenient) {
		return Errorf(InvalidLevel, "Invalid compatibility policy %.50q; use %s or %s", p, Strict, Lenient)
	}
	return nil
}

// Config is the configuration of a subject or a context. A field that is not set is inherited.
type Config struct {
	Level            Level           `json:"compatibilityLevel,omitempty"`
	Policy           Policy          `json:"compatibilityPolicy,omitempty"`
	Alias            *string         `json:"alias,omitempty"`
	Normalize        *bool           `json:"normalize,omitempty"`
	Group            *string         `json:"compatibilityGroup,omitempty"` // versions are compared only if this property is equal
	DefaultMetadata  json.RawMessage `json:"defaultMetadata,omitempty"`
	OverrideMetadata json.RawMessage `json:"overrideMetadata,omitempty"`
	DefaultRuleSet   json.RawMessage `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet  json.RawMessage `json:"overrideRuleSet,omitempty"`

	other otherSettings
}

// inherit fills the fields that are not set from base.
func (c Config) inherit(base Config) Config {
	return Config{
		Level:            cmp.Or(c.Level, base.Level),
		Policy:           cmp.Or(c.Policy, base.Policy),
		Alias:            cmp.Or(c.Alias, base.Alias),
		Normalize:        cmp.Or(c.Normalize, base.Normalize),
		Group:            cmp.Or(c.Group, base.Group),
		DefaultMetadata:  presentOr(c.DefaultMetadata, base.DefaultMetadata),
		OverrideMetadata: presentOr(c.OverrideMetadata, base.OverrideMetadata),
		DefaultRuleSet:   presentOr(c.DefaultRuleSet, base.DefaultRuleSet),
		OverrideRuleSet:  presentOr(c.OverrideRuleSet, base.OverrideRuleSet),
		other:            c.other.inherit(base.other),
	}
}

func presentOr(value, fallback json.RawMessage) json.RawMessage {
	if isAbsent(value) {
		return fallback
	}
	return value
}

// lineage returns where the settings of a subject come from, nearest first.
func lineage(subject Subject) [3]Subject {
	return [3]Subject{subject, subject.Scope(), {Context: globalContext}}
}

// Config returns the configuration that is in force for a subject or a context.
func (s *State) Config(subject Subject) Config {
	var config Config
	for _, source := range lineage(subject) {
		stored, _ := s.configs.Get(source.String())
		config = config.inherit(stored)
	}
	return config.inherit(Config{Level: Backward})
}

// StoresLevel reports whether the topic holds a level for a subject or a context, or one that it inherits.
func (s *State) StoresLevel(subject Subject) bool {
	for _, source := range lineage(subject) {
		if stored, _ := s.configs.Get(source.String()); stored.Level != "" {
			return true
		}
	}
	return false
}

// OwnConfig returns what is set for a subject, with the level in force, or an error if nothing is. For a context it is Config.
func (s *State) OwnConfig(subject Subject) (Config, error) {
	if subject.Name == "" {
		return s.Config(subject), nil
	}
	config, ok := s.configs.Get(subject.String())
	if !ok {
		return config, Errorf(ConfigNotFound, "Subject '%s' has no configuration of its own", subject)
	}
	return config.inherit(Config{Level: s.Config(subject).Level}), nil
}

// ResolveAlias returns the subject that an alias stands for, or its argument. It follows only one step.
func (s *State) ResolveAlias(subject Subject) Subject {
	if config, _ := s.configs.Get(subject.String()); config.Alias != nil {
		if target := ParseSubjectIn(subject.Context, *config.Alias); target.Name != "" {
			return target
		}
	}
	return subject
}

// SetConfig returns the records that change the fields that are set in update.
func (s *State) SetConfig(subject Subject, update Config) ([]Record, error) {
	if string(marshal(configFields(update.inherit(Config{})))) == "{}" && !update.other.hasStandard() {
		return nil, Errorf(InvalidLevel, "The request sets nothing; give the level in the field \"compatibility\"")
	}
	err := cmp.Or(subject.Validate(), cmp.Or(update.Level, None).validate(), s.checkWritable(subject),
		update.Policy.validate(),
		validateMetadata(update.DefaultMetadata, update.DefaultRuleSet), validateMetadata(update.OverrideMetadata, update.OverrideRuleSet))
	if err == nil && update.Alias != nil {
		err = ParseSubject(*update.Alias).Validate()
	}
	if err != nil {
		return nil, err
	}
	stored, _ := s.configs.Get(subject.String())
	next := update.inherit(stored)
	if err := next.other.validate(); err != nil && len(update.other) > 0 {
		return nil, err
	}
	return []Record{newRecord(keyConfig, subject, next)}, nil
}

// DeleteConfig returns the configuration of a subject or a context, and the records that remove it.
func (s *State) DeleteConfig(subject Subject) (Config, []Record, error) {
	config, err := s.OwnConfig(subject)
	if err != nil {
		return config, nil, Errorf(SubjectNotFound, "%v", err)
	}
	if err := s.checkWritable(subject); err != nil {
		return config, nil, err
	}
	return config, s.tombstones(key{kind: keyConfig, subject: subject}), nil
}
