package acls

import "weir/internal/ops/admin"

// likelyMistakes describes the parts of a rule that are valid but match no request.
func likelyMistakes(r resourceACL) []string {
	var out []string
	for _, a := range r.entries {
		out = append(out, admin.ACLMistakes(r.with(a), "add --resource-pattern-type prefixed")...)
	}
	return out
}
