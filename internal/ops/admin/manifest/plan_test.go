package manifest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
)

func newProtectedState() *State {
	return &State{
		Policy: admin.Policy{Supported: true, Protections: []policy.Protection{{Name: "t"}}},
		Topics: map[string]TopicState{"t": {
			Partitions: 2, Replicas: 1,
			Config:    map[string]string{"cleanup.policy": "delete", "remote.storage.enable": "TRUE"},
			Inherited: map[string]string{"retention.ms": "604800000", "retention.bytes": "-1"},
		}},
	}
}

func TestWhichChangesOfATopicNeedConsent(t *testing.T) {
	for fields, want := range map[string]bool{
		"config: {retention.ms: 6d}": true, "config: {retention.bytes: 1TB}": true, "protected: no": true,
		"config: {cleanup.policy: compact}": true, "config: {remote.storage.enable: off}": true,
		"config: {retention.ms: 7d}": false, "config: {retention.ms: -1}": false, "partitions: 3": true,
		"config: {local.retention.ms: 1h}": false,
	} {
		p := NewPlan(mustParse(t, "topics: {t: {"+fields+"}}"), newProtectedState(), false)
		if len(p.Changes) != 1 || p.Changes[0].NeedsConsent() != want {
			t.Errorf("%s gives %+v", fields, p.Changes)
		}
	}
}

func TestRetentionIsStoredBeforeTheProtectionEnds(t *testing.T) {
	for declared, first := range map[string]string{"10d": "864000000", "1d": "604800000"} {
		spec := mustParse(t, "topics: {t: {protected: no, config: {retention.ms: "+declared+"}}}")
		p := NewPlan(spec, newProtectedState(), false)
		if len(p.Configure) != 1 || p.Configure[0].Config["retention.ms"].Value != first {
			t.Errorf("%s gives %+v", declared, p)
		}
	}
}

func TestRemovedOrIneffectiveDenyNeedsConsent(t *testing.T) {
	state := newState(mustParse(t, "acls: [{principal: User:old, topic: a, deny: read}]"))
	for fields, want := range map[string]bool{
		"User:old, topic: a, deny: []": true, "'User: b', topic: a, deny: read": true,
		"User:b, topic: a*, deny: read": true, "User:b, topic: 'a, b', deny: read": true,
		"User:b*, topic: a, deny: read": true, "User:b, topicPrefix: '*', deny: read": true,
		"User:b, topic: a, deny: read": false, "Group:b, topic: a, deny: write": false,
	} {
		p := NewPlan(mustParse(t, "acls: [{principal: "+fields+"}]"), state, true)
		if len(p.Changes) != 1 || p.Changes[0].NeedsConsent() != want {
			t.Errorf("%s gives %+v", fields, p.Changes)
		}
	}
}

func TestOrderOfPasswords(t *testing.T) {
	spec := &Spec{Users: map[string]User{}}
	for _, name := range []string{"caller", "new", "old"} {
		spec.Users[name] = User{Name: name, Password: "secret"}
	}
	outdated := Credentials{defaultMechanism: {Login: LoginRejected}}
	state := &State{Users: map[string]Credentials{"caller": outdated, "old": outdated}}
	state.Judge.Caller = "caller"
	p := NewPlan(spec, state, false)
	if len(p.Rotations) != 1 || p.Rotations[0].User.Name != "old" || p.Passwords[1].User.Name != "caller" {
		t.Errorf("%+v", p)
	}
}

func TestConflicts(t *testing.T) {
	for text, want := range map[string]string{
		"topics: {t: {partitions: 1}}":     "weir topic delete t",
		"topics: {t: {replicas: 3}}":       "weir topic set-replicas t 3",
		"topics: {__consumer_offsets: {}}": "the brokers create",
		"topics: {a.b: {}, a_b: {}}":       "collides",
		"users: {my-app: {}}":              "WEIR_PASSWORD_MY_APP",
	} {
		p := NewPlan(mustParse(t, text), newProtectedState(), false)
		if !strings.Contains(fmt.Sprint(p.Conflicts), want) {
			t.Errorf("%s gives %v", text, p.Conflicts)
		}
	}
}

func TestPruningKeepsTheCallerIn(t *testing.T) {
	const all = "acls: [{principal: User:ops, cluster: true, allow: all}]"
	for _, c := range []struct {
		before, after, caller string
		isRefused             bool
	}{
		{all, "allow: []", "ops", true},
		{all, "allow: describe", "ops", true},
		{all, "allow: all, deny: alter", "ops", true},
		{all, "allow: []", "", true},
		{all, "allow: []", "root", false},
		{all, "allow: alter", "ops", false},
		{all, "allow: alter", "", false},
		{"acls: []", "allow: describe", "", false},
	} {
		state := newState(mustParse(t, c.before))
		state.Judge.Caller = c.caller
		p := NewPlan(mustParse(t, "acls: [{principal: User:ops, cluster: true, "+c.after+"}]"), state, true)
		if (len(p.Conflicts) > 0) != c.isRefused {
			t.Errorf("%+v gives %v", c, p.Conflicts)
		}
	}
}

func drawACLs(t *testing.T, r *rand.Rand) *Spec {
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	text := "acls:\n"
	for range r.IntN(8) {
		text += fmt.Sprintf("- {principal: 'User:%s', %s, %s: %s}\n", pick("a", "b", "*"),
			pick("topic: ab", "topic: '*'", "topicPrefix: a"), pick("allow", "deny"), pick("read", "all"))
	}
	return mustParse(t, text)
}

// listDecisions says for a fixed list of requests whether they are allowed.
func listDecisions(entries []acl.Entry, rules acl.Policy) (allowed []bool) {
	var set acl.Set
	for i, e := range entries {
		e.ID[0] = byte(i + 1)
		set = set.With(e)
	}
	for _, user := range []string{"a", "b", "c"} {
		for _, topic := range []string{"a", "ab", "c"} {
			for _, op := range []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite} {
				who := acl.Subject{Principal: principal.User(user)}
				allowed = append(allowed, rules.Decide(set, who, op, kmsg.ACLResourceTypeTopic, topic) == acl.Allowed)
			}
		}
	}
	return allowed
}

func TestEveryStepStaysBetweenTheOldAndNewACLs(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		rules, state := acl.Policy{AllowIfNoACL: seed%2 == 0}, newState(drawACLs(t, r))
		p := NewPlan(drawACLs(t, r), state, true)
		entries := state.ACLs
		steps := [][]bool{listDecisions(entries, rules)}
		for _, e := range slices.Concat(p.AddACLs...) {
			entries = append(entries, e)
			steps = append(steps, listDecisions(entries, rules))
		}
		for _, e := range slices.Concat(p.RemoveACLs...) {
			entries = slices.DeleteFunc(entries, func(other acl.Entry) bool { return other == e })
			steps = append(steps, listDecisions(entries, rules))
		}
		for i, step := range steps {
			for request, allowed := range step {
				isNovel := allowed != steps[0][request] && allowed != steps[len(steps)-1][request]
				// A resource that is open for lack of ACLs closes with its first one.
				if isNovel && (allowed || !rules.AllowIfNoACL) {
					t.Fatalf("seed %d: after step %d, request %d has allowed=%t", seed, i, request, allowed)
				}
			}
		}
	}
}

func TestLosingTheLastACLNeedsConsent(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		state := newState(drawACLs(t, r))
		deniesByDefault := seed%4 == 0
		state.Judge.ReadSettings = func() admin.NodeSettings {
			return admin.NodeSettings{DeniesByDefault: deniesByDefault}
		}
		p := NewPlan(drawACLs(t, r), state, true)
		removed := slices.Concat(p.RemoveACLs...)
		after := slices.DeleteFunc(slices.Concat(state.ACLs, slices.Concat(p.AddACLs...)), func(e acl.Entry) bool {
			return slices.Contains(removed, e)
		})
		// Each of the three patterns covers the narrower ones.
		width := map[string]int{"ab": 1, "a": 2, "*": 3}
		isLast := func(gone acl.Entry) bool {
			covers := func(e acl.Entry) bool { return width[e.ResourceName] >= width[gone.ResourceName] }
			return !slices.ContainsFunc(after, covers)
		}
		asks := slices.ContainsFunc(p.Changes, func(c Change) bool {
			opens := func(r admin.Risk) bool { return r.Kind == admin.RiskLastACL }
			return c.NeedsConsent() && slices.ContainsFunc(c.Risks, opens)
		})
		if want := slices.ContainsFunc(removed, isLast) && !deniesByDefault; asks != want {
			t.Fatalf("seed %d: want consent=%t, got %+v", seed, want, p.Changes)
		}
	}
}

func TestOnlyNewTopicsWaitForTheirProtection(t *testing.T) {
	spec := mustParse(t, "topics: {new: {protected: true}}\nprotectedPrefixes: [old]")
	p := NewPlan(spec, newProtectedState(), false)
	if len(p.Protect) != 1 || len(p.ProtectNew) != 1 || p.ProtectNew[0].Name != "new" {
		t.Errorf("%+v", p)
	}
}

func TestUncomparedPasswordNeedsConsentButIsNoDrift(t *testing.T) {
	for login, wantChanges := range map[Login]int{LoginUnknown: 1, LoginAccepted: 0} {
		state := &State{Users: map[string]Credentials{"app": {defaultMechanism: {4096, login}}}}
		p := NewPlan(&Spec{Users: map[string]User{"app": {Name: "app", Password: "secret"}}}, state, false)
		isPlanned := len(p.Changes) == wantChanges && len(p.Rotations) == wantChanges
		if !isPlanned || p.HasDrift() || wantChanges > 0 && !p.Changes[0].NeedsConsent() {
			t.Errorf("%v: %+v", login, p)
		}
	}
}

func TestFileWithFewerReplicasMayBeEdited(t *testing.T) {
	state := &State{Topics: map[string]TopicState{"t": {Partitions: 1, Replicas: 3}}}
	p := NewPlan(mustParse(t, "topics: {t: {replicas: 1}}"), state, false)
	if len(p.Conflicts) != 1 || !strings.Contains(fmt.Sprint(p.Conflicts), "change or remove that line") {
		t.Errorf("conflicts: %v", p.Conflicts)
	}
}
