package config

// The topic keys with which a topic requires its schemas. Those that Confluent Server has too are spelled as there.
const (
	KeyRequireKeySchema   = "confluent.key.schema.validation"
	KeyRequireValueSchema = "confluent.value.schema.validation"
	KeyKeyStrategy        = "confluent.key.subject.name.strategy"
	KeyValueStrategy      = "confluent.value.subject.name.strategy"
	KeySchemaContext      = "confluent.schema.validation.context.name"
	KeyValidationLevel    = "weir.schema.validation.level"
	KeyValidationMode     = "weir.schema.validation.mode"
)

// Strategy says how a subject is named. Its text is the class that serializers use for that.
type Strategy string

// The strategies.
const (
	TopicName       Strategy = "io.confluent.kafka.serializers.subject.TopicNameStrategy"       // TOPIC-value
	RecordName      Strategy = "io.confluent.kafka.serializers.subject.RecordNameStrategy"      // TYPE
	TopicRecordName Strategy = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy" // TOPIC-TYPE
)

// Requirement says which schemas a topic requires of its records. The zero value requires none.
type Requirement struct {
	// Key and Value name the subjects for these parts of a record. A part with "" is not checked.
	Key, Value Strategy
	Context    string // of the subjects, as it is stored; "" for the default context
	Full       bool   // the bytes must be valid for the schema, and not only begin with its id
	Trial      bool   // offenders are only counted
}

// Applies reports whether any part of a record is checked, in a trial or in earnest.
func (r Requirement) Applies() bool { return r.Key != "" || r.Value != "" }

// Enforces reports whether records are refused.
func (r Requirement) Enforces() bool { return r.Applies() && !r.Trial }

// RequirementKeys returns the keys that ReadRequirement reads.
func RequirementKeys() []string {
	return []string{
		KeyRequireKeySchema, KeyRequireValueSchema, KeyKeyStrategy, KeyValueStrategy, KeySchemaContext,
		KeyValidationLevel, KeyValidationMode,
	}
}

// CanRequireSchemas reports whether the keys count for a topic. The cluster's own topics have other formats.
func CanRequireSchemas(topic string) bool { return !HoldsState(topic) && topic != RegistryTopic }

// ReadRequirement returns the requirement of a topic with these settings. No broker has a default for them.
//
// Another program may have stored a value that is invalid here, such as a strategy of its own. The result is then a
// trial, because a guess must not refuse records.
func ReadRequirement(topic string, settings map[string]string) Requirement {
	var r Requirement
	read := func(name string) value {
		k, _ := Lookup(ScopeTopic, name)
		raw, isSet := settings[name]
		if !isSet {
			return k.defaultValue()
		}
		v, fault := k.parse(raw)
		if fault != nil {
			r.Trial = true
			return k.defaultValue()
		}
		return v
	}
	if read(KeyRequireKeySchema).b {
		r.Key = Strategy(read(KeyKeyStrategy).text)
	}
	if read(KeyRequireValueSchema).b {
		r.Value = Strategy(read(KeyValueStrategy).text)
	}
	if !r.Applies() || !CanRequireSchemas(topic) {
		return Requirement{}
	}
	if context := read(KeySchemaContext).text; context != "default" {
		r.Context = context
	}
	r.Full = read(KeyValidationLevel).text == "full"
	if read(KeyValidationMode).text == "trial" {
		r.Trial = true
	}
	return r
}
