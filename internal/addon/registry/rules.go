package registry

import (
	"encoding/json"
	"slices"

	"weir/internal/addon/registry/schema"
)

type dataRule struct {
	Kind, Type string
	Disabled   bool
}

// DisguisesPayload reports whether serializers run a rule after which a valid record no longer fits the schema.
// An encoding rule replaces the whole payload, as to encrypt it. An encrypted field keeps its type, but not the
// pattern or length that a JSON Schema may demand.
func (d Definition) DisguisesPayload() bool {
	var set struct{ DomainRules, EncodingRules []dataRule }
	if json.Unmarshal(d.RuleSet, &set) != nil {
		return false
	}
	transforms := func(r dataRule) bool { return !r.Disabled && r.Kind != "CONDITION" }
	encrypts := func(r dataRule) bool { return transforms(r) && r.Type == "ENCRYPT" }
	return slices.ContainsFunc(set.EncodingRules, transforms) ||
		d.Format() == schema.JSON && slices.ContainsFunc(set.DomainRules, encrypts)
}
