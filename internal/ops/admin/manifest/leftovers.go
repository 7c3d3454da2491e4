package manifest

import (
	"slices"
	"strings"
)

// listLeftovers names the settings and limits that declared things have, and the files lack. They are no difference,
// because other tools may manage them.
func (p *Plan) listLeftovers(spec *Spec, state *State) {
	const advice = "which the files lack; to reset a key, give it the value default"
	for _, name := range sortKeys(spec.Topics) {
		want, have := spec.Topics[name], state.Topics[name].Config
		var extra []string
		for _, key := range sortKeys(have) {
			if _, isDeclared := want.Config[key]; !isDeclared && !belongsToReassignment(key) {
				extra = append(extra, key+"="+addUnit(key, have[key]))
			}
		}
		if len(extra) > 0 {
			p.warnf("%s: topic %s keeps %s, %s", want.At, name, strings.Join(extra, " "), advice)
		}
	}
	for _, entity := range sortKeys(state.Quotas) {
		have := state.Quotas[entity]
		want, isDeclared := spec.Quotas[entity]
		if !isDeclared {
			want.At, isDeclared = spec.Accounts[have.Entity["user"]]
		}
		var extra []string
		for _, key := range sortKeys(have.Limits) {
			if _, hasLimit := want.Limits[key]; !hasLimit && !slices.Contains(want.Resets, key) {
				extra = append(extra, key+"="+formatLimit(key, have.Limits[key]))
			}
		}
		if isDeclared && len(extra) > 0 {
			p.warnf("%s: %s keeps the quota %s, %s", want.At, entity, strings.Join(extra, " "), advice)
		}
	}
}

func belongsToReassignment(key string) bool { return strings.HasSuffix(key, ".throttled.replicas") }
