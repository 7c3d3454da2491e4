package manifest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/internal/ops/admin"
)

func TestOnlyPruningRemovesACLs(t *testing.T) {
	state := newState(mustParse(t, "acls: [{principal: User:a, topic: t, allow: [read, write]}]"))
	spec := mustParse(t, "acls: [{principal: User:a, topic: t, allow: read}]")
	for prune, want := range map[bool]int{false: 0, true: 1} {
		if removed := slices.Concat(NewPlan(spec, state, prune).RemoveACLs...); len(removed) != want {
			t.Errorf("prune %t: it removes %v", prune, removed)
		}
	}
}

func TestFirstACLsOfTheClusterArriveTogether(t *testing.T) {
	spec := mustParse(t, "acls: [{principal: User:a, cluster: true, allow: alter, deny: create}]")
	p := NewPlan(spec, new(State), false)
	if len(p.AddACLs) > 0 || len(p.FirstClusterACLs) != 1 || len(p.FirstClusterACLs[0]) != 2 {
		t.Errorf("it adds %v, and then %v", p.AddACLs, p.FirstClusterACLs)
	}
}

func TestReplacedPasswordIsJudged(t *testing.T) {
	spec := &Spec{Users: map[string]User{"a": {Name: "a", Password: "secret"}}}
	state := &State{Users: map[string]Credentials{"a": {defaultMechanism: {Login: LoginRejected}}}}
	if p := NewPlan(spec, state, false); len(p.Changes) != 1 || len(p.Changes[0].Risks) == 0 {
		t.Errorf("got %+v", p.Changes)
	}
}

func TestChangesThatTheClusterCannotBearAreConflicts(t *testing.T) {
	state := &State{Topics: map[string]TopicState{"t": {}, "__consumer_offsets": {Partitions: 50}}}
	for text, want := range map[string]string{
		"topics: {__consumer_offsets: {partitions: 51}}": "must keep its 50 partitions",
		"topics: {t: {protected: true}}":                 noProtections,
		"protectedPrefixes: [t]":                         noProtections,
	} {
		if p := NewPlan(mustParse(t, text), state, false); !strings.Contains(fmt.Sprint(p.Conflicts), want) {
			t.Errorf("%s gives %v", text, p.Conflicts)
		}
	}
}

func TestResetOfRetentionNeedsConsent(t *testing.T) {
	state := &State{Topics: map[string]TopicState{"t": {Config: map[string]string{"retention.ms": "-1"}}}}
	p := NewPlan(mustParse(t, "topics: {t: {config: {retention.ms: default}}}"), state, false)
	if len(p.Changes) != 1 || !p.Changes[0].NeedsConsent() {
		t.Errorf("got %+v", p.Changes)
	}
}

// Only settings that wait for the end of a protection are excused if the cluster refuses them in the check.
func TestSettingWaitsOnlyForAProtectionThatEnds(t *testing.T) {
	unprotected := newProtectedState()
	unprotected.Policy = admin.Policy{Supported: true}
	for protected, state := range map[string]*State{"yes": newProtectedState(), "no": unprotected} {
		spec := mustParse(t, "topics: {t: {protected: "+protected+", config: {retention.ms: 1d}}}")
		if p := NewPlan(spec, state, false); len(p.ConfigureUnlocked) > 0 {
			t.Errorf("protected: %s gives %+v", protected, p.ConfigureUnlocked)
		}
	}
}

func TestNewPrefixSparesATopicThatIsDeclaredUnprotected(t *testing.T) {
	spec := mustParse(t, "topics: {new: {protected: no}}\nprotectedPrefixes: [ne]")
	if p := NewPlan(spec, newProtectedState(), false); !slices.Equal(p.Exempt, []Unprotection{{"new", true}}) {
		t.Errorf("it exempts %v", p.Exempt)
	}
}
