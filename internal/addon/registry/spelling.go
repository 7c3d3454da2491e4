package registry

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/lazy"
)

// matchUnparsed returns the first version that does not parse either, and differs from the candidate only in layout,
// because another registry has printed it in its own way.
func (c *candidate) matchUnparsed(versions []*Version) *Version {
	want := stripLayout(c.stored.Format(), c.request.Text)
	if want == "" {
		return nil
	}
	for _, v := range versions {
		source, err := c.state.Source(v)
		parses := err == nil && c.request.Formats.Fingerprint(v.Format(), source) != Fingerprint{}
		if !parses && c.hasReferencesOf(v) && stripLayout(v.Format(), v.Text) == want {
			return v
		}
	}
	return nil
}

// stripLayout returns a text that is equal for all layouts of a schema, or "" if it has none.
func stripLayout(format schema.Type, text string) string {
	if len(text) > schema.MaxBytes {
		return ""
	}
	if format == schema.Protobuf {
		return strings.Join(splitTokens(text), " ")
	}
	if value := decodeJSON([]byte(text)); value != nil {
		return string(marshal(value))
	}
	return ""
}

var protobufToken = lazy.Regexp(`(?s)//[^\n]*|/\*.*?(?:\*/|$)|"(?:\\.|[^"\\])*"?|'(?:\\.|[^'\\])*'?|\w+|\S`)

// splitTokens returns the tokens of a Protobuf file, without its comments.
func splitTokens(text string) []string {
	return slices.DeleteFunc(protobufToken().FindAllString(text, -1), func(t string) bool {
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
