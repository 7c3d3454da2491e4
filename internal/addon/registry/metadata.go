package registry

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
)

// maxMetadataBytes limits a schema's metadata and rules together, which clients act on and the registry only stores.
const maxMetadataBytes = 64 << 10

// versionProperty holds the number of its version, in metadata that has it.
const versionProperty = "confluent:version"

// These apply to a rule that names no kind or mode.
const defaultRuleKind, defaultRuleMode = "TRANSFORM", "WRITEREAD"

// validateMetadata refuses metadata and rules that would make clients fail on every response that has them.
func validateMetadata(metadata, ruleSet json.RawMessage) error {
	if size := len(metadata) + len(ruleSet); size > maxMetadataBytes {
		return Errorf(SchemaTooLarge, "The metadata and rules have %d bytes, and at most %d are allowed", size, maxMetadataBytes)
	}
	for _, raw := range []json.RawMessage{metadata, ruleSet} {
		if isAbsent(raw) {
			continue
		}
		var known struct {
			Tags                                       map[string][]string
			Properties                                 map[string]string
			Sensitive                                  []string
			MigrationRules, DomainRules, EncodingRules []struct{ Name string }
		}
		if err := Unmarshal(raw, &known); err != nil {
			return Errorf(InvalidSchema, "Invalid metadata or ruleSet: %v", err)
		}
	}
	return nil
}

func isAbsent(raw []byte) bool { return len(raw) == 0 || string(raw) == "null" }

// Properties returns the properties of the metadata, if it has any in the standard form.
func (d Definition) Properties() map[string]string {
	var metadata struct{ Properties map[string]string }
	if json.Unmarshal(d.Metadata, &metadata) != nil {
		return nil
	}
	return metadata.Properties
}

// mergeLayers combines metadata or rule sets, of which later ones win. The result has sorted keys and no empty members, so
// equal content has equal bytes. It is nil if nothing is left.
func mergeLayers(layers ...json.RawMessage) json.RawMessage {
	if !slices.ContainsFunc(layers, func(layer json.RawMessage) bool { return !isAbsent(layer) }) {
		return nil
	}
	merged := map[string]any{}
	for _, layer := range layers {
		if isAbsent(layer) {
			continue
		}
		var members map[string]any
		decoder := json.NewDecoder(bytes.NewReader(layer))
		decoder.UseNumber()
		if decoder.Decode(&members) != nil {
			return layer // another registry stored something other than an object
		}
		for name, member := range members {
			if member = mergeMember(merged[name], member); member != nil {
				merged[name] = member
			}
		}
	}
	if len(merged) == 0 {
		return nil
	}
	return marshal(merged)
}

func mergeMember(base, top any) any {
	switch top := top.(type) {
	case map[string]any:
		if entries, ok := base.(map[string]any); ok {
			maps.Copy(entries, top)
		} else if len(top) > 0 {
			return top
		}
		return base
	case []any:
		if len(top) == 0 {
			return base
		}
		replaced := map[string]bool{}
		for _, item := range top {
			replaced[itemName(item)] = true
		}
		items, _ := base.([]any)
		return append(slices.DeleteFunc(items, func(item any) bool { return replaced[itemName(item)] }), top...)
	}
	return top
}

// itemName identifies a rule by its name, and any other item of a list by its value.
func itemName(item any) string {
	if rule, ok := item.(map[string]any); ok {
		item = rule["name"]
	}
	return string(marshal(item))
}
