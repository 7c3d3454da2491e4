package registry

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"weir/internal/registry/schema"
)

// equalButForLayout compares schemas that do not parse, of which another registry has printed one in its own way.
func equalButForLayout(format schema.Type, a, b string) bool {
	if len(a) > schema.MaxBytes || len(b) > schema.MaxBytes {
		return false
	}
	if format == schema.Protobuf {
		return slices.Equal(splitTokens(a), splitTokens(b))
	}
	value := decodeJSON([]byte(a))
	return value != nil && reflect.DeepEqual(value, decodeJSON([]byte(b)))
}

// splitTokens returns the tokens of a Protobuf file, without its comments.
func splitTokens(text string) []string {
	token := regexp.MustCompile(`(?s)//[^\n]*|/\*.*?(?:\*/|$)|"(?:\\.|[^"\\])*"?|'(?:\\.|[^'\\])*'?|\w+|\S`)
	return slices.DeleteFunc(token.FindAllString(text, -1), func(t string) bool {
		return strings.HasPrefix(t, "//") || strings.HasPrefix(t, "/*")
	})
}

// decodeJSON returns nil unless the text is one JSON value.
func decodeJSON(text []byte) (value any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if !json.Valid(text) || decoder.Decode(&value) != nil {
		return nil
	}
	return value
}

// equalButForDefaults compares metadata or rule sets. Confluent's registry stores them with sorted sets, with the
// defaults of rules filled in, and sometimes with the version's number.
func equalButForDefaults(stored, sent []byte) bool {
	withNumber := Definition{Metadata: sent}.Properties()[versionProperty] != ""
	return bytes.Equal(dropDefaults(stored, withNumber), dropDefaults(sent, withNumber))
}

func dropDefaults(raw []byte, withNumber bool) []byte {
	members, ok := decodeJSON(raw).(map[string]any)
	if !ok {
		return raw
	}
	if properties, ok := members["properties"].(map[string]any); ok && !withNumber {
		delete(properties, versionProperty)
	}
	sortSet(members["sensitive"])
	tags, _ := members["tags"].(map[string]any)
	for _, set := range tags {
		sortSet(set)
	}
	for _, kind := range []string{"migrationRules", "domainRules", "encodingRules"} {
		rules, _ := members[kind].([]any)
		for _, item := range rules {
			rule, _ := item.(map[string]any)
			sortSet(rule["tags"])
			maps.DeleteFunc(rule, isRuleDefault)
		}
	}
	return mergeLayers(marshal(members))
}

func isRuleDefault(name string, value any) bool {
	return name == "kind" && value == defaultRuleKind || name == "mode" && value == defaultRuleMode ||
		slices.Contains([]string{"null", "false", "[]", "{}", `""`}, string(marshal(value)))
}

func sortSet(value any) {
	set, _ := value.([]any)
	slices.SortFunc(set, func(a, b any) int { return strings.Compare(itemName(a), itemName(b)) })
}
