package admin

import (
	"strings"
	"testing"

	"weir/internal/addon/registry"
	"weir/internal/common/config"
	"weir/internal/node/measure/traffic"
)

// parseRequirement reads settings by short names. A leading minus resets the key.
func parseRequirement(words string) (edits map[string]*string, values map[string]string) {
	known := map[string][2]string{
		"on": {config.KeyRequireValueSchema, "true"}, "off": {config.KeyRequireValueSchema, "false"},
		"keys": {config.KeyRequireKeySchema, "true"}, "full": {config.KeyValidationLevel, "full"},
		"trial": {config.KeyValidationMode, "trial"}, "enforce": {config.KeyValidationMode, "enforce"},
		"shop": {config.KeySchemaContext, "shop"}, ".shop": {config.KeySchemaContext, ".shop"},
		"byType":     {config.KeyValueStrategy, string(config.RecordName)},
		"byBoth":     {config.KeyValueStrategy, string(config.TopicRecordName)},
		"keysByType": {config.KeyKeyStrategy, string(config.RecordName)}, "other": {"segment.ms", "9"},
	}
	edits, values = map[string]*string{}, map[string]string{}
	for word := range strings.FieldsSeq(words) {
		name, isReset := strings.CutPrefix(word, "-")
		key, value := known[name][0], known[name][1]
		edits[key] = nil
		if !isReset {
			edits[key], values[key] = &value, value
		}
	}
	return edits, values
}

func TestRisksOfRequirements(t *testing.T) {
	judge := Judge{
		LacksSubject: func(s registry.Subject) bool { return s.Name != "t-value" },
		ReadOffences: func(string) (traffic.Offences, bool) {
			return traffic.Offences{Stored: 3, Offenders: []traffic.Offender{{Last: traffic.Last{AgeMs: 2000}}}}, true
		},
	}
	stops, ends, idle := kinds{RiskStopsWrites}, kinds{RiskEndsProtection}, kinds{RiskNoEffect}
	for _, c := range []struct {
		before, edits string
		want          kinds
		text          string
	}{
		{"", "on", stops, "try this with"},
		{"", "on trial", nil, ""},
		{"on trial", "enforce", stops, "3 offending records, the last 2s ago"},
		{"on trial", "-trial", stops, "3 offending records"},
		{"on trial", "enforce full", stops, "try this with"},
		{"on trial", "full keys", nil, ""},
		{"on trial", "off", nil, ""},
		{"on", "on enforce other", nil, ""},
		{"on", "full", stops, "not valid"},
		{"on", "keys", stops, "t-key has no schema"},
		{"on", "byBoth", stops, "t-TYPE"},
		{"on", "shop", stops, ":.shop:t-value"},
		{"on shop", ".shop", nil, ""},
		{"on", "-on", ends, "lack their schema"},
		{"on", "full trial", ends, "lack their schema"},
		{"on full", "-full", ends, "invalid bytes"},
		{"", "full", idle, "without confluent.value.schema.validation=true"},
		{"off", "enforce", idle, "no effect"},
		{"on", "keysByType", idle, "without confluent.key.schema.validation=true"},
		{"", "off full byType", nil, ""},
		{"full", "other", nil, ""},
		{"full", "-full", nil, ""},
		{"new", "on", nil, ""},
		{"new", "on byType", nil, ""},
		{"new", "keys", stops, "t-key has no schema"},
		{"new", "keys trial", nil, ""},
		{"new", "full", idle, "no effect"},
	} {
		e := SchemaEdit{Topic: "t", IsNew: c.before == "new"}
		_, e.Before = parseRequirement(strings.TrimPrefix(c.before, "new"))
		e.Edits, _ = parseRequirement(c.edits)
		risks := judge.JudgeRequirement(e)
		checkKinds(t, c.before+" + "+c.edits, risks, c.want...)
		if len(risks) > 0 && !strings.Contains(risks[0].Text, c.text) {
			t.Errorf("%s + %s: got %q, want %q", c.before, c.edits, risks[0].Text, c.text)
		}
	}
	if text := describeTrial(traffic.Offences{}, false); !strings.Contains(text, "unknown") {
		t.Errorf("with a silent broker: %s", text)
	}
}

func TestSubjectsThatTopicsEnforce(t *testing.T) {
	for _, c := range []struct{ settings, enforced, others string }{
		{"on", "t-value", "t-key u-value t :.shop:t-value"},
		{"on trial", "", "t-value"},
		{"keys shop", ":.shop:t-key", "t-key :.shop:t-value"},
		{"on byBoth", "t-shop.Order", "shop.Order t-eu-shop.Order"},
		{"on byType", "shop.Order", "u-value :.shop:shop.Order"},
	} {
		_, values := parseRequirement(c.settings)
		for name := range strings.FieldsSeq(c.enforced + " " + c.others) {
			got := EnforcesSubject("t", config.ReadRequirement("t", values), registry.ParseSubject(name))
			if got != (name == c.enforced) {
				t.Errorf("%s: got %v for %s", c.settings, got, name)
			}
		}
	}
}
