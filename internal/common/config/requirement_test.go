package config

import (
	"slices"
	"testing"
)

func TestReadRequirement(t *testing.T) {
	type settings = map[string]string
	for name, c := range map[string]struct {
		topic    string
		settings settings
		want     Requirement
	}{
		"nothing":      {"t", nil, Requirement{}},
		"only details": {"t", settings{KeyValidationLevel: "full", KeyValidationMode: "trial"}, Requirement{}},
		"off":          {"t", settings{KeyRequireValueSchema: "false"}, Requirement{}},
		"values":       {"t", settings{KeyRequireValueSchema: " TRUE"}, Requirement{Value: TopicName}},
		"everything": {"t", settings{
			KeyRequireKeySchema: "true", KeyRequireValueSchema: "true", KeyKeyStrategy: string(RecordName),
			KeyValueStrategy: string(TopicRecordName), KeySchemaContext: ".shop", KeyValidationLevel: "full",
			KeyValidationMode: "trial",
		}, Requirement{Key: RecordName, Value: TopicRecordName, Context: ".shop", Full: true, Trial: true}},
		"default context": {
			"t", settings{KeyRequireKeySchema: "true", KeySchemaContext: "default"}, Requirement{Key: TopicName},
		},
		"another program's strategy": {
			"t", settings{KeyRequireValueSchema: "true", KeyValueStrategy: "com.example.Own"},
			Requirement{Value: TopicName, Trial: true},
		},
		"such a strategy for an unchecked part": {
			"t", settings{KeyRequireValueSchema: "true", KeyKeyStrategy: "com.example.Own"},
			Requirement{Value: TopicName},
		},
		"the registry's topic": {RegistryTopic, settings{KeyRequireValueSchema: "true"}, Requirement{}},
		"a state topic":        {offsetsTopic, settings{KeyRequireKeySchema: "true"}, Requirement{}},
	} {
		if got := ReadRequirement(c.topic, c.settings); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

// Tools copy what is listed, and Apache Kafka refuses these keys.
func TestRequirementIsListedOnlyWhereSet(t *testing.T) {
	var listed []string
	for _, e := range dynamicNode(t).DescribeTopic(map[string]string{KeyValidationMode: "trial"}) {
		if slices.Contains(RequirementKeys(), e.Name) {
			listed = append(listed, e.Name+"="+*e.Value)
		}
	}
	if !slices.Equal(listed, []string{KeyValidationMode + "=trial"}) {
		t.Errorf("listed %v", listed)
	}
}
