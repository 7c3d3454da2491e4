package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/manifest"
)

// recorder notes each step, and fails the one with the number failAt, counted from 1.
type recorder struct {
	steps  []string
	failAt int
}

var errStep = errors.New("the step failed")

func (r *recorder) note(words ...any) error {
	r.steps = append(r.steps, strings.TrimSpace(fmt.Sprintln(words...)))
	if len(r.steps) == r.failAt {
		return errStep
	}
	return nil
}

func (r *recorder) changeSchemas(context.Context, manifest.SchemaWork) error {
	return r.note("schemas")
}

func (r *recorder) configure(_ context.Context, t manifest.Topic) error {
	return r.note("configure", t.Name, t.Config["retention.ms"].Value)
}

func (r *recorder) unprotect(_ context.Context, u manifest.Unprotection) error {
	return r.note("unprotect", u.Topic)
}

func (r *recorder) grow(_ context.Context, all []manifest.Growth) error {
	return r.note("grow", all[0].Name)
}

func (r *recorder) protect(_ context.Context, all []policy.Protection) error {
	return r.note("protect", all[0].Name)
}

func (r *recorder) setQuota(context.Context, manifest.Quota) error { return r.note("quota") }

func (r *recorder) setPassword(_ context.Context, p manifest.Password) error {
	return r.note("password", p.User.Name)
}

func (r *recorder) addACLs(_ context.Context, all []acl.Entry) error {
	return r.note("add", all[0].Permission, all[0].ResourceType)
}

func (r *recorder) create(_ context.Context, all []manifest.Topic) error {
	return r.note("create", all[0].Name)
}

func (r *recorder) removeACLs(_ context.Context, all []acl.Entry) error {
	return r.note("remove", all[0].Permission, all[0].ResourceType)
}

func mustLoad(t *testing.T, text string) *manifest.Spec {
	t.Helper()
	spec, err := LoadText("f", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

func TestOrderOfSteps(t *testing.T) {
	t.Setenv("P", "secret")
	spec := mustLoad(t, `
topics:
  old: {partitions: 2, protected: false, config: {retention.ms: 5}}
  new.exempt: {protected: false}
protectedPrefixes: [new., other.]
users: {caller: &p {password: {env: P}}, existing: *p, added: *p}
quotas: [{user: added, producer_byte_rate: 1}]
acls:
- {principal: User:added, topicPrefix: new., allow: read, deny: write}
- {principal: User:caller, cluster: true, allow: alter}`)
	outdated := manifest.Credentials{"SCRAM-SHA-512": {Login: manifest.LoginRejected}}
	pruned := mustLoad(t, "acls: [{principal: User:existing, topic: old, allow: read, deny: write}]")
	plan := manifest.NewPlan(spec, &manifest.State{
		Topics: map[string]manifest.TopicState{
			"old": {Partitions: 1, Inherited: map[string]string{"retention.ms": "9"}},
		},
		Policy: admin.Policy{Supported: true, Protections: []policy.Protection{{Name: "old"}}},
		Users:  map[string]manifest.Credentials{"caller": outdated, "existing": outdated},
		ACLs:   slices.Collect(maps.Keys(pruned.ACLs)),
		Judge:  admin.Judge{Caller: "caller"},
	}, true)
	want := []string{
		"schemas",                                             // a topic's settings may require them
		"configure old 9", "unprotect old", "configure old 5", // it never falls to a shorter default
		"grow old", "protect other.", "quota",
		"password existing",                 // a leaked password gains no rights
		"add DENY TOPIC", "add ALLOW TOPIC", // a new topic never exists without its ACLs
		"create new.exempt", "protect new.", "unprotect new.exempt",
		"add ALLOW CLUSTER", // it can end the right to create topics
		"remove ALLOW TOPIC", "remove DENY TOPIC",
		"password added", "password caller", // a new user never logs in without its DENY rules
	}
	whole := recorder{}
	if err := execute(t.Context(), &whole, plan); err != nil || !slices.Equal(whole.steps, want) {
		t.Fatalf("%v after these steps:\n%s", err, strings.Join(whole.steps, "\n"))
	}
	for i := range want {
		r := recorder{failAt: i + 1}
		if err := execute(t.Context(), &r, plan); !errors.Is(err, errStep) || len(r.steps) != r.failAt {
			t.Errorf("after the failure of %q: %v, and the steps %q", want[i], err, r.steps)
		}
	}
}
