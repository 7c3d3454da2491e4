package access

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// DefaultMechanism is that of a new user.
const DefaultMechanism = "SCRAM-SHA-512"

// Credentials describe a password to store.
type Credentials struct {
	Password   PasswordSource
	Mechanism  string // "" for those that the user has, or DefaultMechanism
	Iterations int    // 0 for those that the user has, or the minimum
	// Revokes ends the user's open connections and delegation tokens at once.
	Revokes bool
}

func readUsers(ctx context.Context, s *short.Session, names ...string) (map[string]admin.Passwords, error) {
	users, err := admin.ReadPasswords(ctx, s.Client, names...)
	return users, explainRefusal(err, "DESCRIBE")
}

// findUsers fails unless all the users exist.
func findUsers(ctx context.Context, s *short.Session, names ...string) (map[string]admin.Passwords, error) {
	all, err := readUsers(ctx, s)
	if err != nil {
		return nil, err
	}
	found := map[string]admin.Passwords{}
	for _, name := range names {
		if all[name] == nil {
			return nil, short.NotFound("SCRAM user", name, slices.Sorted(maps.Keys(all)), "weir user list shows all")
		}
		found[name] = all[name]
	}
	return found, nil
}

func tabulateUsers(users map[string]admin.Passwords) cli.Table {
	table := cli.Table{Columns: []string{"user", "mechanisms"}}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		table.Add(name, users[name].Mechanisms())
	}
	return table
}

// ListUsers prints the SCRAM users.
func ListUsers(ctx context.Context, s *short.Session) error {
	users, err := readUsers(ctx, s)
	if err != nil {
		return err
	}
	return s.Print(tabulateUsers(users))
}

// CreateUser adds a SCRAM user. It leaves one that exists as it is.
func CreateUser(ctx context.Context, s *short.Session, name string, c Credentials, ifNotExists bool) error {
	if err := admin.CheckUserName(name); err != nil {
		return err
	}
	users, err := readUsers(ctx, s, name)
	switch {
	case err != nil:
		return err
	case users[name] == nil:
		return storePassword(ctx, s, name, c, nil)
	case !ifNotExists:
		return &cli.Failure{Text: "user " + name + " exists already", Hint: "see weir user set-password", Code: 1}
	}
	s.Reportf("User %s exists already with %s, and was left as it is.",
		name, cli.Join(users[name].Mechanisms(), " and "))
	if wanted := cmp.Or(c.Mechanism, DefaultMechanism); users[name][wanted] == 0 {
		s.Errorf("Note: the user has no password for %s; weir user set-password --mechanism adds one.", wanted)
	}
	return s.PrintData(tabulateUsers(users))
}

// SetPassword asks, and replaces the password of a user.
func SetPassword(ctx context.Context, s *short.Session, name string, c Credentials) error {
	users, err := findUsers(ctx, s, name)
	if err != nil {
		return err
	}
	return storePassword(ctx, s, name, c, users[name])
}

// choose returns what to store for a user who has the old credentials.
func (c Credentials) choose(old admin.Passwords) admin.Passwords {
	mechanisms := []string{DefaultMechanism}
	if c.Mechanism != "" {
		mechanisms = []string{c.Mechanism}
	} else if old != nil {
		mechanisms = old.Mechanisms()
	}
	chosen := admin.Passwords{}
	for _, mechanism := range mechanisms {
		chosen[mechanism] = cmp.Or(c.Iterations, old[mechanism], admin.MinSCRAMIterations)
	}
	return chosen
}

func storePassword(ctx context.Context, s *short.Session, name string, c Credentials, old admin.Passwords) error {
	password, err := c.Password.read(ctx, s.Env)
	if err != nil {
		return err
	}
	judge := s.NewJudge(ctx)
	plan, err := admin.PlanPassword(ctx, s.Client, judge, name, password, c.choose(old))
	if err == nil && c.Revokes {
		err = plan.AddRevocation(judge)
	}
	if err != nil {
		return explainRefusal(err, "DESCRIBE")
	}
	if old == nil && plan.Old != nil {
		return cli.Failf("user %s was created in the meantime, so nothing was changed", name)
	}
	if err := s.Print(tabulateUsers(map[string]admin.Passwords{name: plan.New})); err != nil {
		return err
	}
	printAccess(s, admin.InheritedAccess, plan.Inherited)
	if err := s.ConfirmRisks(ctx, plan.Risks, "replace the password of %s", name); err != nil {
		return err
	}
	if err := plan.Apply(ctx, s.Client); err != nil {
		return explainRefusal(err, "ALTER")
	}
	mechanisms := plan.New.Mechanisms()
	if !c.Revokes {
		mechanisms = short.Unique(append(old.Mechanisms(), mechanisms...))
	}
	awaitMechanisms(ctx, s, len(mechanisms), name)
	switch {
	case old == nil:
		s.Reportf("Created user %s.", name)
	case c.Revokes:
		s.Reportf("Set the password of %s. Weir's nodes close its connections, and end its delegation tokens.", name)
	default:
		s.Reportf("Set the password of %s.", name)
		s.Errorf("Weir's nodes close the connections with the old password in an hour, and delegation tokens stay " +
			"valid. To end both now, repeat this with --revoke.")
	}
	return nil
}

func printAccess(s *short.Session, title string, access admin.UserAccess) {
	if access.IsEmpty() {
		return
	}
	s.Errorf("%s:", title)
	for _, line := range access.List() {
		s.Errorf("  %s", escape.Text(line))
	}
}

// DeleteUsers asks, and deletes all passwords of the users. With purge it also deletes their ACLs and quotas.
func DeleteUsers(ctx context.Context, s *short.Session, names []string, purge bool) error {
	users, err := findUsers(ctx, s, names...)
	if err != nil {
		return err
	}
	judge := s.NewJudge(ctx)
	plan, err := admin.PlanUserDeletion(ctx, s.Client, judge, users, purge)
	if err != nil {
		return explainRefusal(err, "ALTER_CONFIGS")
	}
	if err := s.Print(tabulateUsers(users)); err != nil {
		return err
	}
	s.Errorf("%s", admin.UserDeletionEffects)
	printAccess(s, plan.DescribeAccess(), plan.Access)
	if !purge && !plan.Access.IsEmpty() {
		s.Hint("--purge deletes them too")
	}
	s.Warn(plan.Risks)
	if err := s.Confirm(ctx, "delete %s", cli.Count(len(users), "user")); err != nil {
		return err
	}
	err = plan.Apply(ctx, s.Client, judge, func(names []string) {
		awaitMechanisms(ctx, s, 0, names...)
		for _, name := range names {
			s.MarkDone(name)
			s.Reportf("Deleted user %s.", name)
		}
	})
	if err == nil && purge && !plan.Access.IsEmpty() {
		awaitACLs(ctx, s, plan.Access.ACLs, len(plan.Access.ACLs))
		s.Reportf("Deleted the ACLs and quotas.")
	}
	return explainRefusal(err, "ALTER")
}

// awaitMechanisms lets the next command of a script see the change.
func awaitMechanisms(ctx context.Context, s *short.Session, count int, names ...string) {
	if len(names) == 0 {
		return
	}
	admin.Await(ctx, func() bool {
		users, err := readUsers(ctx, s, names...)
		return err != nil || !slices.ContainsFunc(names, func(name string) bool { return len(users[name]) != count })
	})
}
