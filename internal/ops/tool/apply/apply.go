// Package apply is weir apply and weir export. Package manifest has the format and decides what changes.
//
//	load.go      files, folders and passwords; sandbox.go: for weir sandbox
//	read.go      the cluster's state; login.go: comparing passwords
//	apply.go     the course of a run
//	validate.go  asking the cluster whether it would accept a plan
//	execute.go   making the changes
//	schemas.go   reading and changing the schema registry
//	export.go    weir export; exportschemas.go: its subjects
package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// driftCode is the exit code of --check for a cluster that differs. Failures have 1.
const driftCode = 2

// Options are the choices of a run, besides the session's.
type Options struct {
	Check      bool // change nothing, and make a difference an exit code
	PruneACLs  bool // remove the other ACLs of the principals that the files name
	RefuseLoss bool // for the chart's job, whose values stand for --yes: fail if a change is one that isLoss names

	RegistryURLs string // instead of the client's or the cluster's
	Unchanged    string // what to say if nothing differs, where there are no files

	registry *schemas.Pool
}

// Run makes a cluster match a Spec. It changes nothing unless every check passes.
func Run(ctx context.Context, s *short.Session, spec *manifest.Spec, o Options) (err error) {
	printNotes(s, spec.Warnings)
	if len(spec.Subjects) > 0 {
		if o.registry, err = openRegistry(ctx, s.Client, o.RegistryURLs); err != nil {
			return err
		}
	}
	plan, err := makePlan(ctx, s, spec, o)
	if err != nil {
		return err
	}
	if err := printPlan(s, plan); err != nil {
		return err
	}
	switch {
	case o.Check && plan.HasDrift():
		return fail(driftCode, plan.Conflicts, "The cluster differs from the files.")
	case o.Check, len(plan.Changes)+len(plan.Conflicts) == 0:
		s.Reportf("%s", cmp.Or(o.Unchanged, "The cluster matches the files."))
		if plan.Uncompared > 0 {
			s.Reportf("%s could not be compared.", cli.Count(plan.Uncompared, "password"))
		}
		return nil
	}
	refusals, err := validate(ctx, s, plan)
	if err != nil {
		return err
	}
	problems := slices.Concat(plan.Conflicts, refusals)
	if o.RefuseLoss {
		for _, c := range plan.Changes {
			if slices.ContainsFunc(c.Risks, isLoss) {
				problems = append(problems, explainRefusal(c))
			}
		}
	}
	if len(problems) > 0 {
		return fail(1, problems, "Nothing was changed.")
	}
	if err := confirm(ctx, s, spec, o, plan); err != nil {
		return err
	}
	if err := execute(ctx, executor{s, spec, o.registry}, plan); err != nil {
		s.Errorf("Some changes may have been made. The same command makes the rest.")
		return err
	}
	if err := awaitMatch(ctx, s, spec, o); err != nil {
		return err
	}
	if plan.HasDrift() {
		s.Reportf("Made %s.", cli.Count(len(plan.Changes), "change"))
	} else {
		s.Reportf("Stored %s again. All else matches the files.", cli.Count(len(plan.Changes), "password"))
	}
	return nil
}

// isLoss reports whether a risk can cost records, the cluster, or a guard that the user counts on.
func isLoss(r admin.Risk) bool {
	return slices.Contains([]admin.RiskKind{
		admin.RiskDeletesRecords, admin.RiskStopsCluster, admin.RiskEndsProtection, admin.RiskUselessDeny,
	}, r.Kind)
}

func explainRefusal(c manifest.Change) error {
	if c.Command == "" {
		return fmt.Errorf("%s %s: %s", c.Kind, c.Name, describeRisks(c))
	}
	if !slices.ContainsFunc(c.Risks, func(r admin.Risk) bool { return r.Kind == admin.RiskDeletesRecords }) {
		return fmt.Errorf("topic %s: %s To confirm it, run: %s", c.Name, describeRisks(c), c.Command)
	}
	return fmt.Errorf("a change of topic %s can delete records; to confirm it, run: %s", c.Name, c.Command)
}

func fail(code int, problems []error, conclusion string) error {
	all := errors.Join(errors.Join(problems...), errors.New(conclusion))
	return &cli.Failure{Text: all.Error(), Code: code}
}

func makePlan(ctx context.Context, s *short.Session, spec *manifest.Spec, o Options) (*manifest.Plan, error) {
	r := reader{client: s.Client, registry: o.registry}
	if err := r.readDeclared(ctx, spec, o); err != nil {
		return nil, err
	}
	if err := comparePasswords(ctx, s.Client, spec, &r.state); err != nil {
		return nil, err
	}
	unread := r.readLeftovers(ctx, spec)
	r.state.Judge = setting.InformJudge(ctx, s.Client, schemas.InformJudge(ctx, s.Client, s.NewJudge(ctx)))
	plan := manifest.NewPlan(spec, &r.state, o.PruneACLs)
	plan.Warnings = append(plan.Warnings, unread...)
	return plan, nil
}

var signs = map[manifest.Action]string{
	manifest.Add: "+", manifest.Update: "~", manifest.Remove: "-", manifest.Refresh: "?",
}

func printPlan(s *short.Session, plan *manifest.Plan) error {
	table := cli.Table{Columns: []string{"action", "kind", "name", "detail", "risk"}}
	for _, c := range plan.Changes {
		risk := describeRisks(c)
		if s.Output != "" {
			table.Add(string(c.Action), c.Kind, c.Name, c.Detail, risk)
			continue
		}
		s.Printf("%s %s %s: %s\n", signs[c.Action], c.Kind, c.Name, c.Detail)
		if risk != "" {
			s.Printf("  ! %s\n", risk)
		}
	}
	printNotes(s, plan.Warnings)
	return s.PrintData(table)
}

// printNotes prints what concerns the files or what a run leaves alone, and so needs no consent.
func printNotes(s *short.Session, notes []string) {
	for _, note := range notes {
		s.Errorf("Note: %s", note)
	}
}

func describeRisks(c manifest.Change) string {
	var texts []string
	for _, risk := range c.Risks {
		texts = append(texts, risk.Text)
	}
	return strings.Join(texts, " ")
}

func isSameChange(a, b manifest.Change) bool {
	return a.Action == b.Action && a.Kind == b.Kind && a.Name == b.Name && a.Detail == b.Detail &&
		admin.HaveSameKinds(a.Risks, b.Risks)
}

// confirm asks about the risky changes, and ends a dry run.
func confirm(ctx context.Context, s *short.Session, spec *manifest.Spec, o Options, shown *manifest.Plan) error {
	risky := 0
	for _, c := range shown.Changes {
		if c.NeedsConsent() && !o.RefuseLoss {
			risky++
		}
	}
	if risky == 0 && !s.DryRun {
		return nil
	}
	err := s.Confirm(ctx, "accept %s", cli.Count(risky, "risky change"))
	if err != nil || s.Yes {
		return err
	}
	// The question may have been open for a long time.
	current, err := makePlan(ctx, s, spec, o)
	if err != nil {
		return err
	}
	if len(current.Conflicts) > 0 || !slices.EqualFunc(current.Changes, shown.Changes, isSameChange) {
		return cli.Failf("Nothing was changed, because the cluster has changed meanwhile. Run the command again.")
	}
	return nil
}

// awaitMatch lets the next command see the changes. It also finds a topic that another client has created meanwhile.
func awaitMatch(ctx context.Context, s *short.Session, all *manifest.Spec, o Options) error {
	const maxPause = 10 * time.Second
	spec := new(*all)
	spec.Subjects = nil // every reader sees a change of the registry at once
	for pause := 20 * time.Millisecond; ; pause *= 2 {
		r := reader{client: s.Client}
		err := r.readDeclared(ctx, spec, o)
		switch {
		case client.IsUnauthorized(err), client.IsRejection(err): // the run has changed this client's own access
			s.Errorf("Warning: this client can no longer read all that the files declare: %v", err)
			return nil
		case err != nil:
			return cli.Wrap("the changes were accepted, but could not be read back: ", err)
		case !manifest.NewPlan(spec, &r.state, o.PruneACLs).HasDrift():
			return nil
		case pause > maxPause:
			return cli.Failf("The changes were accepted, but the cluster still differs. Run the command again.")
		}
		if !clock.WaitAtMost(ctx, clock.System{}, nil, pause) {
			return ctx.Err()
		}
	}
}
