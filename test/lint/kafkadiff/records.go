package main

import (
	"fmt"
	"strconv"
	"strings"

	"weir/internal/common/protocol/records/schema"
)

// addRecord adds one version of a stored message, of either system, with a fact for each field.
func addRecord(to facts, m *schema.Message, version int16) {
	name := fmt.Sprintf("record %s v%d", m.Name, version)
	to["record "+m.Name] = fmt.Sprintf("type=%d", m.APIKey)
	to[name] = fmt.Sprintf("flexible=%t", m.Flexible.Has(version))
	addFields(to, name, m, m.Fields, version)
}

func addFields(to facts, parent string, m *schema.Message, fields []*schema.Field, version int16) {
	position := 0
	for _, f := range fields {
		if !f.Versions.Has(version) {
			continue
		}
		name, kind, place := parent+" "+strings.ToLower(f.Name), f.Kind, fmt.Sprintf("tag=%d", f.Tag)
		if f.Tag < 0 {
			place = fmt.Sprintf("position=%d", position)
			position++
		}
		if f.IsStruct() {
			kind = "struct"
			addFields(to, name, m, m.StructFields(f), version)
		}
		if f.Array {
			kind = "[]" + kind
		}
		to[name] = fmt.Sprintf("%s %s nullable=%t default=%s", kind, place, f.Nullable, normalDefault(f.Default))
	}
}

// normalDefault writes numbers in decimal, and Go's zero value as nothing.
func normalDefault(text string) string {
	if n, err := strconv.ParseInt(text, 0, 64); err == nil {
		text = strconv.FormatInt(n, 10)
	}
	if text == "0" || text == "false" || text == "null" {
		return ""
	}
	return text
}
