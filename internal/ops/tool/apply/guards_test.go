package apply

import (
	"context"
	"maps"
	"slices"
	"testing"

	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestRunThatIsRefusedChangesNothing(t *testing.T) {
	t.Parallel()
	cluster := shorttest.Connect(t, weirtest.Start(t).Bootstrap())
	runWith := func(text string, o Options) shorttest.Command {
		return func(ctx context.Context, s *short.Session) error { return Run(ctx, s, mustLoad(t, text), o) }
	}
	const (
		quota    = "\nquotas: [{user: a, request_percentage: 5}]"
		newQuota = "\nquotas: [{user: a, request_percentage: 6}]"
		initial  = "topics: {t: {partitions: 1, config: {retention.ms: 2h}}}" + quota
		longer   = "t: {config: {retention.ms: 3h}}"
		shorter  = "topics: {t: {partitions: 1, config: {retention.ms: 1h}}}"
	)
	yes := short.Session{Yes: true}
	cluster.Expect(short.Session{}, applyText(initial), 0, "Made")
	for name, c := range map[string]struct {
		session short.Session
		text    string
		options Options
		code    int
		output  string
	}{
		"a check":    {yes, shorter, Options{Check: true}, driftCode, "differs"},
		"a job":      {yes, shorter, Options{RefuseLoss: true}, 1, "to confirm it, run"},
		"a script":   {short.Session{}, shorter, Options{}, 1, "add --yes"},
		"a no":       {shorttest.Answer("no", nil), "topics: {t: {partitions: 2}}", Options{}, 1, "Nothing was"},
		"a conflict": {yes, "topics: {a.b: {}, a_b: {}, " + longer + "}", Options{}, 1, "Nothing was"},
		"a refusal":  {yes, "topics: {new: {replicas: 9}, " + longer + "}", Options{}, 1, "Nothing was"},
		"a dry run": {
			short.Session{DryRun: true}, "topics: {new: {}, t: {partitions: 2}}" + newQuota, Options{}, 0, "Dry run",
		},
	} {
		t.Log(name)
		cluster.Expect(c.session, runWith(c.text, c.options), c.code, c.output)
	}
	// This run waits for its own change, and so for all earlier ones.
	cluster.Expect(short.Session{}, applyText("topics: {later: {}}"), 0, "Made")
	cluster.Expect(short.Session{}, runWith(initial, Options{Check: true}), 0, "matches")
	cluster.Expect(short.Session{}, runWith("topics: {new: {}}", Options{Check: true}), driftCode, "differs")

	for _, change := range []string{"topics: {" + longer + "}", "topics: {t: {partitions: 2}}"} {
		meanwhile := func() { cluster.Expect(yes, applyText(change), 0, "Made") }
		cluster.Expect(shorttest.Answer("yes", meanwhile), applyText(shorter), 1, "has changed meanwhile")
	}
}

// The later steps would otherwise give a user its password although one of its DENY rules is missing.
func TestOneRefusedACLFailsItsStep(t *testing.T) {
	t.Parallel()
	cluster := shorttest.Connect(t, weirtest.Start(t,
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		weirtest.Setting("super.users", "User:ANONYMOUS"),
	).Bootstrap())
	spec := mustLoad(t, "acls: [{principal: User:a, topic: t, deny: write}]")
	valid := slices.Collect(maps.Keys(spec.ACLs))[0]
	invalid := valid
	invalid.Principal = "without a type"
	e := executor{Session: &short.Session{Client: cluster.Client}, spec: spec}
	cluster.Check(e.addACLs(t.Context(), []acl.Entry{valid}))
	for position := range 3 {
		entries := slices.Insert([]acl.Entry{valid, valid}, position, invalid)
		if err := e.addACLs(t.Context(), entries); err == nil {
			t.Errorf("the refusal at position %d is ignored", position)
		}
	}
}

func TestConsentDoesNotCoverANewRisk(t *testing.T) {
	shown := manifest.Change{Risks: []admin.Risk{{Kind: admin.RiskEndsProtection}}}
	current := manifest.Change{Risks: append(shown.Risks, admin.Risk{Kind: admin.RiskDeletesRecords})}
	if isSameChange(shown, current) {
		t.Error("the change counts as the one that was shown")
	}
}
